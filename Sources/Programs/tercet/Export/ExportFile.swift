import APIDocuments
import Cluster
import ClusterAuthority
import Foundation

/// The file of `tercet cluster export`: JSON with a readable header and a `ClusterExport` sealed for the authority.
struct ExportFile: Codable {
  /// A manager seals format 2. Format 1, which an operator sealed, is only read.
  private static let currentFormat = 2

  let tercetExport: Int
  let cluster: String
  let created: String
  let sealed: SealedMessage

  var isFromOperator: Bool {
    if case .operator? = try? PeerIdentity(certificatePEM: sealed.sender) { true } else { false }
  }

  /// Call this after `open`, which proves who the sender is. Any operator can seal a file, and the import
  /// runs it with an admin's rights.
  ///
  /// - Parameters:
  ///   - trusted: the operator named with `--author`.
  ///   - operators: those of the exported cluster, if it is at hand.
  /// - Returns: a warning if there is no record by which to judge the author.
  func checkAuthor(trusted: String?, operators: [AccessList.Operator]) throws -> String? {
    guard case .operator(_, let name) = try PeerIdentity(certificatePEM: sealed.sender), name != trusted
    else { return nil }
    guard let record = operators.first(where: { $0.name == name }) else {
      return
        "operator \(name) wrote this file, and this cluster has no record of that operator's role; an import "
        + "runs it with an admin's rights"
    }
    // The rule by which managers accept a certificate.
    let certificate = try CertificateDetails(pem: sealed.sender)
    let needsKey = certificate.needsRecord || record.wasRevoked == true
    let isAccepted = !needsKey || (record.keys?.contains(certificate.key) ?? true)
    guard isAccepted, record.grant.role == .admin, !record.revoked else {
      throw CommandFailure(
        .error,
        "nothing was changed: operator \(name) wrote this file, and is not known to be an admin; if \(name) was one "
          + "and made the export, add --author \(name)")
    }
    return nil
  }

  func open(with authority: Authority) throws -> ClusterExport {
    guard authority.cluster == cluster else {
      throw CommandFailure(
        .error,
        "the export is of cluster \(cluster), and the authority of \(authority.cluster); name the exported "
          + "cluster's authority with --authority")
    }
    do {
      return try JSONDecoder().decode(ClusterExport.self, from: try sealed.open(with: authority))
    } catch let error as AuthorityError {
      throw CommandFailure(.error, "nothing was changed: \(error.description)")
    } catch {
      throw CommandFailure(.error, "nothing was changed: the export is of a newer version; upgrade `tercet`")
    }
  }
}

extension ExportFile {
  /// - Parameter sealed: `ClusterExport.sealed`.
  init(sealed: String, of cluster: String) throws {
    self.init(
      tercetExport: Self.currentFormat, cluster: cluster, created: Date().ISO8601Format(),
      sealed: try JSONDecoder().decode(SealedMessage.self, from: Data(sealed.utf8)))
  }
}
