internal import Cluster
internal import Manager
internal import Raft

/// The state machine that `ManagerLoop` steps: a manager or a worker.
protocol NodeCore: Sendable {
  var state: State { get }
  var nextDeadline: Instant { get }
  mutating func start(at now: Instant, into effects: inout [Manager.Effect])
  mutating func step(
    _ input: Manager.Input, isLast: Bool, at now: Instant, into effects: inout [Manager.Effect])
  func view(at now: Instant) -> ClusterView
  /// The encoded proposal of an entry that the log still holds.
  func command(at index: Index) -> [UInt8]?
}

extension Manager: NodeCore {
  func command(at index: Index) -> [UInt8]? {
    if case .command(let command)? = raft.entry(at: index)?.payload { command } else { nil }
  }
}

extension Worker: NodeCore {
  /// A worker has no log.
  func command(at index: Index) -> [UInt8]? { nil }
}
