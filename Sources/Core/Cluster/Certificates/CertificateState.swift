import Raft

/// The replicated state of a certificate from `x-certificates`.
///
/// Its chain and key are two secrets with a single version. Mounts of them name no version, so a task gets the current
/// pair whatever its revision is: neither a rollback nor a deploy can bring an earlier one back.
public struct CertificateState: Hashable, Sendable {
  public struct Order: Hashable, Sendable {
    /// The index of the entry that began it.
    public var id: UInt64
    /// The manager that runs lego.
    public var node: String

    package init(id: UInt64, node: String) { (self.id, self.node) = (id, node) }
  }

  /// Without `keys`.
  public var specification: CertificateSpecification
  public var stack: String
  /// Both are nil until the leader's daemon has made the account's key.
  public var accountKey: SecretContent?
  public var thumbprint: String?
  /// The certificate in the secrets. Nil while they are missing, or hold files that the stack defined before.
  /// Invariant: its serial is the current version of both `files`.
  public var leaf: LeafCertificate?
  /// The index at which the secrets were last replaced. Tasks that were placed earlier may have the old pair.
  public var replacedAt: UInt64 = 0
  public var order: Order?
  /// An operator has asked for an order.
  public var isRequested = false
  /// When the last order began, by the leader's clock; 0 before the first.
  public var orderedMilliseconds: Int64 = 0
  /// The index at which an order last ended.
  public var resultIndex: UInt64 = 0
  /// Orders that failed in a row, with the last one's node and reason.
  public var failures = 0
  public var failedNode = ""
  public var failure = ""

  package init(_ specification: CertificateSpecification, stack: String) {
    (self.specification, self.stack) = (specification, stack)
  }

  /// `stack/name`.
  public var name: String { "\(stack)/\(specification.name)" }
  public var files: [SecretID] { specification.files(inStack: stack) }

  /// The leaf, unless it is self-signed.
  public var issued: LeafCertificate? { leaf?.directory == nil ? nil : leaf }

  /// Whether the certificate in use is from the stack file's issuer, and for its domains.
  public var isAsSpecified: Bool {
    guard let issued else { return false }
    return issued.directory == specification.directory && Set(issued.domains) == Set(specification.domains)
  }

  /// The time from one order to the next after a failure: 30 s, 2, 8, 32 and 128 minutes, then 4 hours. So no hour has
  /// more than the five failed validations that Let's Encrypt allows. A short-lived certificate still gets four
  /// attempts in its last third.
  public var retryDelayMilliseconds: Int64 {
    guard failures > 0 else { return 0 }
    let delay = Int64(RetryPolicy(first: 30_000, limit: 14_400_000, factor: 4).delay(afterFailures: failures))
    guard let issued, issued.directory == specification.directory else { return delay }
    return min(delay, max(issued.lifetimeMilliseconds / 12, 2_000))
  }

  /// When the next order is due, given the time; nil if there is no issuer. Waits count in both directions from the last
  /// order, so that one wrong clock neither stops the orders nor causes a flood of them.
  public func nextOrderMilliseconds(at now: Int64) -> Int64? {
    guard specification.directory != nil else { return nil }
    guard !isRequested else { return now }
    var (due, pause) = (now, retryDelayMilliseconds)
    if isAsSpecified, failures == 0, let issued {
      due = max(now, issued.notAfterMilliseconds - issued.lifetimeMilliseconds / 3)
      pause = issued.lifetimeMilliseconds / 3
    }
    return now < orderedMilliseconds &- pause ? due : max(due, orderedMilliseconds &+ pause)
  }
}

public enum CertificateChange: Hashable, Sendable {
  /// An operator asks for an order now.
  case renew
  /// The leader's daemon has made an account and a self-signed certificate. Only what is missing is taken.
  case prepare(CertificateKeys)
  /// The leader gives an order to a manager.
  case begin(node: String)
  case issue(order: UInt64, CertificateBundle)
  case fail(order: UInt64, reason: String)

  var summary: String {
    switch self {
    case .renew: "renew"
    case .prepare: "create its account and a self-signed certificate"
    case .begin(let node): "order on \(node)"
    case .issue(_, let bundle): "issued with serial \(bundle.leaf.serial)"
    case .fail(_, let reason): "the order failed: \(reason)"
    }
  }
}

/// The answer to the HTTP challenges for some domains is `TOKEN.THUMBPRINT` (RFC 8555, 8.3), so every load balancer can
/// give it without knowing of any order.
public struct HTTPChallenge: Hashable, Sendable {
  public static let port = 80

  public var domains: [String]
  public var thumbprint: String

  public init(domains: [String], thumbprint: String) {
    (self.domains, self.thumbprint) = (domains, thumbprint)
  }
}
