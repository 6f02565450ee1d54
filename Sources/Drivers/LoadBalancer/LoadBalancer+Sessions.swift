public import Cluster
import Logging
import NIOCore
public import Raft
import Support

// Sessions that outlive a change, in the current worker and in replaced ones.

extension LoadBalancer {
  /// During a reload HAProxy's sockets are gone for a moment. After this long, it is not running.
  private static let longestAbsence = TimeAmount.seconds(2)
  /// Pooled TCP sessions never end, and while nothing else serves, waiting for them only prolongs the outage.
  private static let lastTaskLimit = TimeAmount.seconds(5)

  /// Waits until a task whose servers were removed has no request or TCP session left, for `limit` at most.
  /// Other changes go on meanwhile.
  public func finishRequests(of task: TaskID, within limit: Duration) async {
    let began = NIODeadline.now()
    var lastSeen = began
    var attempts = 0
    let isFinished = try? await waitUntil(
      every: .milliseconds(min(10 + 10 * attempts, 200)), within: .milliseconds(limit.milliseconds)
    ) {
      attempts += 1
      do throws(LoadBalancerError) {
        let current = try await worker.servers()
        lastSeen = .now()
        let rows = current + (try await master.oldWorkers().flatMap(\.busy))
        var busy = rows.filter { $0.isBusy && $0.name.hasPrefix("\(task)_") }
        if .now() > began + Self.lastTaskLimit { busy.removeAll { $0.isLastTCPServer(among: current) } }
        return busy.isEmpty
      } catch {
        guard case .unreachable = error else { return false }
        return .now() > lastSeen + Self.longestAbsence
      }
    }
    guard isFinished != true else { return }
    logger.warning(
      "a task may still have connections at the end of its stop_grace_period", metadata: ["task": "\(task)"])
  }

  /// Closes the sessions that replaced workers have to a silent peer or to a database server that has lost its role.
  ///
  /// Those workers run no checks, so this has to be called regularly. The current worker closes its own sessions.
  public func closeStaleSessions() async throws(LoadBalancerError) {
    let old = try await master.oldWorkers()
    guard old.contains(where: { !$0.busy.isEmpty }) else { return }
    let statuses = Dictionary(try await worker.servers().map { ($0.place, $0.status) }) { first, _ in first }
    for (worker, busy) in old {
      let stale = busy.filter { $0.isStale(currentStatus: statuses[$0.place]) }
      if !stale.isEmpty { try await worker.closeSessions(to: Set(stale.map(\.place))) }
    }
  }
}

extension StatisticsRow {
  /// Whether it passes TCP through for a route that has no other task, here or on a peer.
  fileprivate func isLastTCPServer(among rows: [StatisticsRow]) -> Bool {
    guard proxy.hasSuffix(":\(Mode.tcp)"), let route = taskRoute else { return false }
    return !rows.contains { row in
      guard !row.name.contains(":"), let other = Route.parse(backend: row.proxy), other.name == route else {
        return false
      }
      return other.tier == .local ? !row.isRemoved : row.status.hasPrefix("UP") && row.passedCheck
    }
  }

  /// - Parameter currentStatus: the same server's status in the current worker, if it exists there.
  fileprivate func isStale(currentStatus: String?) -> Bool {
    let isDown = currentStatus?.hasPrefix("DOWN")
    if proxy.hasPrefix(DatabaseProxy.backendPrefix) { return isDown ?? true }
    return isDown == true && [.zone, .remote].contains(Route.parse(backend: proxy)?.tier)
  }
}
