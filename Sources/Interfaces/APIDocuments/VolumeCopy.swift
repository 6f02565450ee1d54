public import Cluster

/// One node's directory with data of a volume. Property names are the JSON keys.
public struct VolumeCopy: Hashable, Codable, Sendable {
  public enum Kind: OpenEnum {
    /// The directory that a container on this node would mount.
    case volume
    /// A move or a restore has set it aside.
    case kept
    /// The result of a restore beside the volume.
    case restored
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .volume: "volume", .kept: "kept", .restored: "restored",
    ]
  }

  public var source: String
  public var node: String
  public var kind: Kind
  /// The directory's path; missing if there is no directory; `problem` says why.
  public var path: String?
  public var isEmpty = false
  /// The size on the disk; missing if it was not measured in time.
  public var bytes: UInt64?
  /// The directory's mark, to compare with the volume's `epoch`.
  public var epoch: UInt64?
  /// Why the copy cannot be read, or is not the data that the node should have.
  public var problem: String?
  /// Why a kept copy cannot be deleted.
  public var obstacle: String?
  /// Why a kept copy is deleted only with `--force`.
  public var doubt: String?

  package init(source: String, node: String, kind: Kind, path: String?) {
    self.source = source
    self.node = node
    self.kind = kind
    self.path = path
  }
}

/// `GET /v1/volume-copies?seconds=`: one node's copies. It measures their sizes for at most that long.
public struct VolumeCopyList: Hashable, Codable, Sendable {
  public static let maximumSeconds = 600

  public var copies: [VolumeCopy]
  /// Earlier releases omit this and the following keys.
  public var engineVolumes: [EngineVolume]?
  public var anonymousVolumes: [KeptAnonymousVolume]?
  /// The removed services that still have containers on the node.
  public var stoppingServices: [String]?

  package init(copies: [VolumeCopy]) { self.copies = copies }
}

/// `POST /v1/volume-copies/delete`. The node deletes only a path that it lists as kept, without an obstacle.
public struct CopyDeletion: Hashable, Codable, Sendable {
  public var source: String
  public var path: String

  public init(source: String, path: String) {
    self.source = source
    self.path = path
  }
}
