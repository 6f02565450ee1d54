public import WireFormat

/// How far a recovery from a repository has come. A rehearsal takes the same steps as a real recovery, and has the live
/// cluster's keys. So every such recovery counts as a rehearsal until an admin confirms it.
public enum RecoveryStage: UInt64, Hashable, Sendable, WireRepresentable {
  case rehearsal = 0
  case confirmed = 1

  package static let notice =
    "the recovery is a rehearsal so far: this cluster writes to no repository, notifies nobody, runs no scheduled jobs, "
    + "orders no certificates and takes no ingress, and its containers cannot connect to hosts outside the cluster. "
    + "If the old cluster is gone, run `tercet cluster confirm`"
}

extension PlanningState {
  /// Whether the cluster must leave alone everything that it shares with the cluster that it was recovered from.
  public var isRehearsal: Bool { settings.recoveryStage == .rehearsal }
}
