import Cluster
import Crypto
import Foundation

/// The keys of a node's guard. Each pair of nodes agrees on one through X25519, so the log has only public keys, and
/// no node can speak for another.
struct GuardKeys {
  let publicKey: [UInt8]
  /// X25519 takes any 32 bytes.
  private let privateKey: Data
  /// By the peer's public key, so that a failover calculates none.
  private var known: [[UInt8]: Data] = [:]

  /// - Parameter secret: the node's private key, or anything else that is as secret and as lasting.
  init(secret: [UInt8]) {
    privateKey = Self.derive(from: SymmetricKey(data: secret), for: "tercet guard key 1")
    let pair = try? Curve25519.KeyAgreement.PrivateKey(rawRepresentation: privateKey)
    publicKey = pair.map { Array($0.publicKey.rawRepresentation) } ?? []
  }

  /// The keys by peer. A pair has none until the log has both public keys, so both begin at the same entry.
  mutating func shared(in plan: IngressPlan) -> [String: Data] {
    guard let own = plan.peers.first(where: { $0.name == plan.node }), !own.guardKey.isEmpty else {
      return [:]
    }
    var keys = [String: Data]()
    var used = [[UInt8]: Data]()
    // Only managers are asked.
    for peer in plan.peers where peer.name != own.name && (peer.isManager || own.isManager) {
      let key = known[peer.guardKey] ?? agree(with: peer.guardKey)
      keys[peer.name] = key
      used[peer.guardKey] = key
    }
    known = used
    return keys
  }

  private func agree(with other: [UInt8]) -> Data? {
    guard !other.isEmpty, let own = try? Curve25519.KeyAgreement.PrivateKey(rawRepresentation: privateKey),
      let secret = try? own.sharedSecretFromKeyAgreement(with: .init(rawRepresentation: other))
    else { return nil }
    return Self.derive(from: SymmetricKey(data: secret), for: "tercet guard datagrams 1")
  }

  private static func derive(from material: SymmetricKey, for purpose: String) -> Data {
    HKDF<SHA256>.deriveKey(inputKeyMaterial: material, info: Data(purpose.utf8), outputByteCount: 32)
      .withUnsafeBytes { Data($0) }
  }
}
