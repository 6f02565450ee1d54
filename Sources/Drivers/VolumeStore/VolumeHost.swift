public import Cluster

/// The container engine, as the work on volumes needs it.
public protocol VolumeHost: Sendable {
  /// The directory that holds a volume's files, whether or not a container mounts it.
  ///
  /// - Returns: nil if the node has no such volume, and `creating` is false.
  /// - Throws: a `VolumeError` if the volume is not a directory of the node.
  func directory(ofVolume storage: Mount, creating: Bool) async throws -> String?
  /// The names of the running containers that mount the volume or the directory, whoever started them.
  func containers(using storage: Mount, at directory: String, writing: Bool) async throws -> [String]
  /// The running containers that can write to the volume or the directory, whoever started them.
  func writers(of storage: Mount, at directory: String) async throws -> [VolumeWriter]
  func fetch(_ image: ImageRequest) async -> ActionResult
  /// Runs a command in one of the service's containers on this node.
  func exec(_ command: [String], in service: ServiceName) async throws -> (code: Int, lastOutput: String)
  /// Runs a container to its end and removes it.
  func run(_ launch: TaskLaunch) async throws -> (code: Int, lastOutput: String)
}

/// A container that a backup may have to freeze.
public struct VolumeWriter: Sendable {
  public var name: String
  /// The directory of its cgroup in the hierarchy that has the freezer; nil if it is unknown.
  public var controlGroup: String?
  /// The longest freeze that fails none of its health checks; nil if it has none.
  public var tolerance: Swift.Duration?

  public init(name: String, controlGroup: String?, tolerance: Swift.Duration?) {
    self.name = name
    self.controlGroup = controlGroup
    self.tolerance = tolerance
  }
}

/// One rsync session of a move.
public struct VolumeTransfer: Hashable, Sendable {
  /// The value of `VolumeMove.token`.
  public var token: String
  /// The volume's name or the host path.
  public var source: String
  /// The copy is complete when this session has succeeded.
  public var isLast: Bool

  public init(token: String, source: String, isLast: Bool) {
    self.token = token
    self.source = source
    self.isLast = isLast
  }
}

/// A connection between two nodes.
public struct ByteLink: Sendable {
  /// Returns nil at the end, and when it is cancelled.
  public var read: @Sendable () async -> [UInt8]?
  public var write: @Sendable ([UInt8]) async -> Void

  public init(
    read: @escaping @Sendable () async -> [UInt8]?, write: @escaping @Sendable ([UInt8]) async -> Void
  ) {
    self.read = read
    self.write = write
  }
}

/// Connects to `VolumeDriver.receive` on a node. It returns when the receiver has, and throws if either side does.
public typealias VolumeConnector =
  @Sendable (_ node: String, VolumeTransfer, _ send: @Sendable (ByteLink) async throws -> Void) async throws
  -> Void

/// A failure, in words for operators. It holds no secret.
public struct VolumeError: QuotingError {
  public let text: FailureText
  var verdict = BackupOutcome.Verdict.failed
  /// Damage in the repository could be the cause.
  var suggestsDamage = false
  /// The repository's directory does not exist.
  var isDirectoryMissing = false
  /// The passphrase does not open the repository.
  public internal(set) var isUndecipherable = false

  public init(_ text: FailureText, _ verdict: BackupOutcome.Verdict = .failed) {
    self.text = text
    self.verdict = verdict
  }
}
