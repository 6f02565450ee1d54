import Foundation

/// The state of a machine before anything is changed there. Its checks do no IO.
struct MachineSurvey {
  let facts: Facts
  /// How far the machine's clock is ahead of this one's, in seconds.
  let clockOffset: Int

  /// Certificates and tokens stop working at a larger difference.
  private static let toleratedSeconds = 30
  private static let systems = ["debian 12", "debian 13", "ubuntu 24.04"]

  /// - Parameter now: this machine's clock, in Unix seconds.
  init(_ facts: Facts, now: Int) {
    self.facts = facts
    clockOffset = facts["clock"].flatMap { Int($0) }.map { $0 - now } ?? 0
  }

  /// - Parameter manager: the address of one, if there is a cluster.
  static func take(on shell: MachineShell, toward manager: String?) async throws -> MachineSurvey {
    let output = try await shell.change(.survey, "checking the machine", [manager ?? ""])
    return MachineSurvey(Facts(output), now: Int(Date().timeIntervalSince1970))
  }

  /// Whether it has a `tercetd.yaml`.
  var isConfigured: Bool { facts["configured"] != nil }
  var hasDocker: Bool { facts["docker"] != nil }
  /// That of the installed package `tercetd`.
  var version: String? { facts["version"] }
  var hostName: String { String((facts["hostname"] ?? "").prefix { $0 != "." }) }
  var addresses: [String] { (facts["addresses"] ?? "").split(separator: " ").map { String($0) } }

  /// For a release that is newer than the known ones. Debian's next has no number yet.
  var systemWarning: String? {
    guard let system = facts["system"], !Self.systems.contains(system) else { return nil }
    let words = system.split(separator: " ")
    let version = words.dropFirst().first.flatMap { Double($0) }
    let isNewer =
      words.first == "debian"
      ? (version ?? .infinity) > 13 : words.first == "ubuntu" && (version ?? 0) > 24.04
    return isNewer
      ? "Tercet is not tested on \(words.joined(separator: " ")); run `tercet doctor` afterwards" : nil
  }

  /// Why it cannot be a node; nil if it can.
  var unfitness: String? {
    let system = facts["system"] ?? "an unknown system"
    guard Self.systems.contains(system) || systemWarning != nil else {
      return "it runs \(system); Tercet needs Debian 12, Ubuntu 24.04 or a later one"
    }
    guard facts["systemd"] != nil else { return "it does not run systemd, which starts tercetd" }
    guard abs(clockOffset) > Self.toleratedSeconds else { return nil }
    return
      "its clock is \(abs(clockOffset)) s \(clockOffset > 0 ? "ahead of" : "behind") this machine's; run an NTP "
      + "client on both, such as systemd-timesyncd"
  }

  /// Why a machine with a configuration is not the node that is asked for; nil if it is.
  ///
  /// - Parameters:
  ///   - cluster: nil while this command founds it.
  ///   - name: nil for any.
  func mismatch(cluster: String?, name: String?, zone: String, role asked: String) -> String? {
    let own = facts["cluster"] ?? "of an unknown name"
    let node = facts["node"] ?? "?"
    guard cluster ?? own == own else {
      return "it belongs to another cluster, \(own); run `tercet machine remove` as an admin of that one"
    }
    let role = facts["role"] == "worker" ? "worker" : facts["tasks"] == nil ? "witness" : "manager"
    guard name ?? node == node, facts["zone"] == zone, role == asked else {
      return
        "it is the \(role) \(node) in zone \(facts["zone"] ?? "?") already; to change that, run `tercet machine remove \(node)` first"
    }
    return nil
  }

  /// Why a machine without a configuration must not be set up; nil if it may.
  func obstacle(toRunningTasks runsTasks: Bool) -> String? {
    if facts["log"] != nil {
      return
        "/var/lib/tercet holds the log of an earlier cluster; move /var/lib/tercet* away. If this was its only "
        + "machine, keep /var/lib/tercet-postgres for `tercet cluster recover`"
    }
    guard runsTasks, facts["haproxy"] != nil else { return nil }
    return
      "its HAProxy has listeners, and Tercet would overwrite /etc/haproxy/haproxy.cfg; remove them, or follow "
      + "the manual's guide/migrating.md"
  }

  /// Waits for other users of apt, such as a new machine's unattended upgrades.
  ///
  /// - Throws: `CommandFailure` if one remains.
  func awaitApt(on shell: MachineShell, within limit: TimeLimit, say: (String) -> Void) async throws {
    guard let holder = facts["apt"] else { return }
    say("waiting for \(holder), which has locked apt")
    let seconds = String(limit.duration.components.seconds)
    let output = try await shell.run(.awaitApt, "waiting for apt", [seconds], asRoot: true)
    guard let remaining = Facts(output)["apt"] else { return }
    throw CommandFailure(
      .error,
      "\(shell.name): apt is still locked by \(remaining) after \(limit); run the command again when that has ended"
    )
  }
}
