import Cluster
import Foundation
import Support

/// The node's WireGuard key and device: the kernel's, or else one of `wireguard-go`, which outlives this process.
struct WireGuard {
  let keyFile: String

  private static let device = ClusterNetwork.tunnelDevice

  /// Makes the private key if there is none, and checks that a device can be made.
  func prepare() async throws(NetworkError) -> WireGuardKey {
    let output = try await Tool.wg.run(["pubkey"], input: try await privateKey())
    if (try? Tool.wireguardGo.path()) == nil {
      let probe = "tercet-probe"
      let isMade = await Tool.ip.succeeds(["link", "add", probe, "type", "wireguard"])
      // This also deletes a device left by an earlier process.
      guard await Tool.ip.succeeds(["link", "delete", probe]) || isMade else {
        throw .programMissing(Tool.wireguardGo.rawValue, package: "wireguard-go")
      }
    }
    guard let key = WireGuardKey(output.trimmingCharacters(in: .newlines)) else {
      throw .stepFailed("wg", reason: "it printed no key")
    }
    return key
  }

  func create() async throws(NetworkError) {
    guard await !Tool.ip.succeeds(["link", "add", Self.device, "type", "wireguard"]) else { return }
    try await Tool.wireguardGo.run([Self.device])
  }

  /// Keeps the sessions of unchanged peers. A peer without a key is not reached.
  func configure(_ topology: NetworkPlan.Topology) async throws(NetworkError) {
    let port = topology.settings.port
    var lines = ["[Interface]", "PrivateKey = \(try await privateKey())", "ListenPort = \(port)"]
    for peer in topology.peers {
      guard let key = peer.publicKey else { continue }
      let host = topology.isOverIPv6 ? "[\(peer.address)]" : peer.address
      lines += [
        "[Peer]", "PublicKey = \(key.text)", "AllowedIPs = \(peer.subnet)", "Endpoint = \(host):\(port)",
      ]
    }
    try await Tool.wg.run(
      ["syncconf", Self.device, "/dev/stdin"], input: lines.joined(separator: "\n") + "\n")
  }

  /// Checked, because `wg` quotes a key that it cannot read.
  private func privateKey() async throws(NetworkError) -> String {
    let saved = (try? String(contentsOfFile: keyFile, encoding: .utf8))?.trimmingCharacters(in: .newlines)
    if let key = saved.flatMap(WireGuardKey.init) { return key.text }
    let key = try await Tool.wg.run(["genkey"]).trimmingCharacters(in: .newlines)
    do throws(AtomicFile.Failure) {
      try AtomicFile(keyFile).write(Array("\(key)\n".utf8), mode: 0o600)
    } catch {
      throw .fileUnwritable(keyFile, reason: error.description)
    }
    return key
  }
}
