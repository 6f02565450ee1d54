extension Incident {
  /// The harm that an incident may do, according to `HarmRule`.
  enum Severity: Equatable {
    /// The incident excuses nothing, however long it lasts.
    case harmless
    /// The incident excuses nothing if it ends a second before the tolerance.
    case passing
    /// The incident may last for any time, and puts the rule in force like a passing fault.
    case slowness
    /// The incident ends processes or changes data by itself.
    case destructive([HarmRule.Subject])
  }

  /// Requests are judged by their intents.
  var severity: Severity {
    switch self {
    case .docker(_, .slowStart), .docker(_, .prune), .docker(_, .answersTwice), .image, .varnish, .clients,
      .file,
      .repository, .clockDrift, .wallClock, .firewall(_, .reload), .postgres(_, .override),
      .postgres(_, .raiseLimit), .postgres(_, .corruptPage):
      return .harmless
    case .spike, .diskLatency: return .slowness
    case .container, .mount(_, .crash), .mount(_, .hang): return .destructive([.services, .capacity])
    // The ingress follows the primary. A jump of the clock looks like a silence of all other nodes.
    case .postgres(_, .crash), .postgres(_, .fill), .postgres(_, .damage), .clockJump:
      return .destructive([.databases, .services])
    case .shutDown, .reboot, .powerOff, .revert, .wipe, .recover, .disk(_, .corrupt), .haproxy(_, .down):
      return .destructive(HarmRule.Subject.allCases)
    default: return isFault ? .passing : .harmless
    }
  }
}
