import Cluster

extension Intent {
  /// An ordinary stack file has to deploy during a rolling upgrade too. What it declares then counts as deployed before it.
  func droppingDefaults(unknownTo state: State) -> Intent {
    guard case .deploy(var stack) = self else { return self }
    if state.featureLevel < .knowsUnstatedRestarts {
      for place in stack.services.indices { stack.services[place].restart.isUnstated = nil }
    }
    if state.featureLevel < .keepsManualScales {
      for place in stack.services.indices { stack.services[place].replicaOrigin = nil }
    }
    // Otherwise the database would count as one from before scopes, and no later deploy would close it.
    for (place, database) in stack.databases.enumerated() where database.clientScope == nil {
      guard state.databases[database.name]?.specification.clientScope != nil else { continue }
      let isDefault = database.clientNetworks == DatabaseSpecification.privateNetworks
      stack.databases[place].clientScope = isDefault ? .unstated : .ownNetworks
    }
    return .deploy(state.featureLevel < .scopesDatabaseClients ? stack.withoutClientScopes : stack)
  }
}
