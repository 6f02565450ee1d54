extension PlantedBug {
  /// The scenario file, without its ending, that was written against the bug, or finds it soonest; nil for one that the
  /// other attacks find at once.
  public var story: String? {
    switch self {
    case .acknowledgedOnReceipt: "received-and-not-flushed"
    case .switchoverLosesTail: "switchover-without-the-tail"
    case .promotedFromSyncing: "follower-hears-one-direction"
    case .snapshotForgetsRequests: "managers-come-and-go"
    case .databaseEpochIgnored: "cut-off-machine-removes-late"
    case .decidesOnOldState: "slow-links-start-nothing-twice"
    case .standbyCountedEarly: "standby-behind-a-slow-link"
    case .oldPrimaryGoesOn: "drain-at-each-step"
    case .drainStopsPrimary: "drained-without-another"
    case .givenUpHeard: "old-majority-comes-back-after-recovery"
    case .newDiskVotes: "wiped-machine-and-a-laggard"
    case .levelRaisedEarly: "rolling-upgrade"
    case .newIntentsEarly: "upgrade-taken-back"
    case .leftoversKeepAll: "leftovers-make-room"
    case .leftoversJudgedEarly: "paused-node-catches-up-step-by-step"
    case .tasksTakenForStranded, .takeoverCountsTwice: "takeover-counts-once"
    case .oldConfigurationTrusted: "database-change-taken-back"
    case .unprovenStandbyIgnored: "secondary-lost-half-synchronous"
    case .imageNotAwaited: "deploy-missing-image"
    case .standbyBelieved: "old-primary-with-a-tail"
    case .halfPromotedStarted: "promotion-cut-short"
    case .launchFailureBelieved: "engine-lies"
    case .positionBeforeAnswer: "purge-under-way-fails"
    case .parametersNotValidated: "database-invalid-parameter"
    case .hungPrimaryKept: "database-hung-primary"
    case .overloadedPrimaryReplaced: "database-overloaded-primary"
    case .noManagerGrace: "database-manager-restart"
    case .relaxCountedLate: "database-relax-from-silence"
    case .copiedAfterTimeout: "database-long-cut-no-copy"
    case .restoredBesidePrimary: "restore-loses-its-primary"
    case .restoredUnderTasks: "restore-in-place"
    case .leaseWithoutLeader: "database-cut-primary-fenced"
    default: nil
    }
  }
}
