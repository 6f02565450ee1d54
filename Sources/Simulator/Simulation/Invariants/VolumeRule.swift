import Cluster
import Raft

/// The store's containers leave a node at most once for each release or move from it. The rule uses the engines'
/// starts and the operators' requests, not the pins in the state.
struct VolumeRule: Sendable {
  /// By task, not by time: a paused node may start a task after its successor.
  private var nodes = SortedMap<TaskID, String>()
  private var releases: [String] = []
  /// Tasks up to this entry were placed before the cluster could record pins.
  private var exemptThrough: Index = 0

  /// A task that runs at the end of an upgrade counts as the first one.
  mutating func observe(_ state: State) {
    guard state.featureLevel < .pinsVolumes else { return }
    (nodes, exemptThrough) = (SortedMap(), state.appliedIndex)
    if let task = state.tasks(of: ExampleStack.store).first { nodes[task.id] = task.node }
  }

  mutating func allowMove(from node: String) { releases.append(node) }

  /// Records the start of a task's container; returns a violation, if any.
  mutating func started(_ task: Task) -> String? {
    guard task.id.placedAt > exemptThrough else { return nil }
    nodes[task.id] = task.node
    var unused = releases
    for (from, to) in zip(nodes.values, nodes.values.dropFirst()) where from != to {
      guard let release = unused.firstIndex(of: from) else {
        return "\(task.service) starts on \(to) without its data, which is on \(from)"
      }
      unused.remove(at: release)
    }
    return nil
  }
}
