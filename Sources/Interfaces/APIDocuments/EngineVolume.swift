/// A named volume in one node's Docker engine, which the cluster has created or has a record of. Property names are the
/// JSON keys.
public struct EngineVolume: Hashable, Codable, Sendable {
  public var source: String
  public var node: String
  /// The stack that the volume belongs to, which may be removed; missing if no stack has created it or shares
  /// its prefix.
  public var stack: String?
  /// The services that mount the volume, as in `VolumeList.Volume`.
  public var writers: [String] = []
  public var readers: [String] = []
  /// True if nothing shows that the cluster has used the volume on this node. Such a volume is never deleted.
  public var isForeign = false
  /// The device or the server that has its files, which stay when the volume is deleted; missing for a plain volume.
  public var device: String?
  /// Why the volume cannot be deleted.
  public var obstacle: String?
  /// True if the obstacle is a container of the cluster that is being removed.
  public var awaitsContainers = false

  package init(source: String, node: String) {
    self.source = source
    self.node = node
  }
}

/// `POST /v1/volumes/delete`. The node deletes only a volume that it lists as the cluster's, without an obstacle.
/// That may be a kept anonymous volume.
public struct VolumeDeletion: Hashable, Codable, Sendable {
  public var source: String

  public init(source: String) { self.source = source }
}
