// These switches have no `default`, so that a new kind does not compile without its answers.

extension ClusterOperation.Kind {
  /// Whether a drain of one of its nodes waits for its end. `DrainStatus` follows the tasks, primaries and ingresses of
  /// the other kinds, or they go on without the node.
  public var occupiesNodes: Bool {
    switch self {
    case .databaseRestart, .databaseReinit, .databaseUpgrade, .upgradeRollback, .databaseBackup,
      .databaseDrill, .databaseRestore, .databaseCopy, .volumeBackup, .volumeDrill, .volumeRestore,
      .jointRestore, .volumeMove, .volumeSharing, .recovery, .evacuation, .restoreBatch, .moveBatch:
      true
    case .rollout, .jobRun, .switchover, .failover, .parameterCheck, .vacuum, .stackHold, .ingressMove,
      .certificateOrder, .managerChange, .drain:
      false
    }
  }

  /// A backup or a drill, which changes no data and comes again by itself.
  public var isRoutine: Bool {
    [.databaseBackup, .databaseDrill, .volumeBackup, .volumeDrill].contains(self)
  }
}

extension ClusterOperation.ID {
  /// A summary for messages, such as `the move of shop/zeo`.
  public var summary: String {
    switch kind {
    case .rollout: "the rollout of \(subject)"
    case .jobRun: "run \(number) of job \(subject)"
    case .switchover: "the switchover of database \(subject)"
    case .failover: "the failover of database \(subject)"
    case .databaseRestart: "the restart of database \(subject)"
    case .databaseReinit: "the reinitialization of database \(subject)"
    case .databaseUpgrade: "the upgrade of database \(subject)"
    case .upgradeRollback: "the rollback of the upgrade of database \(subject)"
    case .parameterCheck: "the check of the parameters of database \(subject)"
    case .vacuum: "the vacuum of database \(subject)"
    case .databaseBackup: "the backup of database \(subject)"
    case .databaseDrill: "the drill of database \(subject)"
    case .databaseRestore: "the restore of database \(subject)"
    case .databaseCopy: "the copy into database \(subject)"
    case .volumeBackup: "the backup of volume \(subject)"
    case .volumeDrill: "the drill of volume \(subject)"
    case .volumeRestore: "the restore of volume \(subject)"
    case .jointRestore: "the restore of volume \(subject) with its database"
    case .volumeMove: "the move of \(subject)"
    case .volumeSharing: "the copy of volume \(subject) into its database"
    case .recovery: "the recovery of \(subject)"
    case .evacuation: "the move of the data off \(subject)"
    case .restoreBatch: "the restore of the volumes \(subject)"
    case .moveBatch: "the move of all volumes of \(subject)"
    case .stackHold: "the hold of stack \(subject)"
    case .ingressMove: "the move of the ingress of \(subject)"
    case .certificateOrder: "the order of certificate \(subject)"
    case .managerChange: "the change of manager \(subject)"
    case .drain: "the drain of \(subject)"
    }
  }

  /// The intent that ends the operation early, whose rule also says who may do that; nil if there is none.
  public var cancellation: Intent? {
    switch kind {
    case .jobRun: service.map { .job($0, .stop) }
    case .databaseReinit: .databaseChange(subject, .cancelReinit)
    case .databaseUpgrade: .databaseChange(subject, .maintenance(.cancelUpgrade))
    case .databaseBackup, .databaseDrill, .databaseRestore, .databaseCopy: .backup(subject, .cancel)
    case .volumeBackup, .volumeDrill, .volumeRestore, .jointRestore: .volume(.backup(subject, .cancel))
    case .volumeMove: service.map { .volume(.cancelMove($0)) }
    case .recovery, .evacuation, .restoreBatch, .moveBatch: .volume(.cancelBatch(number))
    case .drain: .activate(node: subject)
    // The end of a hold may start a stack without its data, so it has a command of its own.
    case .stackHold: nil
    case .rollout, .switchover, .failover, .databaseRestart, .upgradeRollback, .parameterCheck, .vacuum,
      .volumeSharing, .ingressMove, .certificateOrder, .managerChange:
      nil
    }
  }

  /// The subject as a service's name.
  var service: ServiceName? { ServiceName(subject) }
}
