/// `GET /v1/volumes`: every volume and host path that services write to, or once did. Property names are the JSON keys.
public struct VolumeList: Hashable, Codable, Sendable, ViewDocument {
  public struct Volume: Hashable, Codable, Sendable {
    /// The name, as `stack/volume`; the source for a host path, and for a volume that no stack writes to or
    /// declares.
    public var name: String
    /// Docker's name for the volume, or the host path.
    public var source: String
    /// The nodes that should have the volume's data, or the local copy of a shared volume; sorted.
    public var nodes: [String] = []
    /// The services that write to the volume, as `stack/service`; sorted.
    public var writers: [String] = []
    public var readers: [String] = []
    public var disposable = false
    /// Whether the volume has `x-backup`.
    public var backedUp = false
    /// The end of the last good backup, which for a shared volume is its database's.
    public var lastBackupMilliseconds: Int64?
    /// The identity of the volume's data, which rises with each move and restore; missing if the data is not
    /// checked.
    public var epoch: UInt64?
    /// Whether the volume's nodes have marked the data, and would refuse any other directory.
    public var marked = false
    /// Why the volume's data is about to be replaced, such as `it is moving`.
    public var activity: String?
    /// A service that mounts it, and has none of its tasks ready.
    public var unreadyService: String?
    /// The stack that the volume belongs to, which may be removed; missing for a host path and for a volume
    /// that stacks only borrow.
    public var stack: String?
    /// The nodes on which the log has seen the volume's data, now or earlier; missing if the log has no
    /// record of it.
    public var usedOn: [String]?
    /// The services that would mount the volume again after a rollback; missing if there are none.
    public var formerServices: [String]?
    /// Why the cluster still needs the volume, so that it cannot be deleted.
    public var obstacle: String?
    /// The status of a shared volume; missing for a local volume. Once the files are in the database,
    /// `copies` are the kept local ones, which no service uses.
    public var shared: SharedVolumeStatus?
    /// The copies, present only in `tercet volume ls --json`, which asks each node.
    public var copies: [VolumeCopy]?
    /// Likewise: the volume in each Docker engine that has it.
    public var engineVolumes: [EngineVolume]?

    package init(name: String, source: String) {
      self.name = name
      self.source = source
    }
  }

  public var appliedIndex: UInt64
  public var answeredBy: String
  public var isCurrent: Bool
  public var unconfirmedMilliseconds: Int
  /// The volumes, sorted by name.
  public var volumes: [Volume]
  /// Only in `tercet volume ls --json`: by node, why its copies are missing.
  public var unreachable: [String: String]?
  /// Likewise: the written anonymous volumes that the nodes keep, sorted by service, slot and age.
  public var anonymousVolumes: [KeptAnonymousVolume]?
  /// Likewise: the removed services whose containers the nodes have yet to remove; missing if there are none.
  public var stoppingServices: [String]?

  package init(
    appliedIndex: UInt64, answeredBy: String, isCurrent: Bool, unconfirmedMilliseconds: Int, volumes: [Volume]
  ) {
    self.appliedIndex = appliedIndex
    self.answeredBy = answeredBy
    self.isCurrent = isCurrent
    self.unconfirmedMilliseconds = unconfirmedMilliseconds
    self.volumes = volumes
  }
}
