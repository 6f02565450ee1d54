/// The resource that a short story is about. It selects the site, the requests and the faults.
enum StoryTopic: CaseIterable, Sendable {
  /// A database's two copies: switchovers, restarts and full copies.
  case replication
  /// The links between a primary, its secondary and the leader.
  case fencing
  /// A database's backups, restores and upgrades.
  case databaseData
  case services, routes, volumes, ingress, managers, caches, exports
  /// The commands of two stacks' deployers and their admin.
  case roles
  /// Shared volumes' mounts and fills, and the operations that replace their database's data.
  case sharedVolumes

  /// The database protocol has the most kinds of steps, and the most to lose.
  var weight: UInt64 {
    switch self {
    case .replication: 6
    case .fencing, .volumes, .services: 2
    case .databaseData, .routes, .ingress, .managers, .caches, .exports, .roles: 1
    // `Scenario.shortStory` draws it separately.
    case .sharedVolumes: 0
    }
  }

  /// Whether the site has the resource.
  func isPresent(on site: SiteDrawing) -> Bool {
    switch self {
    case .replication: site.nodes.count > 1
    case .fencing, .managers: site.nodes.count > 2
    case .routes: site.has(.routes)
    case .volumes: site.hasStore || site.layout != nil
    case .ingress: site.has(.ingress)
    case .roles: site.has(.deployers)
    case .databaseData, .services, .caches, .exports, .sharedVolumes: true
    }
  }

  /// Other settings would only slow the story down.
  func uses(_ setting: Scenario.ScenarioSetting) -> Bool {
    switch setting.key {
    case .noWitness, .tolerance: true
    case .relaxAfter: [.replication, .fencing, .databaseData].contains(self)
    case .probe, .stacks: [.replication, .ingress].contains(self)
    case .network: [.services, .routes, .ingress, .roles].contains(self)
    case .replicas, .agents, .jobs, .cron, .commands, .dependent, .awaited, .rebalanceAfter, .ploneCheck,
      .tightMemory, .latePorts,
      .scheduler, .anonymousVolumes:
      self == .services
    case .routes: self == .routes || self == .roles
    case .deployers: self == .roles
    case .purger: self == .caches
    case .volume: self == .volumes
    case .ingress, .proxy, .provider, .addressInUse, .mortalGuards, .events: self == .ingress
    case .snapshotEntries, .entriesKept, .chunkBytes, .inFlight, .uncommittedBytes, .transferAfter:
      self == .managers
    case .rehearsal: self == .exports
    case .program, .certificate, .sharing: false
    }
  }

  func concerns(_ incident: Incident) -> Bool {
    if self == .sharedVolumes, Self.meetsSharedVolumes(incident) { return true }
    return switch incident {
    case .operate(let operation, _): Self.topics(of: operation).contains(self)
    case .cut, .isolate: true
    case .kill, .reboot: self != .fencing
    case .freeze, .pause, .clog: [.fencing, .ingress, .managers].contains(self)
    case .link, .flap, .stop, .powerOff, .wipe, .recover, .disk, .diskLatency, .clockJump, .clockDrift,
      .wallClock, .clients:
      self == .managers
    case .revert(_, let scope): self == (scope == .machine ? .managers : .replication)
    case .postgres(_, let fault): self == .replication || self == .databaseData && fault == .crash
    case .shutDown, .docker, .container, .image, .spike, .firewall: self == .services
    case .haproxy: self == .routes || self == .ingress
    case .internet: self == .replication || self == .ingress
    case .varnish: self == .caches
    case .file: self == .volumes
    case .mount: self == .sharedVolumes
    case .repository: [.databaseData, .volumes, .exports].contains(self)
    case .heal, .healLink, .start, .resume, .thaw, .snapshot, .install, .restore: false
    }
  }

  /// The incidents of other topics that mounts and fills have to cope with.
  private static func meetsSharedVolumes(_ incident: Incident) -> Bool {
    switch incident {
    case .operate(.database(let request, _), _):
      [.promote, .restore, .restoreToTime, .copy, .upgrade, .rollBackUpgrade].contains(request)
    case .operate(.volume(let request, _, _), _): [.move, .release, .backup].contains(request)
    case .operate(.takeOver, _), .operate(.drain, _), .operate(.forget, _), .operate(.rollBackStack, _),
      .freeze,
      .revert(_, .database), .recover, .docker(_, .down), .haproxy(_, .down), .postgres(_, .crash):
      true
    default: false
    }
  }

  private static func topics(of operation: Operation) -> [StoryTopic] {
    switch operation {
    case .promote, .takeOver: [.replication]
    case .database(let request, _): [topic(of: request)]
    case .tolerance: [.fencing]
    case .deploy, .scale, .redeploy, .rollBack, .rollBackStack, .restart, .network, .label: [.services]
    case .route: [.routes]
    case .team: [.roles]
    case .shared: [.sharedVolumes]
    case .volume, .stack, .release, .evacuate: [.volumes]
    case .cluster, .cancel: [.databaseData, .volumes]
    case .drain, .activate, .forget: [.replication, .services, .volumes, .ingress]
    case .replace, .add, .remove: [.managers]
    case .purge, .purgeBy: [.caches]
    case .exports: [.exports]
    }
  }

  private static func topic(of request: DatabaseOperation) -> StoryTopic {
    switch request {
    case .restart, .reinit, .cancelReinit, .pause, .resume, .promote, .firstZone, .secondZone, .bothZones:
      .replication
    case .upgrade, .checkUpgrade, .cancelUpgrade, .rollBackUpgrade, .finishUpgrade, .protect, .backup, .drill,
      .cancelBackup, .restore, .restoreToTime, .restoreBeside, .removeRestored, .copy, .vacuum, .misconfigure:
      .databaseData
    case .backupFirst, .newPassword: .services
    }
  }
}
