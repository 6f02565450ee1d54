/// A program that a node manages, with the version that it runs now. Property names are the JSON keys.
public struct ProgramVersion: Hashable, Codable, Sendable {
  /// `docker`, `haproxy`, `varnish`, `postgres`, `pgbackrest`, `lego`, `restic` or `juicefs`.
  public var name: String
  /// The version's numbers, such as `20.10.24`; missing if there is an `error`.
  public var version: String?
  /// The version that a restart would run; missing unless it differs.
  public var installedVersion: String?
  /// Why the version is unknown.
  public var error: String?
  /// The versions that the node's `tercetd` was tested with, such as `20.10 to 29`.
  public var tested: String
  /// Whether the version is tested; missing if there is an `error`.
  public var isTested: Bool?
  /// The image store, for Docker only: `classic` or `containerd`.
  public var imageStore: String?
  /// The firewall backend, for Docker only: `iptables` or `nftables`, and `+firewalld` if the engine reports
  /// that.
  public var firewallBackend: String?

  /// - Parameter text: the program's own words; the first number in them begins the version.
  package init(_ program: HostProgram, text: String) {
    let parts = text.drop { !$0.isNumber }.prefix { $0.isNumber || $0 == "." }.split(separator: ".")
    self.init(program, error: "its answer has no version number")
    guard parts.contains(where: { Int($0) != nil }) else { return }
    let found = parts.joined(separator: ".")
    error = nil
    version = found
    isTested = program.row.tested.map { !Self.precedes(found, $0.oldest) && !Self.precedes($0.newest, found) }
  }

  package init(_ program: HostProgram, error: String) {
    name = program.rawValue
    self.error = error
    tested =
      program.row.tested.map { $0.oldest == $0.newest ? $0.oldest : "\($0.oldest) to \($0.newest)" } ?? "any"
  }

  /// - Parameter installed: the words of the program on the disk, if they are known.
  package init(_ program: HostProgram, text: String, installed: String?) {
    self.init(program, text: text)
    let other = installed.flatMap { Self(program, text: $0).version }
    installedVersion = other == version ? nil : other
  }

  /// One for each version that a server runs, and for each major version whose programs no server runs.
  package static func postgres(running: [String], installed: [String]) -> [Self] {
    func major(_ text: String) -> Substring? { Self(.postgres, text: text).version?.prefix { $0 != "." } }
    return installed.flatMap { programs -> [Self] in
      let servers = running.filter { major($0) == major(programs) }
      return (servers.isEmpty ? [programs] : servers).map { Self(.postgres, text: $0, installed: programs) }
    }
    .reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }

  /// The name as its makers write it.
  package var title: String { HostProgram(rawValue: name)?.row.title ?? name }

  /// A summary, such as `Docker 28.5.2 (containerd image store, iptables)`.
  package var summary: String {
    let details = [imageStore.map { "\($0) image store" }, firewallBackend].compactMap(\.self)
    return "\(title) \(version ?? "?")" + (details.isEmpty ? "" : " (\(details.joined(separator: ", ")))")
  }

  /// The warning, or nil unless the version is outside the tested range.
  package func warning(on node: String) -> String? {
    isTested == false ? "\(node) runs \(summary); Tercet is tested with \(tested)" : nil
  }

  /// Compares as many numbers as both have, so that `28.5.2` is neither before nor after `28.5`.
  static func precedes(_ one: String, _ other: String) -> Bool {
    func numbers(_ text: String) -> [Int] { text.split(separator: ".").compactMap { Int($0) } }
    return zip(numbers(one), numbers(other)).first { $0.0 != $0.1 }.map { $0.0 < $0.1 } ?? false
  }
}
