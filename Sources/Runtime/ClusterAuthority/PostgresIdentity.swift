import SwiftASN1
import X509

/// The node whose Postgres servers a certificate belongs to: the URI `tercet://CLUSTER/postgres/NODE`.
///
/// It is deliberately not a `PeerIdentity`. The peer port and the operator API of every release refuse a
/// certificate without one, so the system user that runs Postgres gains nothing there from its key.
public struct PostgresIdentity: Hashable, Sendable, CustomStringConvertible {
  public let cluster: String
  public let node: String

  /// The file names that `tercet` writes and `tercetd` expects beside the manager's certificate.
  public static let certificateFileName = "postgres.pem"
  public static let keyFileName = "postgres.key"

  public init(cluster: String, node: String) {
    self.cluster = cluster
    self.node = node
  }

  /// Reads the identity out of a certificate in PEM; nil for any other certificate or text. It does not check
  /// who issued the certificate.
  public init?(certificatePEM: String) {
    guard let names = try? Certificate(pemEncoded: certificatePEM).extensions.subjectAlternativeNames else {
      return nil
    }
    let uris = names.compactMap { name -> String? in
      if case .uniformResourceIdentifier(let uri) = name { uri } else { nil }
    }
    guard uris.count == 1, let uri = uris.first else { return nil }
    let parts = uri.split(separator: "/").map(String.init)
    guard parts.count == 4, Name.cluster.allows(parts[1]), Name.manager.allows(parts[3]) else { return nil }
    self.init(cluster: parts[1], node: parts[3])
    guard self.uri == uri else { return nil }
  }

  /// The identity as written in the certificate.
  public var uri: String { "tercet://\(cluster)/postgres/\(node)" }

  public var description: String { "Postgres on node \(node) of cluster \(cluster)" }
}
