public import Cluster

/// Local storage that a stack's services write to, or a volume that its file declares. Property names are the JSON keys.
public struct VolumeStatus: Hashable, Codable, Sendable {
  /// The name, as `stack/volume`. Without `x-backup` or `x-disposable`, the second part is derived from
  /// `source`.
  public var name: String
  public var stack: String
  /// Docker's name for the volume, or the host path.
  public var source: String
  /// The services that write to it, as `stack/service`; sorted.
  public var services: [String] = []
  /// The nodes that have the volume's data; sorted.
  public var nodes: [String] = []
  public var disposable = false
  /// The status of the backups; missing without `x-backup`. Of the keys about WAL, none is set.
  public var backup: BackupStatus?
  /// Why the volume cannot be backed up; missing if it can.
  public var obstacle: String?
  /// Whether the volume's services wait until it is restored or starts over.
  public var awaitsRestore = false
  /// The database that is restored to the time of its backup.
  public var database: String?
  /// The node that `tercet release --restore` would choose; missing if no other fits.
  public var spareNode: String?

  package init(name: String, stack: String, source: String) {
    self.name = name
    self.stack = stack
    self.source = source
  }

  /// Whether the loss of the volume's node would lose data that nobody has called disposable.
  public var isUnprotected: Bool { backup == nil && !disposable }

  package var problems: [Problem] {
    var found = backup?.problems ?? []
    if let obstacle { found.append(Problem(.backupFailed, "it is not backed up: \(obstacle)")) }
    if awaitsRestore {
      found = [Problem(.restoreAwaited, "its services wait for its data. \(Backups.choices(for: name))")]
    }
    return found.map { Problem($0.code, "volume \(name): \($0.message)", subject: name) }
  }
}

/// Why a service can start no task until an operator acts on its volumes. Property names are the JSON keys.
public struct VolumeObstacle: Hashable, Codable, Sendable {
  /// `volumes_split`, `volume_unlocated` or `volume_mismatch`.
  public var code: ProblemCode
  public var message: String
  /// For a mismatch, the entry that placed the last task that has failed on its node.
  public var failedTaskIndex: UInt64?

  package init(code: ProblemCode, message: String, failedTaskIndex: UInt64? = nil) {
    self.code = code
    self.message = message
    self.failedTaskIndex = failedTaskIndex
  }
}

/// The running or the last move of a service. Property names are the JSON keys.
public struct MoveStatus: Hashable, Codable, Sendable {
  /// The index of the entry that began it.
  public var id: UInt64
  /// All services that move together, as `stack/service`; sorted.
  public var services: [String]
  public var from: String
  public var to: String
  /// The progress or the result, worded for people.
  public var message: String
  /// Whether the move has succeeded; missing while it runs.
  public var succeeded: Bool?
  /// True once the data is on `to`, even if the services then fail there; otherwise missing.
  public var installed: Bool?

  package init(id: UInt64, services: [String], from: String, to: String, message: String, succeeded: Bool?) {
    self.id = id
    self.services = services
    self.from = from
    self.to = to
    self.message = message
    self.succeeded = succeeded
  }
}

/// The intent `{"move": {…}}`. Property names are the JSON keys.
public struct MoveOrder: Hashable, Codable, Sendable {
  /// The service, as `stack/service`.
  public var service: String
  /// The target node; missing to let the cluster choose.
  public var node: String?
  /// True to cancel the service's move.
  public var cancel: Bool?

  public init(service: String, node: String? = nil, cancel: Bool? = nil) {
    self.service = service
    self.node = node
    self.cancel = cancel
  }

  /// The state refuses a service that does not exist.
  var name: ServiceName {
    ServiceName(service) ?? ServiceName(stack: "", service: String(service.prefix(127)))
  }
  var change: VolumeChange { cancel == true ? .cancelMove(name) : .move(name, to: node) }
}

/// The intent `{"hold": {…}}`: see `VolumeChange.hold`. Property names are the JSON keys.
public struct HoldOrder: Hashable, Codable, Sendable {
  public var stack: String
  public var held: Bool
  /// Whether the hold is for a recovery: see `HoldOwner.recovery`.
  public var forRecovery: Bool?

  public init(stack: String, held: Bool, forRecovery: Bool? = nil) {
    self.forRecovery = forRecovery
    self.stack = stack
    self.held = held
  }
}

/// The intent `{"acceptVolume": {…}}`: see `VolumeChange.accept`. Property names are the JSON keys.
public struct AcceptOrder: Hashable, Codable, Sendable {
  /// Docker's name for the volume, or the host path.
  public var source: String
  /// The node; missing for the volume's own node.
  public var node: String?

  public init(source: String, node: String? = nil) {
    self.source = source
    self.node = node
  }
}

/// The query of `POST /v1/volumes/receive`, whose request and response are the two directions of an rsync session.
public struct TransferQuery: Hashable, Sendable {
  public var token: String
  public var source: String
  public var isLast: Bool

  public init(token: String, source: String, isLast: Bool) {
    self.token = token
    self.source = source
    self.isLast = isLast
  }
}

extension String {
  /// Whether the subject of a backup is `stack/volume`, and not a database.
  public var namesVolume: Bool { utf8.contains(UInt8(ascii: "/")) }
}

extension Stack {
  /// The storage that its services write to and that has no `x-backup`, `x-disposable` or `x-shared`; sorted.
  public var unprotectedStorage: [String] {
    let declared = (volumes ?? []).map(\.source) + (sharedVolumes ?? []).map(\.source)
    return Set(services.flatMap(\.template.localVolumes)).subtracting(declared).sorted()
  }
}
