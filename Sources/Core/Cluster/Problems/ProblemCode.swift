/// The stable identifier of a kind of problem. A released name is never changed or given another meaning.
///
/// To add one, add its case and name here, its next step in `ProblemCode+Advice.swift`, its row in
/// `deploy/docs/troubleshooting.md`, and its name in `json-keys.txt`. The compiler or a test asks for each.
public enum ProblemCode: OpenEnum {
  // Managers
  case noQuorum
  case noLeader
  case statusStale
  case managerUnreachable
  case managerQuarantined
  case managerReverted
  case managerChangeWaiting
  case featureLevelHeld

  // Nodes
  case zoneLost
  case nodeLost
  case nodeDrained
  case outsideUnreachable
  case dockerUnavailable
  case nodeFailing
  case balancerFailed
  case fallbackUsed
  case other

  // Services and jobs
  case serviceDegraded
  case servicePinned
  case taskUnplaceable
  case taskRestartLimit
  case containerFailed
  case imagePullFailed
  case rolloutPaused
  case rolloutRolledBack
  case jobFailed
  case jobWaiting
  case jobClockAhead
  case jobOverrunning
  case jobKeepsFailing

  // Databases
  case databaseNotWritable
  case databaseNotReplicated
  case databasePrimaryLost
  case databaseCopyBehind
  case databaseHistoriesConflict
  case databaseWritesBlocked
  case databaseUnplaceable
  case databaseDirectoryInUse
  case databaseHeldBack
  case databaseManagerAway
  case databaseMovePending
  case databaseCopyFailed
  case databaseStepFailed
  case postgresUnavailable
  case databaseHung
  case databaseDiskFull
  case databaseOverloaded
  case databaseFenced
  case databaseDamaged
  case databaseUnsafe
  case databaseCollationMismatch
  case databaseWraparound
  case databaseReplayLag
  case databaseForeignSlot
  case databasePreparedTransaction
  case databaseSettingsDiffer
  case databaseWarning
  case databasePaused
  case databaseParametersRejected
  case databaseRestartPending

  // Backups
  case backupArchiveFailed
  case backupGap
  case backupBadPages
  case backupFailed
  case backupDrillFailed
  case backupRepositoryNotShared

  // Certificates
  case certificateNotIssued
  case certificateOrderFailed
  case certificateExpiring
  case certificateNotInUse

  // Caches
  case cacheUnreachable
  case varnishUnavailable
  case cacheBehind
  case cacheStale
  case purgeFailed
  case cacheNameConflict

  // Ingress
  case ingressUnheld
  case ingressFailed
  case ingressUnguarded

  // Cluster network
  case networkFailed
  case networkNotActive
  case networkNotJoined
  case networkNotEncrypted
  case networkKeyConflict
  case dataPathBroken
  case dataPathUnknown

  case unrecognized(String)

  public static let names: KeyValuePairs<Self, String> = [
    .noQuorum: "no_quorum",
    .noLeader: "no_leader",
    .statusStale: "status_stale",
    .managerUnreachable: "manager_unreachable",
    .managerQuarantined: "manager_quarantined",
    .managerReverted: "manager_reverted",
    .managerChangeWaiting: "manager_change_waiting",
    .featureLevelHeld: "feature_level_held",
    .zoneLost: "zone_lost",
    .nodeLost: "node_lost",
    .nodeDrained: "node_drained",
    .outsideUnreachable: "outside_unreachable",
    .dockerUnavailable: "docker_unavailable",
    .nodeFailing: "node_failing",
    .balancerFailed: "balancer_failed",
    .fallbackUsed: "fallback_used",
    .other: "other",
    .serviceDegraded: "service_degraded",
    .servicePinned: "service_pinned",
    .taskUnplaceable: "task_unplaceable",
    .taskRestartLimit: "task_restart_limit",
    .containerFailed: "container_failed",
    .imagePullFailed: "image_pull_failed",
    .rolloutPaused: "rollout_paused",
    .rolloutRolledBack: "rollout_rolled_back",
    .jobFailed: "job_failed",
    .jobWaiting: "job_waiting",
    .jobClockAhead: "job_clock_ahead",
    .jobOverrunning: "job_overrunning",
    .jobKeepsFailing: "job_keeps_failing",
    .databaseNotWritable: "database_not_writable",
    .databaseNotReplicated: "database_not_replicated",
    .databasePrimaryLost: "database_primary_lost",
    .databaseCopyBehind: "database_copy_behind",
    .databaseHistoriesConflict: "database_histories_conflict",
    .databaseWritesBlocked: "database_writes_blocked",
    .databaseUnplaceable: "database_unplaceable",
    .databaseDirectoryInUse: "database_directory_in_use",
    .databaseHeldBack: "database_held_back",
    .databaseManagerAway: "database_manager_away",
    .databaseMovePending: "database_move_pending",
    .databaseCopyFailed: "database_copy_failed",
    .databaseStepFailed: "database_step_failed",
    .postgresUnavailable: "postgres_unavailable",
    .databaseHung: "database_hung",
    .databaseDiskFull: "database_disk_full",
    .databaseOverloaded: "database_overloaded",
    .databaseFenced: "database_fenced",
    .databaseDamaged: "database_damaged",
    .databaseUnsafe: "database_unsafe",
    .databaseCollationMismatch: "database_collation_mismatch",
    .databaseWraparound: "database_wraparound",
    .databaseReplayLag: "database_replay_lag",
    .databaseForeignSlot: "database_foreign_slot",
    .databasePreparedTransaction: "database_prepared_transaction",
    .databaseSettingsDiffer: "database_settings_differ",
    .databaseWarning: "database_warning",
    .databasePaused: "database_paused",
    .databaseParametersRejected: "database_parameters_rejected",
    .databaseRestartPending: "database_restart_pending",
    .backupArchiveFailed: "backup_archive_failed",
    .backupGap: "backup_gap",
    .backupBadPages: "backup_bad_pages",
    .backupFailed: "backup_failed",
    .backupDrillFailed: "backup_drill_failed",
    .backupRepositoryNotShared: "backup_repository_not_shared",
    .certificateNotIssued: "certificate_not_issued",
    .certificateOrderFailed: "certificate_order_failed",
    .certificateExpiring: "certificate_expiring",
    .certificateNotInUse: "certificate_not_in_use",
    .cacheUnreachable: "cache_unreachable",
    .varnishUnavailable: "varnish_unavailable",
    .cacheBehind: "cache_behind",
    .cacheStale: "cache_stale",
    .purgeFailed: "purge_failed",
    .cacheNameConflict: "cache_name_conflict",
    .ingressUnheld: "ingress_unheld",
    .ingressFailed: "ingress_failed",
    .ingressUnguarded: "ingress_unguarded",
    .networkFailed: "network_failed",
    .networkNotActive: "network_not_active",
    .networkNotJoined: "network_not_joined",
    .networkNotEncrypted: "network_not_encrypted",
    .networkKeyConflict: "network_key_conflict",
    .dataPathBroken: "data_path_broken",
    .dataPathUnknown: "data_path_unknown",
  ]
}
