extension NodeInspection {
  public struct UnattendedUpgrades: Hashable, Codable, Sendable {
    /// Whether Tercet, Docker, HAProxy and Postgres are excluded.
    public var excludesServers: Bool
    public var reboots: Bool

    /// Reads the output of `apt-config dump`. Nil if the upgrades are turned off.
    package init?(aptConfiguration: String) {
      func values(_ key: String) -> [String] {
        aptConfiguration.lowercased().split(separator: "\n").compactMap { line in
          line.hasPrefix("\(key) \"") ? String(line.dropFirst(key.count + 2).dropLast(2)) : nil
        }
      }
      guard values("apt::periodic::unattended-upgrade").contains(where: { $0 != "0" }),
        values("apt::periodic::enable") != ["0"]
      else { return nil }
      let patterns = values("unattended-upgrade::package-blacklist::").compactMap { try? Regex($0) }
      excludesServers = ["tercetd", "docker.io", "containerd", "haproxy", "postgresql-17"].allSatisfy {
        name in
        patterns.contains { name.prefixMatch(of: $0) != nil }
      }
      reboots = values("unattended-upgrade::automatic-reboot").contains {
        ["true", "yes", "on", "enable", "with", "1"].contains($0)
      }
    }
  }
}
