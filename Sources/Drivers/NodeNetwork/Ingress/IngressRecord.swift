import Cluster
import Foundation
import Glibc
import Support

/// The node's ingress configuration, for its guard and for the next tercetd. The file is lost at a reboot,
/// like the addresses. Each line begins with its kind, and readers skip unknown kinds: a guard outlives an
/// upgrade.
struct IngressRecord: Equatable, Sendable {
  /// An address or a route that Tercet has added, or is about to add.
  struct Binding: Equatable, Sendable {
    let stack: String
    let address: IPPrefix
    let device: String

    /// An address is added alone, without its network. So it is neither a subnet's primary address, which the
    /// others would vanish with, nor a route's source.
    var target: String { "\(IPPrefix(address.address)) dev \(device)" }

    func exists(on host: HostInterfaces) -> Bool { host[device]?.has(address) == true }
  }

  var cluster = ""
  var node = ""
  var peers: [IngressPlan.Peer] = []
  /// The keys, by peer: see `GuardKeys`.
  var keys: [String: Data] = [:]
  var claims: [IngressFence.Claim] = []
  var addresses: [Binding] = []
  var routes: [Binding] = []
  /// The families of the tables that `HandoverRules` has loaded.
  var tables: [String] = []

  init() {}

  init(in directory: String) {
    for words in lines(of: directory + "/plan") where words.count > 1 {
      switch words[0] {
      case "node" where words.count >= 3:
        cluster = words[1]
        node = words[2]
      case "peer" where words.count >= 4:
        peers.append(IngressPlan.Peer(name: words[1], address: words[2], isManager: words[3] == "manager"))
      case "address", "route":
        guard words.count >= 4, let address = IPPrefix(words[2]) else { continue }
        let binding = Binding(stack: words[1], address: address, device: words[3])
        if words[0] == "route" { routes.append(binding) } else { addresses.append(binding) }
      case "key" where words.count >= 3: keys[words[1]] = Data(base64Encoded: words[2])
      case "table": tables.append(words[1])
      default: if let claim = IngressFence.Claim(words: words) { claims.append(claim) }
      }
    }
  }

  func write(in directory: String) throws(NetworkError) {
    var text = "node \(cluster) \(node)\n"
    for peer in peers {
      text += "peer \(peer.name) \(peer.address) \(peer.isManager ? "manager" : "worker")\n"
    }
    for (peer, key) in keys { text += "key \(peer) \(key.base64EncodedString())\n" }
    // A guard of 0.6.0 or earlier runs until it is replaced, and extends no address without this line.
    text += "addresses expire\n"
    for claim in claims { text += claim.line }
    for each in addresses { text += "address \(each.stack) \(each.address) \(each.device)\n" }
    for each in routes { text += "route \(each.stack) \(each.address) \(each.device)\n" }
    for family in tables { text += "table \(family)\n" }
    do {
      try AtomicFile(directory + "/plan").write(Array(text.utf8), mode: 0o600)
    } catch {
      throw .fileUnwritable(directory + "/plan", reason: error.description)
    }
  }

  /// The addresses that are meant to stay: a holder's, and a former holder's on the loopback interface.
  var lastingAddresses: [Binding] {
    addresses.filter { each in
      each.device == HostInterfaces.loopback || claims.contains { $0.stack == each.stack && $0.isHeld }
    }
  }

  func address(of name: String) -> IPAddress? {
    peers.first { $0.name == name }.flatMap { IPPrefix($0.address)?.address }
  }
}

/// A claim is the same line in the record and in the guards' datagrams.
extension IngressFence.Claim {
  init?(words: [String]) {
    guard words.count >= 4, words[0] == "claim", let generation = UInt64(words[2]) else { return nil }
    self.init(stack: words[1], generation: generation, isHeld: words[3] == "held")
  }

  var line: String { "claim \(stack) \(generation) \(isHeld ? "held" : "known")\n" }
}
