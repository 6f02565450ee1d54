import Cluster
import Foundation
import Simulation

/// A scenario's goals and measures, as the managers, the engines and the database servers show them.
final class Goals {
  private let layout: LabLayout
  private let workload: any Workload
  private let isCancelled: () -> Bool
  private let sessions: [Zone: PostgresSession]
  let api: OperatorAPI
  /// Nil until the scenario begins.
  var faults: Faults?

  init(layout: LabLayout, workload: any Workload, isCancelled: @escaping () -> Bool) {
    self.layout = layout
    self.workload = workload
    self.isCancelled = isCancelled
    api = OperatorAPI(layout, isCancelled: isCancelled)
    sessions = Dictionary(
      uniqueKeysWithValues: Zone.data.map {
        ($0, PostgresSession(workload.login, address: layout.address($0), isCancelled: isCancelled))
      })
  }

  /// All but the quarantined ones.
  var members: [Zone] { Zone.allCases.filter { faults?.wiped.contains($0) != true } }

  private func status(at zone: Zone) -> Status? {
    guard faults.map({ $0.runsManager(zone) && !$0.has(.paused, zone) }) ?? true else { return nil }
    return api.status(at: zone)
  }

  /// From a manager with a quorum.
  func currentStatus() -> Status? {
    for zone in members.reversed() {
      if let status = status(at: zone), status.isCurrent { return status }
    }
    return nil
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
      members.first { self.status(at: $0)?.isCurrent != true }.map { "\($0) is not up to date" }
    case .oneLeader:
      members.first { zone in
        faults.map { !$0.runsManager(zone) || $0.observer.manager(zone).leader != status.leader?.name }
          ?? false
      }.map { "\($0) does not follow the leader" }
    case .onePrimary: databaseShortfall(status)
    case .primaryReachable: reachShortfall(status)
    case .desiredIsActual: taskShortfall(status)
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

  // MARK: The database

  func query(_ statement: String, at zone: Zone, seconds: Double = 2) -> [String]? {
    // The first attempt may find a session that a restart has ended.
    (try? sessions[zone]?.query(statement, seconds: seconds))
      ?? (try? sessions[zone]?.query(statement, seconds: seconds))
  }

  /// In the log and in fact: the leader takes a while to drop a secondary.
  private func databaseShortfall(_ status: Status) -> String? {
    guard let database = status.database(workload.login.name) else {
      return status.services.contains { $0.name == workload.service.description }
        ? "there is no database" : nil
    }
    guard database.mode == "sync", database.writable, database.replicated else { return database.summary }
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
    for zone in Zone.data {
      let actual = query(role, at: zone)?.first ?? "not answering"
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

  private func taskShortfall(_ status: Status) -> String? {
    let services = status.services.filter { $0.name != CounterStack.service.description }
    if let service = services.first(where: { !$0.converged }) {
      return "\(service.name) has not converged, \(service.serving) of \(service.desired) tasks serve"
    }
    // Tasks that end by themselves are not counted.
    let ending = services.filter { $0.job != nil || $0.name == ExampleStack.work.description }.map(\.name)
    let prefixes = ending.map { "/" + $0.replacing("/", with: "_") + "." }
    var running: [[String]] = []
    for zone in Zone.data {
      guard faults?.isUp(zone) ?? true, let names = containers(in: zone) else {
        return "the engine in \(zone) is down"
      }
      running.append(names.filter { !prefixes.contains(where: $0.hasPrefix) })
    }
    let desired = services.filter { !ending.contains($0.name) }.reduce(0) { $0 + $1.desired }
    let spread = running.map { $0.count { !$0.hasPrefix("/example_store.") } }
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
      struct Volume: Decodable {
        var name: String
        enum CodingKeys: String, CodingKey { case name = "Name" }
      }
      return UInt64(faults.zones(target).count { docker("/volumes/example_data", in: $0) as Volume? != nil })
    default: preconditionFailure("a scenario with `\(measure.text)` is refused before it runs")
    }
  }
}
