/// FakeManager: a manager without Raft. It applies intents to a real state at once, and tests control its
/// view.
public import APIDocuments
public import Cluster
public import Manager
import Raft
public import ServerSupport
import Synchronization
import WireFormat

public final class FakeManager: ManagerGateway {
  /// Guards everything against the servers' tasks and the test's.
  private let storage: Mutex<Storage>

  private struct Storage: Sendable {
    var view: ClusterView
    var failure: GatewayError?
    var watchers: [Int: AsyncStream<Void>.Continuation] = [:]
    var nextWatcher = 0
    var origins: [String] = []
    /// The log's purges, by index.
    var purgeEntries: [UInt64: Proposal] = [:]
    var purgeCalls: [[Purge]] = []
    var isHolding = false
    var stallsBarriers = false
    var held: [CheckedContinuation<Void, Never>] = []
    var databasePort: Int?
    var logs: [LogLine] = []
    var logGap: String?
    var wallClockMilliseconds: Int64 = 1_700_000_000_000
    var atBarrier: (@Sendable () -> Void)?
  }

  /// The log begins with the entry that raises the cluster to `level`.
  public init(node: String = "a", cluster: String = "lab-1f2e3d4c", level: FeatureLevel = .current) {
    let names = ["a", "b", "c"]
    let managers = names.enumerated().map { ordinal, name in
      ClusterView.ManagerStatus(
        id: NodeID(UInt64(ordinal + 1)), name: name, zone: "zone-\(name)", isReachable: true, appliedIndex: 0)
    }
    storage = Mutex(
      Storage(
        view: ClusterView(
          node: node, leadership: Leadership(term: 3, leader: NodeID(3), isLeader: node == "c"),
          commitIndex: 0,
          managers: managers, state: State(cluster: cluster), reports: [], isCurrent: true)))
    decide(.raise(level))
  }

  // MARK: For tests

  /// Every request fails with this until it is nil again.
  public func fail(with failure: GatewayError?) {
    storage.withLock { $0.failure = failure }
  }

  /// Sets a closure that simulates catching up at a read barrier.
  public func setAtBarrier(_ catchUp: @escaping @Sendable () -> Void) {
    storage.withLock { $0.atBarrier = catchUp }
  }

  /// Barriers wait from now on until `release`, as they do at a manager that was just cut off.
  public func stallBarriers() {
    storage.withLock {
      $0.isHolding = true
      $0.stallsBarriers = true
    }
  }

  public var origins: [String] { storage.withLock { $0.origins } }

  /// The purges of each call to `purge`.
  public var purgeCalls: [[Purge]] { storage.withLock { $0.purgeCalls } }

  /// Holds batches of purges, intents and the end of log streams until `release`.
  public func hold() { storage.withLock { $0.isHolding = true } }

  public func release() {
    let held = storage.withLock { storage in
      defer { storage.held = [] }
      storage.isHolding = false
      return storage.held
    }
    for continuation in held { continuation.resume() }
  }

  /// The number of held calls.
  public var heldCount: Int { storage.withLock { $0.held.count } }

  public func setLogs(_ lines: [LogLine]) { storage.withLock { $0.logs = lines } }

  /// Changes what this manager sees, and tells the watchers.
  public func see(_ change: (inout ClusterView) -> Void) { update { change(&$0.view) } }

  /// Drops the log's entries, as a snapshot does.
  public func compactLog() { storage.withLock { $0.purgeEntries = [:] } }

  private func update(_ change: (inout Storage) -> Void) {
    let watchers = storage.withLock { storage in
      change(&storage)
      return Array(storage.watchers.values)
    }
    for watcher in watchers { watcher.yield() }
  }

  /// Applies an intent as a leader's controller would.
  @discardableResult
  public func decide(
    _ intent: Intent, origin: String = "controller/c", wallClockMilliseconds: Int64? = nil
  ) -> Applied {
    apply(
      Proposal(request: nil, origin: origin, wallClockMilliseconds: 0, intent: intent), wallClockMilliseconds)
  }

  /// - Parameter wallClock: nil for a time that every entry has of its own.
  private func apply(_ proposal: Proposal, _ wallClock: Int64? = nil) -> Applied {
    var applied: Applied?
    update { storage in
      var proposal = proposal
      let index = storage.view.state.appliedIndex + 1
      proposal.wallClockMilliseconds = wallClock ?? 1_700_000_000_000 + Int64(index - 1)
      applied = storage.view.state.apply(proposal, at: index)
      storage.view.commitIndex = index
      for place in storage.view.managers.indices { storage.view.managers[place].appliedIndex = index }
      if proposal.intent.isPurge { storage.purgeEntries[index] = proposal }
    }
    guard let applied else { preconditionFailure("the change above has run") }
    return applied
  }

  // MARK: ManagerGateway

  public func submit(
    _ intent: Intent, request: RequestID, origin: String
  ) async throws(GatewayError) -> Applied {
    await waitWhileHeld()
    try check()
    storage.withLock { $0.origins.append(origin) }
    // An entry is applied after all earlier entries.
    storage.withLock { $0.atBarrier }?()
    return apply(Proposal(request: request, origin: origin, wallClockMilliseconds: 0, intent: intent))
  }

  public func purge(_ purges: [Purge], origin: String) async throws(GatewayError) {
    await waitWhileHeld()
    try take(purges, origin: origin)
  }

  private func waitWhileHeld() async {
    await withCheckedContinuation { continuation in
      let isHeld = storage.withLock { storage in
        if storage.isHolding { storage.held.append(continuation) }
        return storage.isHolding
      }
      if !isHeld { continuation.resume() }
    }
  }

  public func purge(
    _ purges: [Purge], for clients: Int, origin: String,
    done: @escaping @Sendable (Result<Void, GatewayError>) -> Void
  ) {
    do throws(GatewayError) {
      try take(purges, origin: origin)
      done(.success(()))
    } catch {
      done(.failure(error))
    }
  }

  private func take(_ purges: [Purge], origin: String) throws(GatewayError) {
    try check()
    storage.withLock { $0.purgeCalls.append(purges) }
    _ = apply(
      Proposal(request: nil, origin: origin, wallClockMilliseconds: 0, intent: .purge(purges)))
  }

  private func check() throws(GatewayError) {
    if let failure = storage.withLock({ $0.failure }) { throw failure }
  }

  public func barrier() async throws(GatewayError) {
    if storage.withLock({ $0.stallsBarriers }) { await waitWhileHeld() }
    try check()
    storage.withLock { $0.atBarrier }?()
  }

  public func view() async -> ClusterView { storage.withLock { $0.view } }

  public func commands(at indexes: [UInt64]) async -> [UInt64: [UInt8]] {
    storage.withLock { $0.purgeEntries }.filter { indexes.contains($0.key) }.mapValues { $0.encoded() }
  }

  public func changes() async -> AsyncStream<Void> {
    let (stream, continuation) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    let number = storage.withLock { storage in
      storage.nextWatcher += 1
      storage.watchers[storage.nextWatcher] = continuation
      return storage.nextWatcher
    }
    continuation.onTermination = { [weak self] _ in
      self?.storage.withLock { _ = $0.watchers.removeValue(forKey: number) }
    }
    return stream
  }

  /// From now on every database has its server on this port of the loopback.
  public func setDatabasePort(_ port: Int?) { storage.withLock { $0.databasePort = port } }

  public func listener(ofDatabase name: String) async -> (address: String, port: Int)? {
    storage.withLock { $0.databasePort }.map { (address: "127.0.0.1", port: $0) }
  }

  /// Greets the sender and returns what it sends. For the token `refused` it fails after the greeting.
  public func receiveVolume(
    _ query: TransferQuery, from node: String, read: @escaping @Sendable () async -> [UInt8]?,
    write: @escaping @Sendable ([UInt8]) async -> Void
  ) async throws {
    await write(Array("\(node) \(query.source) \(query.isLast)".utf8))
    guard query.token != "refused" else { throw GatewayError.unavailable(reason: "not expected") }
    while let bytes = await read() { await write(bytes) }
  }

  /// The number of open change streams.
  public var watchers: Int { storage.withLock { $0.watchers.count } }

  /// The reason why a part of each log is missing.
  public func setLogGap(_ reason: String?) { storage.withLock { $0.logGap = reason } }

  public func logs(of scope: LogScope, _ range: LogRange) async throws(GatewayError) -> LogStream<LogLine> {
    try check()
    let times = (range.sinceMilliseconds ?? 0)...(range.untilMilliseconds ?? .max)
    let all = storage.withLock { $0.logs }.filter { times.contains($0.wallClockMilliseconds) }
    let lines = Array(all.suffix(range.tail ?? .max))
    return AsyncThrowingStream { continuation in
      if let reason = storage.withLock({ $0.logGap }) { continuation.yield(.missing(reason)) }
      for start in stride(from: 0, to: lines.count, by: 10) {
        continuation.yield(.lines(Array(lines[start...].prefix(10))))
      }
      guard !range.follows else { return }
      Task {
        await waitWhileHeld()
        continuation.finish()
      }
    }
  }
}
