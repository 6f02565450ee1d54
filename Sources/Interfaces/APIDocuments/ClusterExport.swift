public import Cluster
internal import Timing

/// `GET /v1/export`: all that operators have asked of the cluster, with passwords and the content of secrets. Property
/// names are the JSON keys.
public struct ClusterExport: Hashable, Codable, Sendable {
  public struct Settings: Hashable, Codable, Sendable {
    public var toleranceMilliseconds: UInt32
    /// The settings, with their secrets.
    public var values: [Setting]

    package init(_ settings: ClusterSettings) {
      toleranceMilliseconds = UInt32(settings.tolerance.duration.milliseconds)
      values = settings.values
    }

    package var tolerance: Tolerance { Tolerance(.milliseconds(Int(toleranceMilliseconds))) }
  }

  public var appliedIndex: UInt64
  /// The cluster's settings; missing before version 0.5.0.
  public var settings: Settings?
  /// Only in an export that the cluster has stored itself: the settings of that backup, without passphrase and keys.
  public var backup: BackupSettings?
  /// The network's settings; missing if the cluster network is not enabled.
  public var network: NetworkSettings?
  /// True if the cluster network uses WireGuard; otherwise missing.
  public var encrypted: Bool?
  /// The stacks, with the content of the secrets and configs that they define.
  public var stacks: [Stack]
  /// The secrets and configs that no stack defines.
  public var secrets: [SecretDefinition]
  /// Earlier versions that services still mount, after a rollback.
  public var earlierSecrets: [SecretDefinition]
  /// The elements of `secrets` that are withheld from deployers. Missing if there are none.
  public var withheldSecrets: [SecretID]?
  /// The labels from `tercet node label`.
  public var labels: [LabelChange] = []
  /// The images that were pushed to the nodes or built on them. In a registry such a name may belong to
  /// somebody else.
  public var localImages: [String] = []
  /// The data that only this machine has; missing if the cluster has several nodes, and before version 0.5.0.
  public var soleCopies: SoleCopies?
  /// `State.restrictedOperators`, under the name of the cluster. Missing if there are none.
  public var restrictedOperators: [String: [String]]?
  /// For each database with `backup:` and each `stack/volume` with `x-backup`, whose histories are its own, the nearest
  /// first. Missing before version 0.3.
  public var histories: [String: [BackupHistories]]?
  /// One line for each thing that a recovery from this export would lack. Missing before version 0.3.
  public var omissions: [String]?
  /// With `?sealed=1`: the export as JSON, encrypted by the manager for the cluster's authority. The other properties
  /// then hold only the names of the stacks, secrets, configs and histories, and the omissions.
  public var sealed: String?
  /// The receipt for `POST /v1/export/receipt`, once the export is saved. Missing before version 0.5.0, and
  /// in a repository.
  public var receipt: ExportReceipt?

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

  package static func omission(ofImage image: String) -> String { "image \(image) is in no registry" }

  package static func omission(ofFirstBackup name: String) -> String {
    "\(name) has had no successful backup yet"
  }

  package func outline(sealed: String) -> ClusterExport {
    let names = (secrets + stacks.flatMap { $0.secrets ?? [] }).map {
      SecretDefinition($0.id, version: "", content: nil)
    }
    var outline = ClusterExport(
      appliedIndex: appliedIndex, network: nil, stacks: stacks.map { Stack(name: $0.name) }, secrets: names,
      earlierSecrets: [])
    outline.sealed = sealed
    outline.histories = histories
    outline.omissions = omissions
    outline.receipt = receipt
    return outline
  }
}
