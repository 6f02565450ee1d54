/// A node's mount of a shared volume: the processes that serve one generation of its file system.
public struct SharedMount: Hashable, Sendable {
  public struct ID: Hashable, Sendable {
    /// The value of `SharedVolumeSpecification.source`.
    public var source: String
    /// The value of `SharedVolume.generation`.
    public var generation: UInt64

    public init(source: String, generation: UInt64) {
      self.source = source
      self.generation = generation
    }
  }

  public var id: ID
  /// The service address of the volume's database, which leads to the primary on `DatabaseSpecification.standardPort`.
  public var address: String
  public var store: FileStore

  public init(id: ID, address: String, store: FileStore) {
    self.id = id
    self.address = address
    self.store = store
  }
}

/// A mount as its node sees it.
public struct MountObservation: Hashable, Sendable {
  public enum Condition: UInt64, Hashable, Sendable {
    /// The mount has not answered yet. It waits for its database for as long as that takes.
    case starting = 0
    /// The file system answers, and lacks the volume's directory: see `SharedVolume.Fill`.
    case unfilled = 1
    case ready = 2
    /// The mount's processes answer, and wait for the database.
    case waiting = 3
    /// The mount's processes have ended or hang. It never serves again.
    case failed = 4
  }

  public var id: SharedMount.ID
  /// The instance differs for each start of a mount, also across reboots. A container keeps the instance that
  /// it was created with.
  public var instance: String
  /// The value of `SharedMount.address`.
  public var address: String
  public var condition: Condition
  /// The reason for `failed`, or the last obstacle in `starting` and `waiting`; empty if there is none.
  public var message: FailureText = ""
  /// The root of the file system on the node.
  public var root = ""
  /// The size of all files; nil until it is known.
  public var usedBytes: Int64?

  public init(id: SharedMount.ID, instance: String, address: String, condition: Condition) {
    self.id = id
    self.instance = instance
    self.address = address
    self.condition = condition
  }

  /// Whether the file system can be read and written now.
  public var answers: Bool { condition == .ready || condition == .unfilled }
}

/// The directories in the root of a shared volume's file system. The root also has JuiceFS's control files.
public enum SharedDirectory {
  /// Containers get this directory. It appears in one step, with all the files of its fill.
  public static let volume = "volume"
  /// A fill builds the volume's directory under this name.
  public static let incoming = "incoming"
}

/// A node's work in one phase of a `SharedVolume.Attempt`.
public struct FillJob: Hashable, Sendable {
  public var mount: SharedMount.ID
  /// `MountObservation.root`, which the reconciler fills in.
  public var root = ""
  /// Whether the step ends by publishing `SharedDirectory.volume`.
  public var isLast: Bool
  /// Identifies the local volume if services have been using it, so that its files are the volume's. Files that an
  /// attempt with the same text has published are then set aside, and any others fail the step. With nil, a file system
  /// that has the volume's directory already keeps it, and the step succeeds without a copy.
  public var liveOrigin: String?

  public init(mount: SharedMount.ID, isLast: Bool, liveOrigin: String?) {
    self.mount = mount
    self.isLast = isLast
    self.liveOrigin = liveOrigin
  }
}

extension ResourceID.Kind {
  public static let mount = ResourceID.Kind("mount", label: "the mount of volume", failure: .mountFailed)
}

extension ResourceID {
  public static func mount(of source: String) -> Self { Self(kind: .mount, name: source) }
}
