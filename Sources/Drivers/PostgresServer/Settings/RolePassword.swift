internal import Cluster
internal import Crypto
internal import Foundation

/// The password that the stack file gives a database's owner, or another role.
package struct RolePassword: Hashable, Sendable {
  /// A role can store any verifier, and must not be able to keep the manager busy. Postgres' default is 4,096.
  private static let mostIterations = 100_000

  let role: String
  /// Empty if the role has none.
  let text: String

  package init(role: String, text: String) {
    self.role = role
    self.text = text
  }

  init(_ specification: DatabaseSpecification) {
    self.init(role: specification.owner, text: specification.password)
  }

  /// Nil for a role without a password.
  func storedVerifier(_ connection: Connection) throws -> String? {
    try connection.query("SELECT rolpassword FROM pg_authid WHERE rolname = $1", [role]).first?[0]
  }

  func set(_ connection: Connection) throws {
    let verifier =
      text.isEmpty
      ? "NULL" : try connection.quoted(literal: connection.scramVerifier(password: text, user: role))
    _ = try connection.query("ALTER ROLE \(connection.quoted(identifier: role)) PASSWORD \(verifier)")
  }

  /// Whether a verifier is this password's. It reads `SCRAM-SHA-256$ITERATIONS:SALT$STOREDKEY:SERVERKEY` (RFC 5803).
  package func matches(_ verifier: String?) -> Bool {
    guard let verifier, !text.isEmpty else { return verifier == nil && text.isEmpty }
    let parts = verifier.split { $0 == "$" || $0 == ":" }.map(String.init)
    guard parts.count == 5, parts[0] == "SCRAM-SHA-256", let iterations = Int(parts[1]),
      1...Self.mostIterations ~= iterations, let salt = Data(base64Encoded: parts[2])
    else { return false }
    // Postgres normalises a password with SASLprep, unless that prohibits one of its characters.
    return Set([text, text.precomposedStringWithCompatibilityMapping].map { Array($0.utf8) }).contains {
      Self.storedKey(of: $0, salt: salt, iterations: iterations).base64EncodedString() == parts[3]
    }
  }

  /// RFC 5802, section 3.
  private static func storedKey(of password: [UInt8], salt: Data, iterations: Int) -> Data {
    func hmac(_ key: SymmetricKey, _ message: [UInt8]) -> [UInt8] {
      HMAC<SHA256>.authenticationCode(for: message, using: key).withUnsafeBytes { Array($0) }
    }
    let key = SymmetricKey(data: password)
    var block = hmac(key, Array(salt) + [0, 0, 0, 1])
    var salted = block
    for _ in 1..<iterations {
      block = hmac(key, block)
      for index in salted.indices { salted[index] ^= block[index] }
    }
    return Data(SHA256.hash(data: hmac(SymmetricKey(data: salted), Array("Client Key".utf8))))
  }
}

/// Finds a password that was set with SQL. It is left in force until the manager next sets the stack file's.
struct PasswordAudit {
  private var last: (password: RolePassword, verifier: String?, matches: Bool)?

  mutating func findings(_ connection: Connection, against record: SettingsRecord) throws -> [ServerFinding] {
    guard let password = record.password else { return [] }
    let verifier = try password.storedVerifier(connection)
    if last?.password != password || last?.verifier != verifier {
      last = (password, verifier, password.matches(verifier))
    }
    // A step may have set another meanwhile.
    guard last?.matches == false, record.password == password else { return [] }
    return [
      ServerFinding(
        .override,
        "the password of the owner \(password.role) was changed with SQL, and returns to the stack file's at the next "
          + "switchover or restart of tercetd; deploy the new one as `password`")
    ]
  }
}
