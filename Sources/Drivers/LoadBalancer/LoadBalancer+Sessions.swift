public import Cluster
import Logging
import NIOCore
import Support
public import Timing

// Sessions that outlive a change, in the current worker and in replaced ones.

extension LoadBalancer {
  /// During a reload HAProxy's sockets are gone for a moment. After this long, it is not running.
  private static let longestAbsence = TimeAmount.seconds(2)
  /// Pooled TCP sessions never end, and while nothing else serves, waiting for them only prolongs the outage.
  private static let lastTaskLimit = TimeAmount.seconds(5)
  /// The checks may not have found a successor on a peer yet, and begin again after a reload.
  private static let successorPatience = TimeAmount.seconds(1)
  /// Unlike in a planned stop, a slow read that is cut off cannot be repeated, so it gets more time.
  private static let lastTaskSlackSeconds = 3
  /// Short database sessions end by themselves. A pooled one would stay outside the tunnel for ever.
  private static let reroutingGrace = TimeAmount.seconds(2)

  /// Waits until a task whose servers were removed has no request or TCP session left, for `limit` at most.
  /// Other changes go on meanwhile.
  ///
  /// Where no other task serves, HTTP streams are not waited for. They are closed, because a server that shuts down
  /// gracefully would wait for them again.
  public func finishRequests(of task: TaskID, within limit: Duration) async {
    let ticket = drains.begin(task)
    defer { drains.end(ticket) }
    let began = NIODeadline.now()
    var lastSeen = began
    var aloneSince = began
    var attempts = 0
    var failure: LoadBalancerError?
    let isFinished = try? await waitUntil(
      every: .milliseconds(min(10 + 10 * attempts, 200)), within: .milliseconds(limit.milliseconds)
    ) {
      guard drains.isRunning(ticket) else { return true }
      attempts += 1
      do throws(LoadBalancerError) {
        let current = try await worker.servers()
        lastSeen = .now()
        return try await drain(
          task, current: current, aloneSince: &aloneSince, sparesTCP: .now() <= began + Self.lastTaskLimit)
      } catch {
        failure = error
        guard case .unreachable = error else { return false }
        return .now() > lastSeen + Self.longestAbsence
      }
    }
    guard isFinished != true, drains.isRunning(ticket) else { return }
    var metadata: Logger.Metadata = ["task": "\(task)"]
    metadata["reason"] = failure.map { "\($0)" }
    logger.warning(
      "a task may still have connections at the end of its stop_grace_period", metadata: metadata)
  }

  /// Makes the running calls of `finishRequests` for a task return soon and without a warning.
  public nonisolated func abandonRequests(of task: TaskID) { drains.endAll(of: task) }

  /// Returns whether the task has nothing left that is worth waiting for.
  ///
  /// - Parameter current: the servers of the current worker.
  /// - Parameter aloneSince: when another task was last seen to serve in its place.
  /// - Parameter sparesTCP: whether TCP sessions are waited for even if no other task serves.
  private func drain(_ task: TaskID, current: [StatisticsRow], aloneSince: inout NIODeadline, sparesTCP: Bool)
    async throws(LoadBalancerError) -> Bool
  {
    var isDrained = true
    let reports = try await worker.peerReports(among: current)
    for (worker, rows) in [(worker, current)] + (try await master.oldWorkers()) {
      for row in rows where row.isBusy && row.task == task {
        if !row.isLastServer(among: current, reports: reports) {
          isDrained = false
          aloneSince = .now()
        } else if .now() < aloneSince + Self.successorPatience {
          isDrained = false
        } else if row.isTCP {
          // The connections stay open: only the server knows whether one carries a request.
          if sparesTCP { isDrained = false }
        } else if try await worker.countSessions(at: row.proxy, slackSeconds: Self.lastTaskSlackSeconds) > 0 {
          isDrained = false
        } else {
          try await worker.closeSessions(to: [row.place])
        }
      }
    }
    return isDrained
  }

  /// Closes the sessions to a peer that has been silent for longer than the tolerance, and those that replaced workers
  /// have to a database server that has lost its role or has another address.
  ///
  /// It has to be called regularly. Returns whether a silent peer's time is about to end, so that it is due again soon.
  @discardableResult
  public func closeStaleSessions() async throws(LoadBalancerError) -> Bool {
    let silent = try await worker.silentPeers()
    let grace = silent.isEmpty ? 0 : try await worker.variable(Rendering.graceVariable) ?? 0
    let lost = silent.filter { $0.secondsSinceChange >= grace }.map(\.name)
    let old = try await master.oldWorkers()
    let rows = !lost.isEmpty || old.contains { !$0.busy.isEmpty } ? try await worker.servers() : []
    try await worker.closeSessions(to: Set(rows.filter { $0.isBusy && $0.leads(to: lost) }.map(\.place)))
    let current = Dictionary(rows.map { ($0.place, $0) }) { first, _ in first }
    func isRerouted(_ row: StatisticsRow) -> Bool {
      row.proxy.hasPrefix(DatabaseProxy.backendPrefix) && row.endpoint != current[row.place]?.endpoint
    }
    reroutedSince = old.contains { $0.busy.contains(where: isRerouted) } ? reroutedSince ?? .now() : nil
    let isGraceOver = reroutedSince.map { .now() >= $0 + Self.reroutingGrace } == true
    for (worker, busy) in old {
      let stale = busy.filter {
        $0.leads(to: lost) || $0.hasLostRole(currentStatus: current[$0.place]?.status)
          || isGraceOver && isRerouted($0)
      }
      guard !stale.isEmpty else { continue }
      do throws(LoadBalancerError) {
        try await worker.closeSessions(to: Set(stale.map(\.place)))
      } catch {
        guard try await master.exits(worker) else { throw error }
      }
    }
    return lost.count < silent.count
  }
}

extension StatisticsRow {
  /// Whether the server is a task of a route that has no other one, here or on a peer.
  fileprivate func isLastServer(among rows: [StatisticsRow], reports: [PeerReport]) -> Bool {
    guard let (kind, route, _) = Route.parse(backend: proxy),
      !reports.contains(where: { $0.mayServe("\(kind):\(route)") })
    else { return false }
    return !rows.contains { row in
      guard !row.isInternal, let other = Route.parse(backend: row.proxy), other.name == route else {
        return false
      }
      guard other.tier == .local else { return row.status.hasPrefix("UP") && row.passedCheck }
      return !row.isRemoved && !row.status.hasPrefix("DOWN")
    }
  }

  /// - Parameter currentStatus: the same server's status in the current worker, if it exists there.
  fileprivate func hasLostRole(currentStatus: String?) -> Bool {
    proxy.hasPrefix(DatabaseProxy.backendPrefix) && currentStatus?.hasPrefix("DOWN") ?? true
  }

  fileprivate func leads(to peers: [String]) -> Bool {
    peers.contains(name)
      && ([.zone, .remote].contains(Route.parse(backend: proxy)?.tier)
        || [Rendering.forwardBackendPrefix, Rendering.awaitBackendPrefix].contains(where: proxy.hasPrefix))
  }
}
