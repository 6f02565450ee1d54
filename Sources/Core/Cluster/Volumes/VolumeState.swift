public import Raft

/// The replicated state of a volume with `x-backup` or `x-disposable`.
///
/// Its runs pass through these phases. `VolumeStep` has the node's work in each.
///
///     backup:                 waiting → (marking) → working
///     backup with `stop`:     waiting → (marking) → working → stopping → (lastMarking) → lastPass → finishing
///     drill, restore beside:  working
///     restore in place:       working → (staged) → stopping → opening
///
/// Those in parentheses are for its `database`.
public struct VolumeState: Hashable, Sendable {
  public var stack: String
  public var specification: VolumeSpecification
  public var backups = Backups()
  /// The data is only in the repository, so no service that mounts the volume starts.
  public var awaitsRestore = false
  /// The data that a node is expected to have, set while the node looks whether it still has it.
  public var expected: ExpectedVolume?

  public init(stack: String, specification: VolumeSpecification) {
    self.stack = stack
    self.specification = specification
  }

  /// The name, as `stack/volume`.
  public var name: String { "\(stack)/\(specification.name)" }

  /// Whether an in-place restore keeps the services stopped.
  var isBeingReplaced: Bool {
    backups.run.map { $0.request.kind == .restore && ($0.phase == .stopping || $0.phase == .opening) }
      ?? false
  }
}

/// A pinned service's change of node, with its data.
///
/// The services run on `from` until `stopping`, and nowhere from then on until `installing` ends. That entry
/// decides which copy is the data: it pins them to `to` only if that node has installed its copy.
public struct VolumeMove: Hashable, Sendable {
  public enum Phase: UInt64, Hashable, Sendable {
    /// `to` makes room for the copy and gets the images.
    case preparing = 0
    /// `from` sends the data while the services run.
    case copying = 1
    /// `from` waits for the containers to end, and sends the rest.
    case stopping = 2
    /// `to` puts the copy in the volumes' place.
    case installing = 3
    /// The data is on `to`, and the services have yet to serve there.
    case starting = 5
    case ended = 4
  }

  /// The index of the entry that began it.
  public var id: Index
  /// The token, as `BackupRun.token`.
  public var token: String
  public var from: String
  public var to: String
  /// The pin group, sorted.
  public var services: [ServiceName]
  /// The group's local storage, sorted, without targets.
  public var storage: [Mount]
  public var phase = Phase.preparing
  /// When the services were stopped, in milliseconds since 1970; 0 before that.
  public var stoppedMilliseconds: Int64 = 0
  /// Invariant: the outcome is set exactly in the phase `ended`.
  public var outcome: BackupOutcome?
  /// The data is on `to`, even if the move fails. Set from `FeatureLevel.listsOperations`.
  public var isInstalled = false

  /// Whether the data is on its way.
  public var isTransferring: Bool { phase != .ended && phase != .starting }

  var stopsServices: Bool { phase == .stopping || phase == .installing }
}

/// Data that a node still has under a volume's name although another node's copy has replaced it. The node starts no
/// task that mounts it until it has set that data aside.
public struct StaleCopy: Hashable, Sendable {
  /// The token names the directory in which the data is kept.
  public var token: String
  public var node: String
  public var storage: [Mount]

  /// Of lost nodes that never return, the state remembers so many.
  static let maximumCount = 1_000
}

/// The party that holds a stack. A hold with a named owner is not released by an unnamed one.
public enum HoldOwner: UInt64, Hashable, Sendable {
  /// A command of release 0.3, which also holds the stack around a restore.
  case unnamed = 0
  /// `tercet cluster recover`, and `tercet cluster resume` in its place.
  case recovery = 1
}

/// An intent about the data of volumes.
public enum VolumeChange: Hashable, Sendable {
  /// A change of the backups of a volume, named by `stack/volume`. A run ends and advances by `endStep`.
  case backup(String, BackupChange)
  /// Moves a service. Nil lets the cluster choose the node.
  case move(ServiceName, to: String?)
  case cancelMove(ServiceName)
  /// A held stack runs no tasks, so that several restores take effect together. It need not be deployed yet.
  case hold(stack: String, Bool, owner: HoldOwner = .unnamed)
  /// Whatever the node has under the volume's name is its data from now on. Nil is the volume's own node.
  case accept(source: String, node: String?)
  /// Deletes the record of an unused volume, whose files an operator deletes. A later task begins with a new volume.
  case forget(source: String)
  case shared(source: String, SharingChange)
  case beginBatch(DataBatch.Goal)
  case cancelBatch(Index)
  // MARK: Decisions of the leader
  case confirm(VolumeConfirmation, node: String)
  case endSearches([VolumeSearch.Result])
  /// Ends a step, named by `VolumeStep.id`.
  case endStep(String, BackupOutcome)
  /// The state decides how the batch goes on; the summary is only for the history.
  case advanceBatch(Index, summary: String)

  var summary: String {
    switch self {
    case .accept(let source, let node):
      "accept the data of volume \(source.prefix(255)) on \(node?.prefix(63) ?? "its node")"
    case .confirm(let confirmation, let node): "node \(node) has marked volume \(confirmation.source)"
    case .forget(let source): "forget volume \(source.prefix(255))"
    case .shared(let source, let change): change.summary(of: source)
    case .endSearches(let results):
      "found the data of "
        + results.filter { $0.node != nil }.list { "volume \($0.source) on \($0.node ?? "")" }
    case .beginBatch(let goal): goal.summary
    case .cancelBatch(let id): "cancel batch \(id)"
    case .advanceBatch(let id, let summary): "batch \(id): \(summary)"
    case .backup(let volume, let change): "volume \(volume): \(change.summary)"
    case .move(let service, let node): "move \(service) with its data to \(node ?? "another node")"
    case .cancelMove(let service): "cancel the move of \(service)"
    case .hold(let stack, let isHeld, _):
      isHeld ? "hold stack \(stack) for a restore" : "resume stack \(stack)"
    case .endStep(let id, let outcome):
      "volume step \(id) \(outcome.verdict == .succeeded ? "done" : "failed")"
        + (outcome.message.isEmpty ? "" : ": \(outcome.message.encoded)")
    }
  }

  /// A restore on a named node moves the pin, as `tercet release` does. A joint one needs the right to restore a database.
  var scope: IntentRule.Scope {
    switch self {
    case .backup(let volume, .cancel): .stack(String(volume.prefix { $0 != "/" }))
    case .backup(let volume, .begin(let request)) where request.node == nil && !request.isJoint:
      .stack(String(volume.prefix { $0 != "/" }))
    default: .cluster
    }
  }
}

extension Mount {
  /// The mount with only what identifies and creates the storage.
  var storage: Mount {
    var mount = Mount(kind: kind, source: storageName, target: "")
    mount.options = options
    return mount
  }
}

extension TaskTemplate {
  /// Whether a task mounts one of these volumes or host paths.
  public func mounts(anyOf names: [String], writing: Bool = false) -> Bool {
    mounts.contains { $0.isStorage(writing: writing) && names.contains($0.storageName) }
  }
}
