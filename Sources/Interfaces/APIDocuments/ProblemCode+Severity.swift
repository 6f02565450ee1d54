public import Cluster

/// How much a problem matters.
public enum ProblemSeverity: OpenEnum {
  /// Visitors get errors, a database takes no writes, or the managers have no quorum.
  case critical
  /// A part has failed, or a safeguard is missing.
  case warning
  /// The status shows the problem, but no command fails or waits because of it.
  case advice
  case unrecognized(String)

  public static let names: KeyValuePairs<Self, String> = [
    .critical: "critical", .warning: "warning", .advice: "advice",
  ]
}

extension ProblemCode {
  public var severity: ProblemSeverity { rating.severity }
  public var isAdvisory: Bool { severity == .advice }
  /// How long the problem must last before it opens an alert; nil if it never does.
  package var alertDelaySeconds: Int64? { rating.delaySeconds }

  /// A delay outlasts the ordinary work that shows the same problem, such as a restart. A critical problem's delay is
  /// short enough for an alert within a minute. `Tests/Manual/run` copies this table into the manual.
  private var rating: (severity: ProblemSeverity, delaySeconds: Int64?) {
    switch self {
    // Managers
    case .noQuorum: (.critical, 2)
    case .logStoreDamaged, .logStoreRefused: (.warning, 2)
    case .noLeader, .statusStale, .managerUnreachable: (.warning, 60)
    case .linkCut, .managerQuarantined: (.warning, 30)
    case .managerReverted: (.warning, 300)
    case .managerChangeWaiting: (.warning, 3_600)
    case .featureLevelHeld: (.warning, 86_400)

    // Nodes
    case .packetsDropped: (.warning, 0)
    case .zoneLost, .nodeLost: (.warning, 2)
    case .nodeAddressMissing, .hostKeepsChanging, .hostUnfit, .dockerNetworkMissing: (.warning, 5)
    case .nodeCertificateInvalid, .nodeRejected: (.warning, 10)
    case .balancerFailed: (.critical, 30)
    case .outsideUnreachable, .dockerUnavailable: (.warning, 60)
    case .nodeFailing: (.warning, 300)
    case .other, .unrecognized: (.warning, 600)
    case .nodeDrained, .restartDue: (.warning, 86_400)
    case .fallbackUsed: (.warning, nil)
    case .packetLoss, .nodeStarved, .diskSlow: (.advice, 3_600)
    case .limitReached, .serverRestarted: (.advice, 0)
    case .clockWrong: (.advice, 60)
    case .receiverFailing: (.warning, 60)
    case .receiverMissing: (.advice, 3_600)
    case .diskFilling, .nodeCertificateExpiring, .operatorKeyExpiring, .authorityExpiring: (.advice, 0)

    // Services
    case .serviceDown, .serviceErrors, .siteSplit: (.critical, 30)
    case .hostDown, .visitorsImpaired: (.critical, 40)
    case .rolloutPaused, .rolloutRolledBack, .serviceBeganEmpty: (.warning, 0)
    case .servicePinned, .taskRestartLimit, .restartUnstated: (.warning, 60)
    case .portClosed, .taskUnplaceable, .containerFailed, .imagePullFailed: (.warning, 300)
    case .protectionIneffective: (.warning, 60)
    case .serviceDegraded: (.warning, 600)
    case .imageMissing: (.advice, 3_600)
    case .crashLoop, .outOfMemory, .siteCertificateExpiring: (.advice, 0)
    case .siteDown: (.advice, 1)

    // Jobs
    case .jobFailed, .jobOverrunning, .jobKeepsFailing: (.warning, 0)
    case .jobWaiting, .jobClockAhead: (.warning, 600)

    // Databases
    case .databaseNotWritable, .databaseWritesBlocked: (.critical, 40)
    case .databaseCollationMismatch, .databaseWraparound, .databaseForeignSlot: (.warning, 0)
    case .databasePreparedTransaction, .databaseMachineDiffers, .databaseUnsafe, .databaseDamaged:
      (.warning, 0)
    case .databaseReplicationStalled: (.warning, 45)
    case .databasePrimaryLost, .databaseCopyBehind, .databaseHistoriesConflict: (.warning, 60)
    case .databaseHung, .databaseDiskFull, .databaseFenced: (.warning, 60)
    case .databaseReplayLag, .databaseSettingsDiffer, .databaseOverloaded: (.warning, 60)
    case .databaseManagerAway, .databaseMovePending, .postgresUnavailable: (.warning, 300)
    case .databaseCopyFailed, .databaseStepFailed: (.warning, 300)
    case .databaseNotReplicated, .databaseHeldBack, .databaseUnplaceable: (.warning, 600)
    case .databaseDirectoryInUse, .databaseParametersRejected: (.warning, 600)
    // A switchover can leave a warning that ends after an hour.
    case .databaseWarning, .databasePaused: (.warning, 7_200)
    case .databaseCrashed: (.advice, 10)
    case .databaseRestartPending: (.warning, 86_400)

    // Backups and volumes
    case .backupFailed, .backupGap, .backupBadPages, .backupDrillFailed, .backupWarning: (.warning, 0)
    case .restoreOverdue, .volumeMismatch: (.warning, 5)
    case .volumesSplit, .volumeUnlocated, .replicasShareVolume: (.warning, 30)
    case .backupArchiveFailed, .backupRepositoryNotShared, .backupOverdue: (.warning, 60)
    case .volumeFailed: (.warning, 600)
    case .mountFailed: (.warning, 60)
    case .sharingFailed: (.warning, 300)
    // The node has repaired it, and a mount that keeps failing has its own code.
    case .mountRestarted: (.advice, nil)
    case .recoveryUnconfirmed: (.warning, nil)
    case .restoreAwaited: (.warning, 3_600)
    case .backupMissing: (.warning, 86_400)

    // Certificates
    case .certificateExpiring: (.warning, 0)
    case .certificateUnfit, .certificateRefused: (.warning, 10)
    case .certificateNotIssued, .certificateOrderFailed, .certificateNotInUse: (.warning, 600)

    // Caches
    case .cacheUnreachable, .varnishUnavailable: (.warning, 45)
    case .cacheBehind, .cacheStale, .purgeFailed, .purgeIneffective, .cacheNameConflict: (.warning, 300)
    case .purgeHeaderUnlisted: (.advice, 0)

    // Ingress
    case .ingressUnheld: (.critical, 30)
    case .ingressAddressInUse: (.warning, 5)
    case .ingressFailed: (.warning, 45)
    case .ingressMoveDelayed, .ingressUnguarded: (.warning, 600)

    // Cluster network
    case .dataPathBroken, .dataPathUnknown: (.warning, 0)
    case .networkFailed, .networkKeyConflict: (.warning, 60)
    case .networkNotActive, .networkNotEncrypted: (.warning, 3_600)
    case .networkNotJoined: (.warning, 86_400)
    }
  }
}
