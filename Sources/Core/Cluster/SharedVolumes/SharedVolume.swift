public import Raft

/// The replicated state of a volume with `x-shared`. Like the files, the record outlives the volume's declaration.
///
/// A new record is not in force: services go on with the local volume of that name, or wait if there is none. The end of
/// its `Fill` puts it in force, and marks every mount of the name as `Mount.isShared`.
public struct SharedVolume: Hashable, Sendable {
  public var stack: String
  /// The volume's specification, without its secret.
  public var specification: SharedVolumeSpecification
  /// The volume's secret, empty on a worker that has no use for the volume.
  var secret: String
  /// Whether the stack's file still has it.
  public var isDeclared = true
  /// Rises whenever the database's data may have gone back in time. A mount serves only one generation.
  /// Invariant: it never falls.
  public var generation: UInt64
  /// The data that this generation belongs to; nil while the database has none.
  var data: DataIdentity?
  public var isInForce = false
  /// Invariant: a volume that is neither in force nor deleted has a fill.
  public var fill: Fill?
  /// The record stays until the primary has dropped the store.
  public var isDeleted = false

  struct DataIdentity: Hashable, Sendable {
    var systemIdentifier: UInt64
    /// The value of `Lineage.since`.
    var since: UInt64
  }

  public var source: String { specification.source }
  /// The name, as `stack/volume`.
  public var name: String { "\(stack)/\(specification.name)" }
  public var mountID: SharedMount.ID { SharedMount.ID(source: source, generation: generation) }
  public var stopsServices: Bool { fill?.attempt?.stopsServices ?? false }

  public var store: FileStore {
    // Postgres' names have at most 63 bytes, and keys may differ only in case or punctuation.
    let plain = specification.name.lowercased().utf8.map { $0.isWordCharacter ? $0 : UInt8(ascii: "_") }
    let readable = String(decoding: plain.prefix(20), as: UTF8.self)
    let name =
      "\(FileStore.prefix)\(readable)_\(String(LogContext.hash(specification.name) >> 32, radix: 16))"
    return FileStore(
      name: name, login: "\(name)_\(generation)", password: secret.isEmpty ? "" : "\(secret)-\(generation)",
      isDeleted: isDeleted)
  }
}

extension SharedVolume {
  /// The work that gives a file system its first files: those of the local volume, or none.
  ///
  ///     services use the local volume:  waiting → copying → finishing
  ///     otherwise:                      waiting → finishing
  ///
  /// A failed attempt returns to `waiting`. A volume in force needs a fill again if a restore or a copy has left its
  /// database without the file system.
  public struct Fill: Hashable, Sendable {
    /// The current attempt, or nil while the fill waits.
    public var attempt: Attempt?
    public var failures = 0
    public var lastFailure: FailureText?
    /// The failed attempts that had stopped the services. After one of those, the next attempt waits longer.
    public var stopsInVain = 0
  }

  public struct Attempt: Hashable, Sendable {
    public enum Phase: UInt64, Hashable, Sendable {
      /// The node copies the files while the services run.
      case copying = 0
      /// The node copies the rest, and publishes the files. No container uses the local volume.
      case finishing = 1
    }

    /// The index of the entry that began the attempt.
    public var id: Index
    /// The token, as `BackupRun.token`.
    public var token: String
    public var node: String
    /// The node's local volume; nil if the volume begins empty.
    public var origin: Mount?
    public var phase: Phase
    /// Services had the local volume in use when `finishing` began.
    public var stopsServices = false

    public var stepID: String { "\(token)/\(phase)" }
  }
}

/// An intent about one shared volume.
public enum SharingChange: Hashable, Sendable {
  /// Deletes an unused volume with its files.
  case delete
  // MARK: Decisions of the leader
  case beginAttempt(node: String)
  /// Ends a step, named by `Attempt.stepID`. A cancelled step also ends the back-off, so that another node takes over at once.
  case endStep(String, BackupOutcome)
  /// A mount of this generation has found the file system with or without the volume's directory.
  case found(generation: UInt64, isFilled: Bool)
  /// The primary has dropped the store.
  case deleted

  func summary(of source: String) -> String {
    let volume = "shared volume \(source.prefix(255))"
    return switch self {
    case .delete: "delete \(volume)"
    case .beginAttempt(let node): "fill \(volume) on \(node)"
    case .endStep(let id, let outcome):
      "\(volume): step \(id) \(outcome.verdict == .succeeded ? "done" : "failed")"
        + (outcome.message.isEmpty ? "" : ": \(outcome.message.encoded)")
    case .found(_, let isFilled): "\(volume) is \(isFilled ? "in" : "missing from") its database"
    case .deleted: "\(volume) is deleted"
    }
  }
}
