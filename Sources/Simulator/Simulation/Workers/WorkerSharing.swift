import Cluster

/// The drivers that a shared volume needs in a `WorkerCluster`: one database server, and each node's mount and fill.
struct WorkerSharing: Sendable {
  static let service = ServiceName(stack: "media", service: "cms")
  static let source = "media_uploads"
  static let replicas = 4
  /// The host that runs the databases.
  static let databaseHost = 0

  /// The servers, by database.
  private var servers = SmallMap<String, DatabaseObservation>()
  /// The stores that the server has set up.
  private var stores: [FileStore] = []
  private var isFilled = false
  /// The mounts, by host, like `routes`.
  private var mounts = SmallMap<Int, MountObservation>()
  /// The addresses of the databases to which a load balancer leads.
  private var routes = SmallMap<Int, [String]>()
  private var starts = 0

  static var stack: Stack {
    var template = TaskTemplate(image: "cms:1")
    template.mounts = [Mount(kind: .volume(driverOptions: []), source: source, target: "/uploads")]
    var database = DatabaseSpecification(
      name: service.stack, zones: ["a"], port: 5442, owner: service.stack,
      password: WorkerCluster.confidential)
    database.service = ProvidedService(name: "db")
    var stack = Stack(
      name: service.stack,
      services: [Service(name: service.service, template: template, mode: .replicated(replicas))],
      databases: [database])
    stack.share("uploads", secret: "secret")
    return stack
  }

  func mountObservation(on host: Int) -> Observation { .sharedMounts([mounts[host]].compactMap(\.self)) }

  func serverObservation(of database: String) -> Observation {
    .database(
      servers[database] ?? DatabaseObservation(database: database, data: .absent, server: .stopped, epoch: 0))
  }

  mutating func crashMount(on host: Int) { mounts[host]?.condition = .failed }

  /// The ready instance, or nil unless the host has a mount that a container can use.
  func readyInstance(on host: Int) -> String? {
    mounts[host].flatMap { $0.condition == .ready ? $0.instance : nil }
  }

  /// Whether the primary would refuse the mount's login.
  func refuses(_ mount: SharedMount) -> Bool { !stores.contains(mount.store) }

  func hasRouteToDatabase(on host: Int) -> Bool {
    mounts[host].map { (routes[host] ?? []).contains($0.address) } ?? false
  }

  /// Returns the drivers' observations after the action.
  mutating func carryOut(_ action: Action, on host: Int) -> [Observation] {
    switch action {
    case .database(let action): return [perform(action)]
    case .volumes(let plan): return apply(plan, on: host)
    case .balance(let balancing):
      routes[host] = balancing.routing?.databases.map(\.address)
      return []
    case .mount(let mount):
      starts += 1
      mounts[host] = MountObservation(
        id: mount.id, instance: "\(starts)", address: mount.address, condition: isFilled ? .ready : .unfilled)
    case .unmount: mounts[host] = nil
    default: return []
    }
    return [mountObservation(on: host)]
  }

  private mutating func perform(_ action: DatabaseAction) -> Observation {
    let name = action.specification.name
    let isStopped = action.step == .stop
    var seen = DatabaseObservation(
      database: name,
      data: .present(systemIdentifier: 1, timeline: 1, standby: false, shutdown: nil, end: nil),
      server: isStopped ? .stopped : .primary(position: LSN(1_000), synchronousStandby: nil, standbys: []),
      epoch: action.epoch)
    seen.setup = SetupResult(of: action.specification)
    stores = action.specification.fileStores ?? stores
    servers[name] = seen
    return .database(seen)
  }

  private mutating func apply(_ plan: VolumePlan, on host: Int) -> [Observation] {
    let reports = plan.steps.map { step in
      var report = VolumeStepReport(id: step.id)
      report.outcome = BackupOutcome(.succeeded, "")
      return report
    }
    for step in plan.steps {
      guard case .fill(let job) = step.work, job.isLast else { continue }
      isFilled = true
      if mounts[host]?.condition == .unfilled { mounts[host]?.condition = .ready }
    }
    let sightings = plan.watched.map { VolumeSighting(proof: $0, mark: .absent) }
    return [mountObservation(on: host), .volumeMarks(sightings), .volumes(reports)]
  }
}
