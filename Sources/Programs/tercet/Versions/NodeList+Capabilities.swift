import APIDocuments
import Cluster

extension NodeList {
  /// Whether the cluster's feature level has the capability.
  func supports(_ capability: ClusterCapability) -> Bool {
    FeatureLevel(rawValue: featureLevel) >= capability.level
  }
}
