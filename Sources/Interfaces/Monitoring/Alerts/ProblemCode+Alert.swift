import APIDocuments
import Cluster

extension ProblemCode {
  /// The alert that a problem opens by itself once it has lasted for a time. Nil if it opens none, or if a rule of
  /// `AlertRules` covers it.
  var alert: (kind: String, holdMilliseconds: Int64)? {
    switch self {
    case .dockerNetworkMissing, .hostKeepsChanging, .hostUnfit, .nodeAddressMissing: ("host_changed", 5_000)
    case .ingressAddressInUse: ("address_in_use", 5_000)
    case .packetsDropped: ("packets_dropped", 0)
    // A backup that was missed is made up at once.
    case .backupOverdue: ("backup_overdue", 60_000)
    case .backupWarning: ("backup_warning", 0)
    case .volumeMismatch: ("volume_mismatch", 5_000)
    case .volumesSplit: ("volumes_split", 30_000)
    case .certificateRefused, .certificateUnfit: ("certificate_failing", 10_000)
    case .restoreOverdue: ("restore_overdue", 5_000)
    case .restoreAwaited: ("restore_awaited", 3_600_000)
    case .nodeCertificateInvalid, .nodeRejected: ("node_rejected", 10_000)
    case .databaseReplicationStalled: ("replication_stalled", 45_000)
    case .restartDue, .databaseRestartPending: ("restart_due", 86_400_000)
    default: nil
    }
  }
}

extension ClusterStatus {
  /// One finding for each kind, node and subject.
  var problemFindings: [Finding] {
    var keys: Set<String> = []
    return (problemDetails ?? []).compactMap { problem in
      guard let (kind, hold) = problem.code.alert else { return nil }
      let key = "\(kind):\(problem.node ?? ""):\(problem.subject ?? "")"
      return keys.insert(key).inserted ? Finding(key, kind, problem.message, holdMilliseconds: hold) : nil
    }
  }
}
