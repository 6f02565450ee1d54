package import ClusterAuthority
package import Raft

/// This node's peers, and the checks on a connecting node's identity.
package struct MemberTable: Sendable {
  package let own: NodeID
  package let cluster: String
  private let members: [NodeID: Peers.Member]
  private let removed: [NodeID]

  /// `members` may name this manager itself; it is left out.
  package init(own: NodeID, cluster: String, members: [Peers.Member], removed: [NodeID] = []) {
    self.own = own
    self.cluster = cluster
    self.removed = removed
    self.members = Dictionary(
      members.filter { $0.node != own }.map { ($0.node, $0) }, uniquingKeysWith: { _, last in last })
  }

  /// In ascending order of their numbers.
  package var sorted: [Peers.Member] { members.values.sorted { $0.node < $1.node } }

  package subscript(node: NodeID) -> Peers.Member? { members[node] }

  /// Whether frames are taken from a manager. It need not be a member: one that was away has to hear a leader that
  /// joined meanwhile (Raft thesis 4.1).
  package func takes(_ node: NodeID) -> Bool { !removed.contains(node) }

  /// The node to which a verified certificate belongs.
  package func manager(presenting identity: PeerIdentity) throws(LinkFailure) -> NodeID {
    guard identity.cluster == cluster else { throw .foreignCluster(identity.cluster) }
    let node: NodeID
    switch identity {
    case .manager(_, let id, _): node = NodeID(id)
    // Workers talk only to managers.
    case .worker(_, let id, _) where own.rawValue < PeerIdentity.firstWorkerID: node = NodeID(id)
    case .worker, .operator: throw .notAManager(identity)
    }
    guard node != own else { throw .ourselves }
    guard takes(node) else { throw .removed(node) }
    return node
  }

  /// Rejects a hello that does not match the connection's certificate. The manager checks the incarnation.
  package func check(_ hello: Hello, from node: NodeID) throws(LinkFailure) {
    guard hello.cluster == cluster else { throw .foreignCluster(hello.cluster) }
    guard hello.node == node else { throw .identityMismatch(certificate: node, hello: hello.node) }
    guard takes(node) else { throw .removed(node) }
  }
}
