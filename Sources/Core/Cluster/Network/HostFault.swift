/// Something that Tercet has set in a node's kernel, or needs from it, and that is not as it should be.
public struct HostFault: Hashable, Sendable {
  public enum Kind: Hashable, Sendable {
    /// Carrying out the network's plan again restores it.
    case network
    /// Carrying out the ingress' plan again restores it.
    case ingress
    /// Only Docker can restore its firewall rules.
    case dockerRules
    /// Docker's bridge does not exist, which is normal until the node's first task starts.
    case dockerBridge
    /// No interface has the node's address.
    case address
    /// Any other setting that belongs to the operator.
    case unfit
  }

  public var kind: Kind
  /// For operators. It has the remedy unless a plan restores the fault.
  public var message: FailureText

  public init(_ kind: Kind, _ message: FailureText) {
    self.kind = kind
    self.message = message
  }
}
