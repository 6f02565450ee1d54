/// Something that one manager noticed, for its log and for monitoring. Events are not replicated.
public struct ClusterEvent: Hashable, Sendable, CustomStringConvertible {
  public enum Severity: String, Hashable, Sendable {
    case info
    /// Something failed and is retried.
    case warning
    /// An operator has to act.
    case error
  }

  public enum Kind: String, Hashable, CaseIterable, Sendable {
    /// A local action failed, and for another reason than the last time.
    case actionFailed
    /// A database server stops for a switchover or a restart, and its clients' requests are held.
    case requestsHeld
    /// It stops although requests may still run.
    case holdTimedOut
    /// A guard has closed a primary to its clients, or removed the addresses of an ingress.
    case fenced
    /// Another program has changed the node's kernel state, and it is restored.
    case hostRestored
    /// The term or the known leader changed. The resource is the leader, or the cluster if it has none.
    case leadershipChanged
    /// The cluster has accepted this manager's disk.
    case managerAdmitted
    /// A manager that joined while this one was offline has introduced itself.
    case managerIntroduced
    /// This manager takes no further part.
    case managerQuarantined
    /// A manager has returned from an older state of its disk. `managerAdmitted` follows when it votes again.
    case managerReverted
    /// A peer runs on another disk than the one that the cluster knows.
    case diskReplaced
    case unknownManagerIgnored
    /// A worker has lost touch with the leader, or has the cluster's state again.
    case workerContact
    case frameIgnored
    case proposalsIgnored
  }

  public var kind: Kind
  public var resource: ResourceID
  /// For operators; it holds no secret.
  public var reason: FailureText

  public init(_ kind: Kind, _ resource: ResourceID, reason: FailureText) {
    self.kind = kind
    self.resource = resource
    self.reason = reason
  }

  public var severity: Severity {
    switch kind {
    case .holdTimedOut, .actionFailed, .managerReverted, .hostRestored, .fenced: .warning
    case .managerQuarantined, .diskReplaced: .error
    case .leadershipChanged, .managerAdmitted, .managerIntroduced, .unknownManagerIgnored, .frameIgnored,
      .proposalsIgnored, .workerContact, .requestsHeld:
      .info
    }
  }

  /// The log line. The other kinds name their resource in the reason.
  public var description: String {
    kind == .actionFailed || kind == .diskReplaced ? "\(resource): \(reason.encoded)" : reason.encoded
  }
}
