import Crypto
import Foundation

/// The client's side of one SCRAM-SHA-256 exchange (RFC 5802 and 7677), without channel binding. Tercet generates the
/// passwords, in ASCII, so they need no normalisation.
struct SCRAM {
  /// The salted password. It takes thousands of hashes, so later logins reuse it.
  struct Key: Sendable {
    fileprivate let salt: Data
    fileprivate let iterations: Int
    fileprivate let bytes: Data
  }

  static let mechanism = "SCRAM-SHA-256"
  private static let iterationRange = 1...1_000_000

  private let password: String
  private let nonce: String
  private var serverFinal: String?
  private(set) var key: Key?

  init(password: String, key: Key?) {
    self.password = password
    self.key = key
    nonce = Data((0..<18).map { _ in UInt8.random(in: .min ... .max) }).base64EncodedString()
  }

  /// Postgres takes the user's name from the startup message.
  var clientFirst: String { "n,,n=,r=" + nonce }

  mutating func clientFinal(answering serverFirst: String) throws(RelayError) -> String {
    let attributes = serverFirst.split(separator: ",")
    guard attributes.count >= 3, attributes[0].hasPrefix("r=" + nonce),
      let salt = Data(base64Encoded: String(attributes[1].dropFirst(2))),
      let iterations = Int(attributes[2].dropFirst(2)), Self.iterationRange.contains(iterations)
    else { throw .unavailable("the server's SCRAM challenge is invalid") }
    let salted = saltedPassword(salt: salt, iterations: iterations)
    let withoutProof = "c=biws,\(attributes[0])"
    let transcript = Data("\(clientFirst.dropFirst(3)),\(serverFirst),\(withoutProof)".utf8)
    let clientKey = Self.hmac(Data("Client Key".utf8), key: salted)
    let signature = Self.hmac(transcript, key: Data(SHA256.hash(data: clientKey)))
    let serverKey = Self.hmac(Data("Server Key".utf8), key: salted)
    serverFinal = "v=" + Self.hmac(transcript, key: serverKey).base64EncodedString()
    return withoutProof + ",p=" + Data(zip(clientKey, signature).map(^)).base64EncodedString()
  }

  func verify(serverFinal: String) throws(RelayError) {
    guard serverFinal == self.serverFinal else { throw .unavailable("the server's SCRAM signature is wrong") }
  }

  /// PBKDF2 for one block.
  private mutating func saltedPassword(salt: Data, iterations: Int) -> Data {
    if let key, key.salt == salt, key.iterations == iterations { return key.bytes }
    let secret = Data(password.utf8)
    var round = Self.hmac(salt + [0, 0, 0, 1], key: secret)
    var sum = SIMD32<UInt8>(round)
    for _ in 1..<iterations {
      round = Self.hmac(round, key: secret)
      sum ^= round.withUnsafeBytes { $0.loadUnaligned(as: SIMD32<UInt8>.self) }
    }
    let bytes = withUnsafeBytes(of: sum) { Data($0) }
    key = Key(salt: salt, iterations: iterations, bytes: bytes)
    return bytes
  }

  private static func hmac(_ message: Data, key: Data) -> Data {
    HMAC<SHA256>.authenticationCode(for: message, using: SymmetricKey(data: key)).withUnsafeBytes { Data($0) }
  }
}
