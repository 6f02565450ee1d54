/// The log and state features that a program understands, as one number that rises with releases.
///
/// While managers of two versions run together, the newer ones must not write entries that the older ones
/// cannot read, nor apply an entry by a rule that those do not know. So the log records a level for the
/// cluster (like etcd's cluster version and Kafka's `metadata.version`). The leader raises it to `current` once every
/// manager has reported support for that, and until then a downgrade is possible. A program below the cluster's level
/// stops and asks to be upgraded.
///
/// A cluster operates only from `minimum` on. Lower levels exist for replay: `State.apply` keeps their rules, which
/// `Released/FeatureLevel+Replay.swift` names. Plans, views and other modules assume that all those features are in force.
///
/// A new kind of intent, a new field of an intent or of the state, and a changed rule of `State.apply` each need the
/// level that is not released yet. Messages between managers outside the log may gain fields without one, because
/// programs skip unknown fields there.
public struct FeatureLevel: RawRepresentable, Hashable, Comparable, Sendable {
  public let rawValue: UInt64

  public init(rawValue: UInt64) { self.rawValue = rawValue }

  /// The level at which every log begins.
  public static let first = FeatureLevel(rawValue: 1)
  /// The lowest level at which this program operates a cluster: that of the previous release. Lower levels are only
  /// replayed.
  public static let minimum = FeatureLevel(rawValue: 12)
  /// The highest level that this program understands.
  public static let current = FeatureLevel(rawValue: 13)

  public static func < (left: FeatureLevel, right: FeatureLevel) -> Bool { left.rawValue < right.rawValue }
}

// The features above `minimum`. A cluster lacks them during a rolling upgrade. Code names the feature that it depends on,
// never a number or another feature of the same level.
extension FeatureLevel {
  /// A raise runs only the migrations of the levels that it crosses: `Raise`.
  static let migratesOnce = FeatureLevel(rawValue: 13)
  /// An outcome may hold a refusal's code, which earlier programs cannot read in a snapshot: `RefusalReason`.
  static let codesRefusals = FeatureLevel(rawValue: 13)
  /// The state has `ServiceState.createdAt` and `SlotData`, and a plain deployer may set `ServiceLabel.disposableVolumes`.
  public static let keepsAnonymousVolumes = FeatureLevel(rawValue: 13)
  /// A plain deployer may set `ServiceLabel.allowPurge`.
  static let refusesPublicPurges = FeatureLevel(rawValue: 13)
  /// A `ForwardedPurge` can have a header with keys.
  public static let forwardsPurgeKeys = FeatureLevel(rawValue: 13)
  /// A worker does not move to a loopback, link-local or multicast address.
  static let refusesUnroutableWorkers = FeatureLevel(rawValue: 13)
  /// Replicas that need the same files in a named volume are pinned to it, or refused: `ReplicaPlacement`.
  static let pinsReplicas = FeatureLevel(rawValue: 13)
  /// The nodes look for a new volume's data before it gets a task: `VolumeSearch`.
  static let searchesVolumes = FeatureLevel(rawValue: 13)
  /// An operator can delete an unused volume's record.
  static let forgetsVolumes = FeatureLevel(rawValue: 13)
  /// An edit of a service is checked only against the services of its stack that it could conflict with.
  static let checksEditsAlone = FeatureLevel(rawValue: 13)
  /// The records of removed stacks are bounded: `StackRecord.maximumRemoved`.
  static let forgetsRemovedStacks = FeatureLevel(rawValue: 13)
  /// A service can have `RestartPolicy.isUnstated`.
  public static let knowsUnstatedRestarts = FeatureLevel(rawValue: 13)
  /// A service can have a `ReplicaOrigin`, so a stack file without `replicas` keeps a manual scale.
  public static let keepsManualScales = FeatureLevel(rawValue: 13)
  /// The uploads ahead of a deploy have a limit of their own, and can be withdrawn: `StoredSecret.Version.claims`.
  static let withdrawsUploads = FeatureLevel(rawValue: 13)
  /// A restore reads the repository's copy of the primary's unfinished WAL segment.
  static let restoresOpenSegments = FeatureLevel(rawValue: 13)
  /// Every leader reads `TaskReport.awaitsOwnCheck`, so a node may report a task as ready after an early check.
  public static let checksEarly = FeatureLevel(rawValue: 13)
  /// One entry can store the first keys of many certificates: `Intent.prepareCertificates`.
  static let preparesCertificatesTogether = FeatureLevel(rawValue: 13)
  /// A database can have a `ClientScope`.
  public static let scopesDatabaseClients = FeatureLevel(rawValue: 13)
  /// The rollback of a major upgrade replaces the stack's tasks and flushes its caches, as a restore does.
  static let restartsAfterRollback = FeatureLevel(rawValue: 13)
  /// A finished update flushes its stack's caches, and a plain deployer may set `ServiceLabel.flushAfterUpdate`.
  static let flushesAfterUpdates = FeatureLevel(rawValue: 13)
  /// The queue has each purge's `PurgeQueue.Sender`, so a cache's task can be replaced in place of a flush.
  public static let replacesCaches = FeatureLevel(rawValue: 13)
  /// Cron and event jobs return with a service whose update has failed, if they share its change.
  static let rollsJobsBack = FeatureLevel(rawValue: 13)
  /// A deploy of the version in force ends the report of a rollback to it.
  static let acceptsRollbacks = FeatureLevel(rawValue: 13)
  /// A volume's files can be in a database: `SharedVolume`.
  public static let sharesVolumes = FeatureLevel(rawValue: 13)
  /// One entry can take a step for many services: `Intent.completeRollouts` and `Intent.advanceJobs`.
  public static let joinsSteps = FeatureLevel(rawValue: 13)
}

extension Intent {
  /// The level that a program must have to apply the intent; `first` for every intent that `minimum` knows.
  ///
  /// An intent, or a field of one, that is newer than `minimum` gets a case here with the level of its feature. Except
  /// for a raise, such an intent must stay out of the log until the cluster has that level.
  public var understoodFrom: FeatureLevel {
    switch self {
    case .raise(let level): level
    case .deploy(let stack) where stack.isImported != nil: .pinsReplicas
    case .volume(.endSearches): .searchesVolumes
    case .volume(.forget): .forgetsVolumes
    case .deploy(let stack) where stack.sharedVolumes != nil: .sharesVolumes
    case .deploy(let stack) where stack.services.contains(where: { $0.restart.isUnstated != nil }):
      .knowsUnstatedRestarts
    case .deploy(let stack) where stack.services.contains(where: { $0.replicaOrigin != nil }):
      .keepsManualScales
    case .edit(let edit) where edit.hasReplicaOrigin: .keepsManualScales
    case .deploy(let stack) where stack.databases.contains(where: { $0.clientScope != nil }):
      .scopesDatabaseClients
    case .prepareCertificates: .preparesCertificatesTogether
    case .secret(.withdraw): .withdrawsUploads
    case .volume(.shared): .sharesVolumes
    case .backup(_, .begin(let request)) where request.source?.includesFiles ?? false: .sharesVolumes
    case .slotData: .keepsAnonymousVolumes
    case .flushCache: .flushesAfterUpdates
    case .completeRollouts, .advanceJobs: .joinsSteps
    default: .first
    }
  }
}

extension State {
  /// Whether the cluster has reached `FeatureLevel.minimum`. Until then a node decides nothing and takes no action.
  public var isOperable: Bool { featureLevel >= .minimum }

  mutating func raise(to level: FeatureLevel) -> Outcome {
    guard level > featureLevel else { return .unchanged }
    featureLevel = level
    return .accepted
  }
}
