import APIClient
import APIDocuments
import ClusterAuthority
import Foundation

extension Join {
  /// Replaces the key in an operator's directory. It is a new key, because the old one may have been revoked. The old one
  /// stays valid otherwise: a CI system uses its copy until it is given the new directory.
  ///
  /// - Throws: `ClientError`, `CommandFailure`.
  static func renew(
    _ old: OwnKey, in home: OperatorHome, with token: TokenText, through gateways: SSHGateways?,
    within timeout: TimeLimit
  ) async throws -> SetupReport {
    func refusal(_ reason: String) -> CommandFailure {
      CommandFailure(
        .error,
        "\(home.path)/operator.yaml exists, and its key was not replaced: \(reason)\nFor another operator or cluster, name a new directory with --home."
      )
    }
    guard old.authorityPin == token.pin else { throw refusal("the token is for another cluster") }
    let files = try home.keyFiles()
    for file in [files.key, files.certificate] {
      try NewFiles.prepare(URL(filePath: file).deletingLastPathComponent().path, for: [], remedy: "")
    }
    let (reply, credentials): (JoinReply, Credentials)
    do {
      (reply, credentials) = try await redeem(
        token, KeyPair(), node: nil, renews: old.name, through: gateways, within: timeout)
    } catch ClientError.rejected(_, let message) {
      throw refusal(message)
    }
    // A join does not check the level, and an older manager does not compare the names.
    guard reply.name == old.name else { throw refusal("the token was for \(reply.name), and is used up") }
    try replace([(files.key, credentials.keyPEM), (files.certificate, credentials.certificatePEM)])
    StandardError.line(
      "The key is replaced. Once no copy of the old one is in use, an admin runs: tercet operator revoke \(old.name) --key \(old.id)"
    )
    return SetupReport(cluster: reply.cluster, role: "operator", name: reply.name, directory: home.path)
  }

  /// All files are written before any is renamed, so a full disk leaves the old pair whole.
  private static func replace(_ files: [(path: String, text: String)]) throws {
    defer { for file in files { unlink(file.path + ".renewed") } }
    for file in files { try SecretFile.write(file.text, to: file.path + ".renewed", overwriting: true) }
    for file in files {
      guard rename(file.path + ".renewed", file.path) == 0 else {
        throw AuthorityError.cannotWrite(path: file.path, reason: String(cString: strerror(errno)))
      }
    }
  }
}
