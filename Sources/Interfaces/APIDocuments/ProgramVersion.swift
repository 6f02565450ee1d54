/// A program that a node manages, with the version that it runs now. Property names are the JSON keys.
public struct ProgramVersion: Hashable, Codable, Sendable {
  /// The programs, and the only definition of their tested versions.
  package enum Program: String {
    case docker, haproxy, varnish, postgres, pgbackrest, lego, restic

    /// A version is compared by as many of its numbers as the bounds have.
    fileprivate var tested: (oldest: [Int], newest: [Int]) {
      switch self {
      case .docker: ([20, 10], [28, 5])
      case .haproxy: ([2, 6], [3, 2])
      case .varnish: ([7, 1], [7, 7])
      case .postgres: ([15], [18])
      case .pgbackrest: ([2, 45], [2, 55])
      case .lego: ([4, 9], [4, 35])
      case .restic: ([0, 14], [0, 18])
      }
    }

    fileprivate var title: String {
      switch self {
      case .docker: "Docker"
      case .haproxy: "HAProxy"
      case .varnish: "Varnish"
      case .postgres: "Postgres"
      case .pgbackrest: "pgBackRest"
      case .lego: "lego"
      case .restic: "restic"
      }
    }
  }

  /// `docker`, `haproxy`, `varnish`, `postgres`, `pgbackrest`, `lego` or `restic`.
  public var name: String
  /// Its numbers, such as `20.10.24`; missing if there is an `error`.
  public var version: String?
  /// The version that a restart would run; missing unless it differs.
  public var installedVersion: String?
  /// Why the version is unknown.
  public var error: String?
  /// The versions that the node's `tercetd` was tested with, such as `20.10 to 28.5`.
  public var tested: String
  /// Missing if there is an `error`.
  public var isTested: Bool?
  /// Docker only: `classic` or `containerd`.
  public var imageStore: String?
  /// Docker only: `iptables` or `nftables`, and `+firewalld` if the engine reports that.
  public var firewallBackend: String?

  /// - Parameter text: the program's own words; the first number in them begins the version.
  package init(_ program: Program, text: String) {
    let parts = text.drop { !$0.isNumber }.prefix { $0.isNumber || $0 == "." }.split(separator: ".")
    let numbers = parts.compactMap { Int($0) }
    self.init(program, error: "its answer has no version number")
    guard !numbers.isEmpty else { return }
    let (oldest, newest) = program.tested
    let compared = numbers.prefix(oldest.count)
    error = nil
    version = parts.joined(separator: ".")
    isTested = !compared.lexicographicallyPrecedes(oldest) && !newest.lexicographicallyPrecedes(compared)
  }

  package init(_ program: Program, error: String) {
    name = program.rawValue
    self.error = error
    tested = "\(Self.text(program.tested.oldest)) to \(Self.text(program.tested.newest))"
  }

  /// - Parameter installed: the words of the program on the disk, if they are known.
  package init(_ program: Program, text: String, installed: String?) {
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
  package var title: String { Program(rawValue: name)?.title ?? name }

  /// Such as `Docker 28.5.2 (containerd image store, iptables)`.
  package var summary: String {
    let details = [imageStore.map { "\($0) image store" }, firewallBackend].compactMap(\.self)
    return "\(title) \(version ?? "?")" + (details.isEmpty ? "" : " (\(details.joined(separator: ", ")))")
  }

  /// Nil unless the version is outside the tested range.
  package func warning(on node: String) -> String? {
    isTested == false ? "\(node) runs \(summary); Tercet is tested with \(tested)" : nil
  }

  private static func text(_ numbers: [Int]) -> String { numbers.map(String.init).joined(separator: ".") }
}
