import Cluster

extension Intent {
  /// An ordinary stack file has to deploy during a rolling upgrade too. Its services then count as deployed before it.
  func droppingUnstatedRestarts(unknownTo state: State) -> Intent {
    guard state.featureLevel < .knowsUnstatedRestarts, case .deploy(var stack) = self else { return self }
    for place in stack.services.indices { stack.services[place].restart.isUnstated = nil }
    return .deploy(stack)
  }
}
