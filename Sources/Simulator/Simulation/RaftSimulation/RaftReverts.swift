import Raft

/// The snapshots of a `RaftSimulation`. It injects only reverts that Raft promises to survive: one at a time, to
/// a state that every other member has seen the node pass.
package struct RaftReverts: Sendable {
  private var saved: [NodeID: RaftCluster.Saved] = [:]
  private var counts: [NodeID: Int] = [:]
  /// The last reverted node, and its generation before that.
  private var latest: (node: NodeID, generation: UInt64)?

  package var total: Int { counts.values.reduce(0, +) }

  func count(of node: NodeID) -> Int { counts[node] ?? 0 }

  mutating func save(_ node: NodeID, in cluster: RaftCluster) {
    if hasReturned(in: cluster) { saved[node] = cluster.save(node) }
  }

  mutating func begin(_ snapshot: RaftCluster.Saved, in cluster: RaftCluster) {
    let node = snapshot.node.id
    counts[node, default: 0] += 1
    latest = (node, Self.watermarks(of: node, in: cluster)?.generation ?? 0)
  }

  /// The node's snapshot, if it may be reverted to it now.
  func detectable(of node: NodeID, in cluster: RaftCluster) -> RaftCluster.Saved? {
    guard let snapshot = saved[node], hasReturned(in: cluster) else { return nil }
    let store = snapshot.node.disk.durable
    // A sole voter asks nobody.
    let memberships = [store.membership] + cluster.nodes.map(\.disk.durable.membership)
    guard memberships.allSatisfy({ $0.voters != [node] && $0.outgoing != [node] }) else { return nil }
    let others = memberships.flatMap(\.members).filter { $0 != node }
    let isKnown = others.allSatisfy { cluster.disk($0).durable.hasSeen(node, pass: store) }
    return isKnown && !others.isEmpty ? snapshot : nil
  }

  private func hasReturned(in cluster: RaftCluster) -> Bool {
    guard let latest else { return true }
    return Self.watermarks(of: latest.node, in: cluster).map {
      $0.generation > latest.generation && !$0.isReverted
    } ?? false
  }

  private static func watermarks(of node: NodeID, in cluster: RaftCluster) -> Watermarks? {
    cluster.disk(node).durable.admission?.watermarks
  }
}
