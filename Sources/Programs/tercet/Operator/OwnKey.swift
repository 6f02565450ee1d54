import APIClient
import Cluster
import ClusterAuthority
import Foundation

/// The key in an operator's directory, and its end.
struct OwnKey {
  /// The operator's name.
  let name: String
  private let certificate: CertificateDetails
  private let authority: CertificateDetails

  /// Nil for unreadable certificates, which the client reports.
  init?(_ configuration: OperatorClient.Configuration) {
    guard case .operator(_, let name)? = try? PeerIdentity(certificatePEM: configuration.certificatePEM),
      let certificate = try? CertificateDetails(pem: configuration.certificatePEM),
      let authority = try? CertificateDetails(pem: configuration.authorityPEM)
    else { return nil }
    self.name = name
    self.certificate = certificate
    self.authority = authority
  }

  var id: String { OperatorKey.id(of: certificate.key) }
  /// As a token has it.
  var authorityPin: String { fingerprint(of: authority.pem) }

  private var endsWithAuthority: Bool { authority.expiry <= certificate.expiry }
  private var firstToEnd: CertificateDetails { endsWithAuthority ? authority : certificate }

  /// Also true once it has ended.
  var endsSoon: Bool {
    firstToEnd.expiresMilliseconds - TimeArgument.nowMilliseconds < OperatorKey.noticeMilliseconds
  }

  var expiry: OperatorClient.Expiry {
    let subject = endsWithAuthority ? "the cluster's authority" : "the key of operator \(name)"
    return .init(
      milliseconds: firstToEnd.expiresMilliseconds,
      message:
        "\(subject) expired at \(firstToEnd.expiry.ISO8601Format()); if this machine's clock is right, \(remedy)"
    )
  }

  var warning: String? {
    guard endsSoon, !expiry.hasPassed else { return nil }
    return "your certificate is valid until \(firstToEnd.expiry.ISO8601Format().prefix(10)): \(remedy)"
  }

  private var remedy: String {
    endsWithAuthority
      ? "move to a new cluster with `tercet cluster recover`, because the authority cannot be renewed"
      : "run `tercet join TOKEN` with a token from `tercet operator add \(name) --role ROLE`, or as an admin `tercet login root@MANAGER`"
  }
}
