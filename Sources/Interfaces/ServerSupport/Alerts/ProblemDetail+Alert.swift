package import APIDocuments
import Cluster

extension ProblemDetail {
  /// The kind and the key of its alert. The kind is the code, unless a release has named it otherwise.
  package var alertName: (kind: String, key: String) {
    let subject = subject ?? ""
    let node = node ?? ""
    func named(_ kind: String) -> (String, String) { (kind, "\(kind):\(node):\(subject)") }
    return switch code {
    case .noQuorum: (AlertLedger.quorumKind, "quorum:\(node)")
    case .nodeLost: ("node_lost", "node:\(subject)")
    case .zoneLost: ("node_lost", "zone:\(subject)")
    case .nodeCertificateInvalid: named("node_rejected")
    case .dockerNetworkMissing, .hostKeepsChanging, .hostUnfit, .nodeAddressMissing: named("host_changed")
    case .dataPathBroken, .dataPathUnknown: ("data_path_broken", "path:\(node)")
    case .diskFilling: ("disk_filling", "disk:\(node):\(subject)")
    case .ingressAddressInUse: named("address_in_use")
    case .rolloutPaused, .rolloutRolledBack: ("rollback", "rollout:\(subject)")
    case .crashLoop: (code.rawValue, "tasks:\(subject)")
    case .siteDown: ("site_down", "site:\(subject)")
    case .jobFailed, .jobOverrunning, .jobKeepsFailing: ("job_failed", "job:\(subject)")
    case .databaseNotWritable, .databaseWritesBlocked: ("database_down", "writes:\(subject)")
    case .databaseNotReplicated: ("redundancy_lost", "database:\(subject)")
    case .databaseReplicationStalled: named("replication_stalled")
    case .databaseRestartPending: named("restart_due")
    case .backupFailed, .backupGap, .backupBadPages, .backupDrillFailed, .backupArchiveFailed,
      .backupRepositoryNotShared:
      ("backup_failed", "backup:\(subject)")
    case .nodeCertificateExpiring, .siteCertificateExpiring:
      ("certificate_expiring", "certificate:\(subject)")
    case .certificateRefused, .certificateUnfit: named("certificate_failing")
    case .certificateNotIssued, .certificateOrderFailed, .certificateExpiring, .certificateNotInUse:
      ("certificate_failing", "order:\(subject)")
    // The subject is a container, which every attempt replaces.
    case .containerFailed, .imagePullFailed: (code.rawValue, "\(code.rawValue):\(node):")
    // Several nodes can report the same subject.
    case .receiverFailing, .receiverMissing: (code.rawValue, "\(code.rawValue)::\(subject)")
    default: named(code.rawValue)
    }
  }

  /// The topic: see `Finding.topic`.
  var topic: String? {
    let subject = subject ?? ""
    return switch code {
    // A kill is often followed by a restart.
    case .outOfMemory where node != nil, .serverRestarted: "servers:\(node ?? "")"
    case .serviceDegraded, .serviceDown, .serviceErrors, .hostDown, .siteDown, .portClosed, .crashLoop,
      .outOfMemory, .taskRestartLimit, .rolloutPaused, .rolloutRolledBack:
      "service:" + subject.split(separator: "/").prefix(2).joined(separator: "/")
    case .databaseNotWritable, .databaseWritesBlocked, .databaseNotReplicated, .databaseHung,
      .databaseDiskFull,
      .databaseFenced, .databaseStepFailed, .databasePrimaryLost:
      "database:\(subject)"
    case .nodeLost, .managerUnreachable, .managerReverted, .managerQuarantined, .nodeRejected,
      .nodeCertificateInvalid, .logStoreDamaged, .logStoreRefused:
      "node:\(subject)"
    // One mistake, such as a wrong port or image, fails on every node.
    case .balancerFailed, .containerFailed, .imagePullFailed, .imageMissing, .networkFailed, .purgeFailed:
      code.rawValue
    default: nil
    }
  }
}
