extension State {
  /// Whether the cluster has a network, and every node has set it up.
  public var hasActiveNetwork: Bool {
    guard let network else { return false }
    return network.isActive
  }
}
