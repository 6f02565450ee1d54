import APIDocuments
import Cluster
import Foundation
import Simulation

/// A scenario's goals and measures, as the managers, the engines and the database servers show them.
final class Goals {
  private let layout: LabLayout
  private let workload: any Workload
  private let isCancelled: () -> Bool
  /// By database.
  private var sessions: [String: [Zone: PostgresSession]] = [:]
  let api: OperatorAPI
  /// Nil until the scenario begins.
  var faults: Faults?

  init(layout: LabLayout, workload: any Workload, isCancelled: @escaping () -> Bool) {
    self.layout = layout
    self.workload = workload
    self.isCancelled = isCancelled
    api = OperatorAPI(layout, isCancelled: isCancelled)
    for login in workload.logins {
      for zone in Zone.data {
        sessions[login.name, default: [:]][zone] = PostgresSession(
          login, address: layout.address(zone), isCancelled: isCancelled)
      }
    }
  }

  /// All but the quarantined ones.
  var members: [Zone] { Zone.allCases.filter { faults?.wiped.contains($0) != true } }

  private func status(at zone: Zone) -> Status? {
    guard faults.map({ $0.runsManager(zone) && !$0.has(.paused, zone) && !$0.has(.frozen, zone) }) ?? true
    else { return nil }
    return api.status(at: zone)
  }

  /// From a manager with a quorum.
  func currentStatus() -> Status? {
    for zone in members.reversed() {
      if let status = status(at: zone), status.isCurrent { return status }
    }
    return nil
  }

  /// Nil if it is not deployed, or no manager has a quorum.
  func deployedStack(_ name: String) -> Stack? {
    currentStatus()?.leader.flatMap {
      try? JSONDecoder().decode(Stack.self, from: api.get("/v1/stacks/\(name)", at: $0.name, seconds: 2).body)
    }
  }

  /// Why the goals are not met; nil if they are. Those that need a fresh request count as met.
  func shortfall(of goals: [Scenario.Goal]) -> String? {
    guard let status = currentStatus() else { return "no manager has a quorum" }
    for goal in goals {
      guard let reason = shortfall(of: goal, status) else { continue }
      let problems = status.problems.filter { !$0.contains(CounterStack.service.description) }
      return "\(goal.rawValue): " + ([reason] + problems).joined(separator: "; ")
    }
    return nil
  }

  private func shortfall(of goal: Scenario.Goal, _ status: Status) -> String? {
    switch goal {
    // A current status has passed a read barrier, so its manager has applied all that was committed before.
    case .allApplied:
      members.lazy.compactMap(lag).first { _ in true }
    case .oneLeader:
      members.first { zone in
        faults.map { !$0.runsManager(zone) || $0.observer.manager(zone).leader != status.leader?.name }
          ?? false
      }.map { "\($0) does not follow the leader" }
    case .onePrimary: databaseShortfall(status)
    case .primaryReachable: reachShortfall(status)
    case .desiredIsActual: operationShortfall(status) ?? taskShortfall(status)
    case .allPurged: status.caches.first { !$0.reachable || $0.lag != 0 }.map { "the cache \($0.name) lags" }
    // The lab's managers are one program, and a leader raises the level before it registers nodes.
    case .levelRaised: status.nodes.isEmpty ? "no node is registered" : nil
    case .networkReady:
      status.network.flatMap { network in
        network.active
          && network.nodes.allSatisfy { $0.error == nil && $0.reaches.count == network.nodes.count - 1 }
          ? nil : "the cluster network does not work on all nodes"
      }
    case .freshIntent, .freshRow: nil
    }
  }

  private func lag(of zone: Zone) -> String? {
    guard let status = status(at: zone) else { return "\(zone) does not answer in time" }
    return status.isCurrent ? nil : "\(zone) is not up to date"
  }

  // MARK: The database

  /// - Parameter database: nil for the workload's own.
  func query(_ statement: String, in database: String? = nil, at zone: Zone, seconds: Double = 2) -> [String]?
  {
    let session = sessions[database ?? workload.login.name]?[zone]
    // The first attempt may find a session that a restart has ended.
    return (try? session?.query(statement, seconds: seconds))
      ?? (try? session?.query(statement, seconds: seconds))
  }

  /// In the log and in fact: the leader takes a while to drop a secondary.
  private func databaseShortfall(_ status: Status) -> String? {
    guard status.database(workload.login.name) != nil else {
      return status.service(workload.service) == nil ? nil : "there is no database"
    }
    for database in status.databases {
      if let reason = shortfall(of: database) { return "\(database.name): \(reason)" }
    }
    return nil
  }

  private func shortfall(of database: Status.Database) -> String? {
    guard database.writable, database.zones.count == 1 || database.mode == "sync" && database.replicated
    else {
      return database.summary
    }
    if let faults {
      if let zone = Zone.data.first(where: { faults.has(.power, $0) || faults.has(.postgresFrozen, $0) }) {
        return "the server in \(zone) is down"
      }
      if faults.has(.cut(to: .b), .a) || faults.has(.cut(to: .a), .b) {
        return "the data zones are cut apart"
      }
    }
    let role = """
      SELECT CASE WHEN NOT pg_is_in_recovery() THEN 'primary'
        WHEN EXISTS (SELECT FROM pg_stat_wal_receiver) THEN 'streaming' ELSE 'not streaming' END
      """
    for zone in database.zones.compactMap(Zone.init) {
      let actual = query(role, in: database.name, at: zone)?.first ?? "not answering"
      if actual != (zone == database.primary ? "primary" : "streaming") {
        return "the server in \(zone) is \(actual)"
      }
    }
    return nil
  }

  /// By the lab's cuts, not by the managers' probes, which notice them later.
  private func reachShortfall(_ status: Status) -> String? {
    guard let database = status.database(workload.login.name) else { return nil }
    guard database.writable, let primary = database.primary,
      query("SELECT pg_is_in_recovery()", at: primary) == ["f"]
    else { return "no primary takes writes" }
    return faults?.has(.internet, primary) == true ? "visitors cannot reach the primary in \(primary)" : nil
  }

  // MARK: Containers

  private func docker<Document: Decodable>(_ path: String, in zone: Zone) -> Document? {
    guard zone.hasData, faults?.has(.docker, zone) != true else { return nil }
    let client = HTTPClient(isCancelled: isCancelled)
    client.connect(toSocket: layout.path(zone, "docker/docker.sock"))
    return try? JSONDecoder().decode(
      Document.self, from: client.request("GET", "http://docker" + path, seconds: 2).body)
  }

  /// The names of the running ones; nil if the engine does not answer.
  private func containers(in zone: Zone) -> [String]? {
    struct Container: Decodable {
      var names: [String]
      enum CodingKeys: String, CodingKey { case names = "Names" }
    }
    return (docker("/containers/json", in: zone) as [Container]?)?.compactMap(\.names.first)
  }

  /// Jobs run again and again, and a drain may wait for a pinned service.
  private func operationShortfall(_ status: Status) -> String? {
    let lasting = [ClusterOperation.Kind.jobRun, .drain, .rollout].map(\.rawValue)
    return status.operations?.first { !lasting.contains($0.kind) }.map {
      "\($0.summary) has not ended (\($0.phase))"
    }
      ?? status.ingresses?.first { !$0.held }.map { "the ingress is \($0.summary)" }
  }

  /// The services with volumes that do not run as deployed.
  func waitingServices(_ status: Status) -> [String] {
    status.services.filter { !$0.converged && $0.name.hasPrefix(VolumeLayout.stackName + "/") }.map(\.name)
  }

  /// Those of them that wait for an operator, as the status says.
  private func excusedServices(_ status: Status) -> [String] {
    let waiting = waitingServices(status)
    guard !waiting.isEmpty, let stack = deployedStack(VolumeLayout.stackName) else { return [] }
    let awaited = (status.volumes ?? []).filter(\.awaitsRestore).map(\.source)
    return waiting.filter { name in
      guard let service = stack.services.first(where: { "\(stack.name)/\($0.name)" == name }) else {
        return false
      }
      let codes = (status.problemDetails ?? []).filter { $0.subject == name }.map(\.code)
      let isConfined = !service.placement.constraints.isEmpty
      return service.template.mounts(anyOf: awaited) || codes.contains(.volumesSplit)
        || isConfined && (codes.contains(.taskUnplaceable) || codes.contains(.servicePinned))
    }
  }

  private func taskShortfall(_ status: Status) -> String? {
    let excused = excusedServices(status) + [CounterStack.service.description]
    let services = status.services.filter { !excused.contains($0.name) }
    if let service = services.first(where: { !$0.converged }) {
      return "\(service.name) has not converged, \(service.serving) of \(service.desired) tasks serve"
    }
    // Tasks that end by themselves are not counted.
    let ending = (status.jobs ?? []).map(\.name) + [ExampleStack.work.description]
    let prefixes = (ending + excused).map { "/" + $0.replacing("/", with: "_") + "." }
    var running: [[String]] = []
    for zone in Zone.data {
      guard faults?.isUp(zone) ?? true, let names = containers(in: zone) else {
        return "the engine in \(zone) is down"
      }
      running.append(names.filter { !prefixes.contains(where: $0.hasPrefix) })
    }
    let desired = services.filter { !ending.contains($0.name) }.reduce(0) { $0 + $1.desired }
    let spread = running.map {
      $0.count { $0.hasPrefix("/\(workload.service.stack)_") && !$0.hasPrefix("/example_store.") }
    }
    let isSpread = abs(spread[0] - spread[1]) <= 1 || status.nodes.contains { $0.availability == "drained" }
    return running.joined().count == desired && isSpread
      ? nil : "\(desired) tasks are desired, and \(running) run"
  }

  // MARK: Measures

  /// The history of the cron job; nil if no manager has a current one.
  func jobRecords() -> [JobRecord]? {
    struct History: Decodable {
      var isCurrent: Bool
      var runs: [JobRecord]
    }
    return members.lazy.compactMap { zone in
      let response = self.api.get("/v1/jobs/\(ExampleStack.cron)/history", at: zone, seconds: 2)
      return try? JSONDecoder().decode(History.self, from: response.body)
    }.first(where: \.isCurrent)?.runs
  }

  /// The measures that belong to machines.
  func value(of measure: Scenario.Measure) -> UInt64 {
    guard let faults else { return 0 }
    switch measure {
    case .applied(let target): return faults.zones(target).first.flatMap(status)?.appliedIndex ?? 0
    case .tasks(let target): return UInt64(faults.zones(target).compactMap(containers).joined().count)
    case .volumes(let target):
      let directories = faults.zones(target).map { layout.path($0, "docker/data/volumes/example_data/_data") }
      return UInt64(directories.count { !Lab.names(in: $0).isEmpty })
    default: preconditionFailure("a scenario with `\(measure.text)` is refused before it runs")
    }
  }
}
