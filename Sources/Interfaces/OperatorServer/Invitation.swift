import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Manager
import ServerSupport
import Support
import Timing

/// An admin's token that root has left in a manager's data directory, to be registered when it is first used.
///
/// Root there can read the authority's key from the log anyway. The manager's certificate would not prove as much,
/// because Postgres may share it.
public struct Invitation {
  private static let lifetimeSeconds: Int64 = 600

  private let path: String

  public init(secret: String, in dataDirectory: String) {
    path = "\(dataDirectory)/invitation-\(fingerprint(of: secret))"
  }

  public func write(admin name: String) throws {
    try AtomicFile(path).write(Array(name.utf8), mode: 0o644)
  }

  /// The invitation, or nil if there is none, or if another user could have written it.
  fileprivate func read() -> (name: String, expiresMilliseconds: Int64)? {
    // This follows no link, and a link's own mode is open to all.
    let file = (try? FileManager.default.attributesOfItem(atPath: path)) ?? [:]
    func number(_ key: FileAttributeKey) -> UInt32 { (file[key] as? NSNumber)?.uint32Value ?? .max }
    guard let written = file[.modificationDate] as? Date, number(.posixPermissions) & 0o022 == 0,
      [0, geteuid()].contains(number(.ownerAccountID))
    else { return nil }
    return (contents(of: path), (Int64(written.timeIntervalSince1970) + Self.lifetimeSeconds) * 1_000)
  }

  fileprivate func remove() { unlink(path) }
}

extension OperatorRoutes {
  /// Does nothing for any other token.
  func registerInvitation(withSecret secret: String) async throws {
    // That file is in the data directory.
    guard let file = configuration.accessFile else { return }
    let invitation = Invitation(secret: secret, in: URL(filePath: file).deletingLastPathComponent().path)
    guard let (name, expiry) = invitation.read() else { return }
    let view = await gateway.view()
    let hash = fingerprint(of: secret)
    guard !view.isWorker, !view.state.access.tokens.has(hash) else { return invitation.remove() }
    // A role belongs to all certificates of a name.
    if let record = view.state.access.operators[name], !record.isRevoked, record.grant != .admin {
      invitation.remove()
      throw APIFailure.forbidden("\(name) is \(record.grant.summary); choose another name with --operator")
    }
    let token = JoinToken(
      hash: hash, purpose: .operator(name: name, .admin), expiresMilliseconds: expiry, creator: "root")
    let applied = try await gateway.submit(
      .access(.addToken(token)), request: .random(), origin: "manager/\(view.node)")
    invitation.remove()
    if let reason = applied.outcome.refusalText { throw GatewayError.refused(reason: reason) }
  }
}
