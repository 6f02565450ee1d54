import ClusterAuthority
import Foundation

/// A node's Postgres certificate and key, under the names that tercetd expects beside the manager's.
struct PostgresCertificateFiles {
  let certificate: String
  let key: String
  private let directory: String

  init(directory: String) {
    self.directory = directory
    let prefix = directory.hasSuffix("/") ? directory : directory + "/"
    certificate = prefix + PostgresIdentity.certificateFileName
    key = prefix + PostgresIdentity.keyFileName
  }

  /// Writes both files or neither, and makes the directory if it is missing.
  ///
  /// - Throws: `AuthorityError.exists`, `.cannotWrite`.
  func write(_ credentials: Credentials) throws(AuthorityError) {
    guard mkdir(directory, 0o700) == 0 || errno == EEXIST else {
      throw .cannotWrite(path: directory, reason: String(cString: strerror(errno)))
    }
    try SecretFile.write(credentials.keyPEM, to: key)
    do {
      try SecretFile.write(credentials.certificatePEM, to: certificate)
    } catch {
      unlink(key)
      throw error
    }
  }
}
