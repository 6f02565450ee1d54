/// The runners that can inject an incident. A runner refuses an incident that it does not support; it never
/// skips one.
public struct Runners: OptionSet, Hashable, Sendable {
  public let rawValue: UInt8

  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// The simulator.
  public static let simulated = Runners(rawValue: 1)
  /// Zones on real machines or in network namespaces.
  public static let real = Runners(rawValue: 2)
  public static let both: Runners = [.simulated, .real]
}

extension Incident {
  /// In real zones: cut, isolate, flap and an unreachable cache are packet filters; link qualities are packet
  /// filters and VDE's `wirefilter`; kill and crash are SIGKILL, stop is SIGTERM, pause and freeze are SIGSTOP; a
  /// reboot ends every process of the zone and takes its links down; a full disk is a small tmpfs. Nothing there
  /// loses the page cache, bends a clock or makes an engine lie.
  public var runners: Runners {
    switch self {
    case .cut, .isolate, .healLink, .heal, .link, .flap: .both
    case .internet: .both
    case .clog: .simulated
    case .kill, .stop, .start, .pause, .resume, .reboot, .powerOff, .wipe, .restore: .both
    case .freeze, .thaw, .snapshot, .revert: .both
    case .diskLatency, .spike, .shutDown: .simulated
    case .disk(_, let fault): fault.runners
    case .recover, .install: .simulated
    case .clockJump, .clockDrift, .wallClock: .simulated
    case .docker(_, let fault): fault.runners
    case .container(_, let fault): fault == .crash ? .both : .simulated
    case .image: .simulated
    case .postgres(_, let fault):
      [.crash, .freeze, .hang, .thaw, .overload, .fill, .healthy].contains(fault) ? .both : .simulated
    case .varnish(_, let fault): [.slow, .halfDone, .answersTwice].contains(fault) ? .simulated : .both
    case .haproxy(_, let fault): [.down, .up, .healthy].contains(fault) ? .both : .simulated
    case .clients, .firewall: .simulated
    case .repository(.hang): .simulated
    case .file, .repository: .both
    case .operate(.cluster(let request, _), _): request.namesStack ? .both : .simulated
    case .operate(.cancel, _), .operate(.redeploy, _): .simulated
    case .operate(.replace, _), .operate(.add, _), .operate(.remove, _): .simulated
    case .operate(.database(.misconfigure, let name?), _) where name != ExampleStack.database: .simulated
    case .operate(.database(let operation, _), _): operation.runners
    case .operate(.volume(.accept, _, _), _), .operate(.volume(.delete, _, _), _): .simulated
    case .operate(.volume(.fill, _, _), _), .operate(.stack(.scale), _): .simulated
    case .operate(.stack(.deploy(let layout)), _):
      layout.imported.isEmpty && !layout.hasReplicas ? .both : .simulated
    case .operate(.label, _), .operate(.route, _), .operate(.exports, _), .operate(.purgeBy, _): .simulated
    case .operate(.team, _), .operate(.shared, _), .mount: .simulated
    case .operate(.rollBack, _), .operate(.rollBackStack, _), .operate(.restart, _),
      .operate(.deploy(_, _, pauses: true), _):
      .simulated
    case .operate: .both
    }
  }
}

extension DatabaseOperation {
  fileprivate var runners: Runners {
    switch self {
    case .promote, .restart, .reinit, .pause, .resume, .misconfigure, .protect, .backup, .drill,
      .cancelBackup,
      .restore, .restoreToTime, .restoreBeside, .removeRestored, .copy:
      .both
    case .cancelReinit, .upgrade, .checkUpgrade, .cancelUpgrade, .rollBackUpgrade, .finishUpgrade, .vacuum,
      .backupFirst, .newPassword, .firstZone, .secondZone, .bothZones:
      .simulated
    }
  }
}

extension DiskFault {
  fileprivate var runners: Runners {
    switch self {
    case .fill, .free: .both
    case .stall, .slow, .release, .corrupt, .loseUnsynced, .tearTail: .simulated
    }
  }
}

extension EngineFault {
  fileprivate var runners: Runners {
    switch self {
    case .down, .up, .healthy: .both
    case .slow, .slowStart, .failing, .halfDone, .answersTwice, .full, .prune, .noLogin, .stalledPulls:
      .simulated
    }
  }
}
