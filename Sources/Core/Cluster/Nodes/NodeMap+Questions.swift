// Questions about a node that may be missing from the log: it has not registered yet, or it was forgotten.

extension NodeMap {
  /// Whether the node runs a load balancer. An unregistered node does not: it configures none, and no node waits for it.
  public func runsBalancer(_ node: String) -> Bool {
    guard let known = self[node] else { return false }
    return known.description.runsBalancer
  }

  /// Whether the node runs containers. An unregistered node does not: no task is assigned to it.
  public func runsContainers(_ node: String) -> Bool {
    guard let known = self[node] else { return false }
    return known.description.runsContainers
  }

  /// Whether the node runs database servers. An unregistered node does not: no database is placed on it.
  public func runsDatabases(_ node: String) -> Bool {
    guard let known = self[node] else { return false }
    return known.description.runsDatabases
  }

  /// Whether new tasks may be placed on the node. An unregistered node gets none.
  public func takesTasks(_ node: String) -> Bool {
    guard let known = self[node] else { return false }
    return known.takesTasks
  }
}
