extension DrainInput {
  public struct IngressPlacement: Hashable, Sendable {
    public var stack: String
    public var holder: String?
    /// The node that still finishes its connections.
    public var formerHolder: String?
    /// The nodes that have the programs to hold it.
    public var nodes: [String]
    public var fitNodes: [String]

    public init(stack: String, holder: String?, formerHolder: String?, nodes: [String], fitNodes: [String]) {
      self.stack = stack
      self.holder = holder
      self.formerHolder = formerHolder
      self.nodes = nodes
      self.fitNodes = fitNodes
    }
  }

  var ingressObstacles: [DrainStatus.Obstacle] {
    ingresses.compactMap { ingress -> DrainStatus.Obstacle? in
      if ingress.formerHolder == node { return .movingIngress(stack: ingress.stack) }
      guard ingress.holder == node else { return nil }
      if ingress.fitNodes.contains(where: { $0 != node }) { return .movingIngress(stack: ingress.stack) }
      return ingress.nodes.contains { $0 != node }
        ? .noIngressSuccessor(stack: ingress.stack) : .onlyIngressNode(stack: ingress.stack)
    }
  }
}
