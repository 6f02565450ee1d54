internal import Cluster
internal import Manager
internal import Timing

/// The state machine that `ManagerLoop` steps: a manager or a worker.
protocol NodeCore: Sendable {
  var state: State { get }
  var nextDeadline: Instant { get }
  mutating func start(at now: Instant, into effects: inout [Manager.Effect])
  mutating func step(
    _ input: Manager.Input, isLast: Bool, at now: Instant, into effects: inout [Manager.Effect])
  func view(at now: Instant) -> ClusterView
}

extension Manager: NodeCore {}
extension Worker: NodeCore {}
