public import Cluster

/// `GET /v1/export`: all that operators have asked of the cluster, with passwords and the content of secrets. Property
/// names are the JSON keys.
public struct ClusterExport: Hashable, Codable, Sendable {
  public var appliedIndex: UInt64
  /// Missing if the cluster network is not enabled.
  public var network: NetworkSettings?
  /// True if the cluster network uses WireGuard; otherwise missing.
  public var encrypted: Bool?
  /// With the content of the secrets and configs that they define.
  public var stacks: [Stack]
  /// The secrets and configs that no stack defines.
  public var secrets: [SecretDefinition]
  /// Earlier versions that services still mount, after a rollback.
  public var earlierSecrets: [SecretDefinition]
  /// The labels from `tercet node label`.
  public var labels: [LabelChange] = []
  /// The images that were pushed to the nodes or built on them. A registry's image of such a name is a stranger's.
  public var localImages: [String] = []

  package init(
    appliedIndex: UInt64, network: NetworkSettings?, stacks: [Stack], secrets: [SecretDefinition],
    earlierSecrets: [SecretDefinition]
  ) {
    self.appliedIndex = appliedIndex
    self.network = network
    self.stacks = stacks
    self.secrets = secrets
    self.earlierSecrets = earlierSecrets
  }
}
