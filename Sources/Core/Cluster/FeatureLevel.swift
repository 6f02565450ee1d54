/// The log and state features that a program understands, as one number that rises with releases.
///
/// While managers of two versions run together, the newer ones must not write entries that the older ones
/// cannot read, nor apply an entry by a rule that those do not know. So the log records a level for the
/// cluster, which the leader raises once every manager has reported support for it (like etcd's cluster
/// version and Kafka's `metadata.version`). Until then an intent above the level is refused, and a downgrade
/// is possible. A program below the cluster's level stops and asks to be upgraded.
///
/// A new kind of intent, a new field of an intent or of the state, and a changed rule of `State.apply` each
/// need a new level. Messages between managers outside the log may gain fields without one: from the second
/// level on, programs skip unknown fields there. `FeatureLevel+Features.swift` has the level of each feature.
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

extension Intent {
  /// The lowest cluster level at which it may be appended to the log.
  public var requiredLevel: FeatureLevel { rule.level() }

  /// The level that a program must have to apply it.
  public var understoodFrom: FeatureLevel {
    switch self {
    case .raise(let level): level
    case .settings: .storesSettings
    default: requiredLevel
    }
  }
}

extension Stack {
  /// The highest level among the features that it uses.
  var requiredLevel: FeatureLevel {
    let jobs = services.compactMap(\.job)
    let features: [(level: FeatureLevel, isUsed: Bool)] = [
      (.clusterNetwork, !providedServices.isEmpty || services.contains { $0.endpoint != nil }),
      (.isolatesNetworks, hasInternalNetworks),
      (.backsUpDatabases, databases.contains { $0.backup != nil }),
      (.pinsImages, images != nil || services.contains { $0.template.imagePin != nil }),
      (.maintainsDatabases, databases.contains { $0.profile != nil || $0.vacuumSchedule != nil }),
      (.setsUpDatabases, databases.contains(where: \.hasSetup)),
      (.rotatesPasswords, databases.contains(where: \.hasSecondLogin)),
      (.storesSecrets, hasSecrets),
      (.rendersSecrets, secrets?.contains(where: \.isTemplate) == true),
      (.fullStackFormat, needsFullFormat),
      (.runsJobs, hasJobs),
      (.holdsDependents, services.contains { $0.dependencies != nil }),
      (.awaitsJobs, hasAwaitedJobs),
      (.runsIngresses, ingress != nil),
      (.pacesIngresses, ingress?.hasMoveSettings == true),
      (.obtainsCertificates, certificates != nil),
      (.routesHosts, services.contains(where: \.hasRouteFields)),
      (.routesHosts, certificates?.contains { $0.isForRoute == true } == true),
      (.appliesRouteOptions, hasRouteOptions),
      (.managesVolumeData, volumes != nil),
      (.runsJobsOnEvents, jobs.contains { $0.runsAfterIngressMove != nil || $0.runsAfterOutageOf != nil }),
      (.limitsJobTime, jobs.contains { $0.timeLimit != nil }),
      (.runsUpdateCommands, hasUpdateCommands),
      (.bindsPorts, hasPortAddresses),
      (.forwardsPurgeHeaders, purger?.headers != nil),
      (.recordsBuilds, images?.builds != nil),
      (.recordsWrittenOrder, services.contains(where: \.hasWrittenOrder)),
    ]
    return features.filter(\.isUsed).map(\.level).max() ?? .first
  }
}

extension Service {
  var hasRouteFields: Bool { !routes.isEmpty || routeTLS != nil }

  /// No reader sets the flag in `rollback`, but a client of the API may send it.
  public var hasWrittenOrder: Bool { update.isStopFirstWritten || rollback.isStopFirstWritten }
}

extension JobChange {
  var requiredLevel: FeatureLevel {
    switch self {
    case .observe, .repeatElsewhere: .runsJobsOnEvents
    case .run, .stop, .advance, .coverNewNodes, .wait, .start, .endTask, .finish: .runsJobs
    }
  }
}

extension DatabaseChange {
  var requiredLevel: FeatureLevel {
    switch self {
    case .restart, .reinit, .pause, .resume, .remove, .completed: .databaseCommands
    case .validated: .validatesParameters
    case .maintenance(.adopted): .adoptsUpgrades
    case .maintenance: .maintainsDatabases
    case .cancelReinit: .cancelsReinits
    case .failed, .recovered: .recordsDatabaseFailures
    case .acknowledged, .conflict: .recordsCommitPositions
    }
  }
}

extension DatabaseStep {
  var requiredLevel: FeatureLevel {
    acknowledged != nil || uncompared != nil ? .recordsCommitPositions : reason?.requiredLevel ?? .first
  }
}

extension ManagerStep {
  var requiredLevel: FeatureLevel {
    switch self {
    case .disk, .completed: .first
    case .abandoned: .abandonsManagerChanges
    case .release: .releasesManagers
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
