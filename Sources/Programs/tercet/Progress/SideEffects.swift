import APIClient
import APIDocuments
import Cluster

/// The services and databases that a command stops or starts as a consequence of its own work, as a restore does.
///
/// The command answers for a service that served before it, and fails if that one does not return. Any other service may
/// be broken for reasons of its own, so it gets some time and is then named.
struct SideEffects: Sendable {
  /// The stacks that stop or start as a whole, with their databases, caches and ingresses.
  var stacks: Set<String> = []
  /// Further services, as `stack/service`.
  var services: Set<String> = []
  /// The databases that the command changes, which have to take writes.
  var databases: Set<String> = []
  /// Further databases, which may be down for reasons of their own.
  var otherDatabases: Set<String> = []
  /// A node that takes other tasks than before.
  var node: String?
  /// By name, the cluster's services before the command.
  let before: [String: ServiceStatus]

  init(before: [ServiceStatus]) {
    self.before = Dictionary(before.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
  }

  /// Side effects that get some time, and never fail the command.
  init(givingTimeTo services: [String], databases: [String] = []) {
    self.init(before: [])
    self.services = Set(services)
    otherDatabases = Set(databases)
  }

  /// Call this before the change is submitted. That request follows, and reports a manager that does not
  /// answer.
  init(
    stacks: [String] = [], services: [String] = [], databases: [String] = [], node: String? = nil,
    _ client: OperatorClient
  ) async {
    self.init(before: (try? await client.services())?.services ?? [])
    self.stacks = Set(stacks)
    self.services = Set(services)
    self.databases = Set(databases)
    self.node = node
  }

  /// The side effects of a cancellation: the services that the operation has stopped start again.
  static func returning(_ client: OperatorClient, among isCandidate: (ServiceStatus) -> Bool) async -> Self {
    var effects = await SideEffects(client)
    let stopped = effects.before.values.filter { $0.tasks.isEmpty && $0.hold == nil && isCandidate($0) }
    effects.services = Set(stopped.map(\.name))
    return effects
  }

  /// Whether the service had all its tasks ready before the command.
  func hasServed(_ name: String) -> Bool {
    guard let service = before[name] else { return false }
    return service.converged && service.job == nil
  }

  func services(in report: ProgressReport) -> [ServiceStatus] {
    report.services.filter { services.contains($0.name) || stacks.contains($0.stack) || followsNode($0) }
  }

  func databases(in report: ProgressReport) -> [DatabaseStatus] {
    report.databases.filter {
      databases.contains($0.name) || otherDatabases.contains($0.name) || stacks.contains($0.stack)
    }
  }

  /// The caches that have yet to be flushed for the change at `index`.
  func staleCaches(in report: ProgressReport, since index: UInt64) -> [CacheStatus] {
    report.caches.filter { !stacks.isEmpty && $0.lag == nil && $0.position >= index }
  }

  func remaining(in report: ProgressReport, since index: UInt64) -> [String] {
    let own = services(in: report)
    let undone = own.filter { service in
      guard let former = before[service.name] else { return false }
      return service.rollout?.phase == .rolledBack && service.rollout != former.rollout
    }
    let caches = staleCaches(in: report, since: index).map { cache in
      "cache \(cache.name) is \(cache.reachable ? "not flushed yet; see `tercet cache ls`" : PurgeGoal.unreachable)"
    }
    return report.remaining(ofServices: own.map(\.name))
      + undone.map { "\($0.name) was rolled back; see `tercet ps \($0.name)`" }
      + report.remaining(ofDatabases: databases(in: report).map(\.name))
      + stacks.sorted().compactMap(report.ingressObstacle) + caches
  }

  /// Whether the service has to leave `node`, or may get a task there.
  private func followsNode(_ service: ServiceStatus) -> Bool {
    guard let node, service.job == nil, let former = before[service.name] else { return false }
    let present = service.tasks.filter { $0.node == node }
    if present.contains(where: { $0.misplaced ?? false }) || service.desired != former.desired { return true }
    if present.count != former.tasks.count(where: { $0.node == node }) { return true }
    return former.tasks.count < former.desired && former.hold == nil
  }
}

extension ServiceStatus {
  var stack: String { String(name.prefix { $0 != "/" }) }
}
