public enum CertificateChange: Hashable, Sendable {
  /// An operator asks for an order now.
  case renew
  /// The leader's daemon has made an account and a self-signed certificate. Only what is missing is taken.
  case prepare(CertificateKeys)
  /// The leader gives an order to a manager.
  case begin(node: String)
  case issue(order: UInt64, CertificateBundle)
  case fail(order: UInt64, reason: FailureText)
  /// A failure with details that decide the next order.
  case reject(order: UInt64, OrderRejection)
  /// The issuer wants the certificate with this serial number renewed early, for example because it is revoked.
  case advise(serial: String, renewalMilliseconds: Int64)
  /// The leader's daemon has reached the cluster under the domains that failed validation.
  case arrive

  /// A failed order.
  public static func failure(of order: UInt64, _ rejection: OrderRejection) -> Self {
    .reject(order: order, rejection)
  }

  var summary: String {
    switch self {
    case .renew: "renew"
    case .prepare: "create its account and a self-signed certificate"
    case .begin(let node): "order on \(node)"
    case .issue(_, let bundle): "issued with serial \(bundle.leaf.serial)"
    case .fail(_, let reason): "the order failed: \(reason.encoded)"
    case .reject(_, let rejection): "the order failed: \(rejection.reason.encoded)"
    case .advise(let serial, _): "the issuer asks for an early renewal of serial \(serial)"
    case .arrive: "its domains lead to the cluster"
    }
  }
}

/// Why an order gave no certificate.
public struct OrderRejection: Hashable, Sendable {
  /// Every operator can read it, so it holds no secret.
  public var reason: FailureText
  /// The domains that were not validated, or that the issuer refuses.
  public var domains: [String] = []
  /// The issuer's `Retry-After`; 0 without one.
  public var retryAfterMilliseconds: Int64 = 0
  /// The thumbprint of the order's account, if the issuer has deactivated or revoked it.
  public var closedAccount: String?

  public init(reason: FailureText) { self.reason = reason }
}
