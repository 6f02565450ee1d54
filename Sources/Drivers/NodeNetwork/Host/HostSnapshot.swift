import Cluster
import Foundation
import Support

/// The host's state during one inspection. Each program runs when its answer is first needed, and only once.
actor HostSnapshot {
  struct Neighbour: Decodable {
    var dst: String?
    var lladdr: String?
    var mac: String?
  }

  private var outputs: [[String]: String] = [:]
  private var decoded: [[String]: any Sendable] = [:]
  /// The listing of each table when it was first found whole, since its last load.
  private(set) var listings: [String: [String]]

  init(listings: [String: [String]] = [:]) { self.listings = listings }

  func lines(of tool: Tool, _ arguments: String...) async throws(NetworkError) -> [String] {
    let key = [tool.rawValue] + arguments
    if outputs[key] == nil { outputs[key] = try await tool.run(arguments) }
    return (outputs[key] ?? "").split(separator: "\n").map(String.init)
  }

  private func query<Answer: Decodable & Sendable>(_ tool: Tool, _ arguments: String...)
    async throws(NetworkError)
    -> [Answer]
  {
    let key = [tool.rawValue] + arguments
    if let known = decoded[key] as? [Answer] { return known }
    let answer: [Answer] = try await tool.query(arguments)
    decoded[key] = answer
    return answer
  }

  var interfaces: [HostNetwork.Interface] {
    get async throws(NetworkError) { try await query(.ip, "address", "show") }
  }

  func interface(_ name: String) async throws(NetworkError) -> HostNetwork.Interface? {
    try await interfaces.first { $0.ifname == name }
  }

  /// Those of the main table.
  func routes(isIPv6: Bool) async throws(NetworkError) -> [HostNetwork.Route] {
    try await query(.ip, isIPv6 ? "-6" : "-4", "route", "show")
  }

  var neighbours: [Neighbour] {
    get async throws(NetworkError) {
      try await query(.ip, "neighbour", "show", "dev", ClusterNetwork.tunnelDevice, "nud", "permanent")
    }
  }

  var forwardingEntries: [Neighbour] {
    get async throws(NetworkError) {
      try await query(.bridge, "fdb", "show", "dev", ClusterNetwork.tunnelDevice)
    }
  }

  func iptables(_ table: String) async throws(NetworkError) -> [String] {
    try await lines(of: .iptables, "-w", "5", "-t", table, "-S")
  }

  /// nft lists a rule in other words than it was given in. So the first listing is compared by its number of rules,
  /// and later ones with the first.
  ///
  /// - Parameter name: with its family.
  func fault(ofTable name: String, rules: [String: Int]?) async throws(NetworkError) -> String? {
    // The list of all tables costs as much as the largest table, so it is read only if this one is not listed.
    let isListed = rules == nil ? false : (try? await listing(ofTable: name)) != nil
    if !isListed, try await !lines(of: .nft, "list", "tables").contains("table \(name)") {
      return "the nftables table \(name) is missing"
    }
    guard let rules else { return nil }
    let listing = try await listing(ofTable: name)
    let isAltered = listing.contains { $0.contains("policy drop") || $0.contains("flags dormant") }
    guard !isAltered, Self.ruleCounts(in: listing) == rules, listings[name] ?? listing == listing else {
      return "the nftables table \(name) was changed"
    }
    listings[name] = listing
    return nil
  }

  private func listing(ofTable name: String) async throws(NetworkError) -> [String] {
    try await lines(of: .nft, "--stateless", "--terse", "list table \(name)")
  }

  /// By chain, in a table's text with one rule on each line.
  static func ruleCounts(in lines: [some StringProtocol]) -> [String: Int] {
    var counts: [String: Int] = [:]
    var chain: String?
    for line in lines {
      let words = line.utf8.split(maxSplits: 2) { $0 <= 0x20 }.prefix(2).map {
        String(decoding: $0, as: UTF8.self)
      }
      switch (words.first, chain) {
      case ("chain", nil) where words.count == 2:
        chain = words[1]
        counts[words[1]] = 0
      case ("}", _): chain = nil
      case (nil, _), ("type", _), (_, nil): break
      case (_, let name?): counts[name, default: 0] += 1
      }
    }
    return counts
  }
}

/// The processes of this network namespace whose command line meets a condition. A container's process may have the
/// same command line.
func processes(where isMeant: (_ commandLine: String) -> Bool) -> [pid_t] {
  let entries = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
  return entries.compactMap { pid_t($0) }.filter { isProcess($0, where: isMeant) }
}

func isProcess(_ process: pid_t, where isMeant: (_ commandLine: String) -> Bool) -> Bool {
  func namespace(_ name: String) -> String? {
    try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(name)/ns/net")
  }
  return isMeant(contents(of: "/proc/\(process)/cmdline")) && namespace("\(process)") == namespace("self")
}
