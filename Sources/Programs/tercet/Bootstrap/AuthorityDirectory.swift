import ClusterAuthority
import Foundation

extension Authority {
  /// Reads a cluster's certificate authority from the directory that `init` or `bootstrap` wrote.
  ///
  /// - Parameter cluster: the cluster that it must belong to; nil for any.
  /// - Throws: `CommandFailure`.
  static func read(from directory: String, of cluster: String?) throws -> Authority {
    func text(_ name: String) throws -> String {
      do {
        return try String(contentsOfFile: "\(directory)/\(name)", encoding: .utf8)
      } catch {
        throw CommandFailure(
          .error,
          "\(directory)/\(name) cannot be read; give --authority the authority's directory from `tercet init` or `tercet bootstrap`"
        )
      }
    }
    let certificate = try text("authority.pem")
    let key = try text("authority.key")
    do throws(AuthorityError) {
      let authority = try Authority(certificatePEM: certificate, keyPEM: key)
      if let cluster, authority.cluster != cluster {
        throw .unreadable(what: "authority", reason: "it is that of \(authority.cluster), not of \(cluster)")
      }
      return authority
    } catch {
      throw CommandFailure(.error, "\(directory): \(error.description)")
    }
  }
}
