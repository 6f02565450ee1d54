/// A remark of `plan`, `deploy` or the Swarm API on a change that goes ahead.
///
/// A warning is only for what does no harm, because nobody reads it in CI. A setting that gives a wrong result, loses data
/// or exposes something is made to work, or is refused with the edit that solves it.
public struct DeployWarning: Hashable, Sendable {
  /// The one list of all warnings. A case's first comment line says what is reported, and the rest why that is harmless.
  /// `Tests/Manual/run --rewrite` copies both into the manual.
  public enum Kind: Hashable, Sendable {
    /// A key, label or option has no effect.
    /// It protects nothing, and no data depends on it.
    case withoutEffect
    /// A value is read in a way that may surprise.
    /// `docker stack` gives the same result, so a stack file keeps the meaning that it has in Swarm.
    case asInSwarm
    /// The file asks for something unusual.
    /// It gets exactly that, and the file itself shows it.
    case asWritten
    /// A variable is not set.
    /// Docker does the same with an optional variable. `${NAME:?}` makes a variable required.
    case unsetVariable
    /// A service of the file is not deployed.
    /// Tercet does that service's work itself.
    case replacedService
    /// An `x-` key has one of Tercet's names, and none of its settings.
    /// The key belongs to another tool, or only holds YAML anchors.
    case foreignExtension
    /// A port or a name is reachable from fewer places than the file suggests.
    /// Nothing is exposed, and a client elsewhere gets an error instead of a wrong answer.
    case narrowerReach
    /// A service starts without waiting for another.
    /// No job is skipped, and a service that exits too early is restarted.
    case startOrder
    /// A restart or failure policy does not fit a job or a rollback.
    /// The nearest policy that fits applies, and starts nothing more often than the file asks.
    case adjustedPolicy
    /// A task may find no node, or lack something on its node.
    /// The task does not start there, and `tercet status` says why.
    case taskMayWait
    /// A login or a name lookup will fail.
    /// The client gets an error, and nothing is written or exposed.
    case failsVisibly
    /// A node lacks a program or an image, or does not answer.
    /// No other program or image takes its place, and `tercet status` reports the work that has to wait.
    case nodeNotReady
    /// A change interrupts requests for a moment.
    /// The file asks for the change, the interruption ends by itself, and no data is lost.
    case interruption
    /// A part of the site depends on one node, or on a network that Tercet cannot see.
    /// At worst, requests fail. No data is lost or exposed, and the same holds under Swarm.
    case limitedFailover
    /// Browsers may not trust a certificate.
    /// A visitor is told so, traffic stays encrypted, and an invalid certificate never replaces a working one.
    case untrustedCertificate
    /// An image's name could mean several builds, and the warning says which one runs.
    /// The choice follows the documented rules. An image from a registry is never kept because that registry is down.
    case imageChoice
    /// A protection or a backup has ended, or a backup has moved.
    /// The operator has asked for that, and the existing backups stay.
    case requestedRemoval
    /// A setting stays although a Docker client has left it out, or has to be set again.
    /// The client cannot express that setting, and `tercet deploy` sets it.
    case clientLimit
    /// `plan` has found something for which `deploy` would refuse the change.
    /// `plan` changes nothing.
    case refusalAhead
    /// A fault was observed after the change was complete.
    /// The warning hides nothing: `tercet status` reports the fault for as long as it lasts.
    case observedFault
  }

  public let kind: Kind
  public let text: String

  public init(_ kind: Kind, _ text: String) {
    self.kind = kind
    self.text = text
  }
}
