import Cluster
import Foundation
import Support

/// Docker's own firewall rules. It writes them when it starts, and never again.
enum DockerRules {
  static let remedy = "run `systemctl restart docker` there, which restarts its containers"

  static var hasBridge: Bool {
    ["docker0", ClusterNetwork.bridgeDevice].contains { (name: String) in if_nametoindex(name) != 0 }
  }

  /// Nil also if Docker does not run in this network namespace, or is set to write no iptables rules.
  static func fault(on host: HostSnapshot) async throws(NetworkError) -> String? {
    let filter = try await host.iptables("filter")
    let nat = try await host.iptables("nat")
    func jumps(_ rules: [String], from chain: String, to target: String) -> Bool {
      rules.contains { $0.hasPrefix("-A \(chain) ") && $0.hasSuffix(" -j \(target)") }
    }
    let hasJumps =
      jumps(filter, from: "FORWARD", to: "DOCKER-USER")
      && jumps(nat, from: "PREROUTING", to: "DOCKER") && jumps(nat, from: "OUTPUT", to: "DOCKER")
    // Docker adds the jumps with its first bridge.
    guard !filter.contains("-N DOCKER") || hasBridge && !hasJumps, usesIPTables else { return nil }
    return
      "Docker's iptables rules are gone, as after a reload of the firewall, so ports with `mode: host` and "
      + "Docker's own networks fail; \(remedy)"
  }

  private static var usesIPTables: Bool {
    processes { $0.prefix { $0 != "\0" }.split(separator: "/").last == "dockerd" }.contains { process in
      let words = contents(of: "/proc/\(process)/cmdline").split { $0 == "\0" || $0 == "=" }.map(String.init)
      func option(_ name: String) -> String? { words.drop { $0 != "--\(name)" }.dropFirst().first }
      let file = contents(of: option("config-file") ?? "/etc/docker/daemon.json")
      let settings = try? JSONDecoder().decode(Settings.self, from: Data(file.utf8))
      return !["false", "0"].contains(option("iptables")) && settings?.iptables != false
        && (option("firewall-backend") ?? settings?.backend) != "nftables"
    }
  }

  private struct Settings: Decodable {
    var iptables: Bool?
    var backend: String?

    enum CodingKeys: String, CodingKey {
      case iptables
      case backend = "firewall-backend"
    }
  }
}

/// A rule of Tercet's that lets packets pass Docker's rules. Tercet's own table still filters them.
enum DockerException: CaseIterable, Sendable {
  /// Docker drops forwarded packets for its bridges unless `DOCKER-USER` accepts them.
  case tunnel
  /// From version 28 on, Docker appends a rule to the raw table for each container, which drops packets from other
  /// interfaces. Its option `trusted_host_interfaces` does not reach a bridge that an older version made.
  case raw
  /// Published UDP ports are forwarded between interfaces that Docker does not know.
  case datagrams

  private var table: String { self == .raw ? "raw" : "filter" }
  private var chain: String { self == .raw ? "PREROUTING" : "DOCKER-USER" }
  var place: String { "the chain \(chain) of iptables' \(table) table" }

  /// As `iptables -S` writes it.
  private var rule: String {
    switch self {
    case .tunnel: "\(chain) -i \(ClusterNetwork.tunnelDevice) -o \(ClusterNetwork.bridgeDevice) -j ACCEPT"
    case .raw: "\(chain) -i \(ClusterNetwork.tunnelDevice) -j ACCEPT"
    case .datagrams: "\(chain) -p udp -m connmark --mark 0x\(String(PacketFilter.mark, radix: 16)) -j ACCEPT"
    }
  }

  private func command(_ verb: String) -> [String] {
    ["-w", "5", "-t", table, verb] + rule.split(separator: " ").map(String.init)
  }

  /// It has to precede Docker's rules in the raw table. A kernel without that table has neither.
  func isInForce(on host: HostSnapshot) async -> Bool {
    guard let rules = try? await host.iptables(table) else {
      // `iptables -S` refuses a table in which another program has put a rule with nft.
      return self == .raw ? true : await Tool.iptables.succeeds(command("-C"))
    }
    return rules.prefix { self != .raw || !$0.contains("! -i \(ClusterNetwork.bridgeDevice) ") }
      .contains("-A " + rule)
  }

  func insert() async throws(NetworkError) {
    await remove()
    // It exists already unless Docker starts later.
    if self != .raw { _ = await Tool.iptables.succeeds(["-w", "5", "-N", chain]) }
    try await Tool.iptables.run(command("-I"))
  }

  /// It may never have been inserted.
  func remove() async { _ = await Tool.iptables.succeeds(command("-D")) }
}
