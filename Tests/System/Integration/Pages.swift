import Foundation

/// Pages that are edited, purged and looked at: an application behind both Varnish that tells the edition of each
/// page, so that a stale one can be told from a fresh one. See `purging.py`.
struct Pages: Sendable {
  let count: Int

  private static let script = "\(Lab.repository)/Tests/System/Integration/purging.py"
  private static let directory = "\(Lab.directory)/pages"
  private static let editions = "\(directory)/editions"
  private static let acked = "\(directory)/acked"
  private static let port = "8999"
  static let zoneEndpointPort = "7480"

  /// Puts the application behind both Varnish for the length of `body`; the lab's own is back afterwards.
  static func served(_ count: Int, _ body: (Pages) async throws -> Void) async throws {
    try await Cluster.whole()
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    // Varnish's own user reads it.
    try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: directory)
    let rules = """
      vcl 4.1;
      include "\(Lab.repository)/deploy/varnish/tercet-xkey.vcl";
      include "\(Lab.repository)/deploy/varnish/tercet.vcl";
      backend pages { .host = "127.0.0.1"; .port = "\(port)"; }

      """
    try rules.write(toFile: "\(directory)/pages.vcl", atomically: true, encoding: .utf8)
    for zone in Lab.Zone.data {
      try await Lab.bash(
        in: zone,
        "python3 \(script) origin \(port) \(editions) >/dev/null 2>&1 & echo $! >\(directory)/origin-\(zone)")
      try await use("pages", in: zone)
    }
    let pages = Pages(count: count)
    do {
      try await body(pages)
    } catch {
      await restore()
      throw error
    }
    await restore()
  }

  private static func restore() async {
    for zone in Lab.Zone.data {
      _ = try? await Lab.bash(in: zone, "kill $(cat \(directory)/origin-\(zone))")
      _ = try? await use("boot", in: zone)
    }
  }

  /// - Parameter rules: `pages`, or `boot`, which Varnish was started with.
  static func use(_ rules: String, in zone: Lab.Zone) async throws {
    let admin = "varnishadm -T 127.0.0.1:6082 -S \(Lab.directory)/\(zone)/varnish/secret"
    let load =
      rules == "boot" ? "" : "\(admin) vcl.load \(rules) \(directory)/\(rules).vcl >/dev/null 2>&1 || true;"
    try await Lab.bash(in: zone, "\(load) \(admin) vcl.use \(rules)")
  }

  /// Every page into both caches.
  func fill() async throws {
    for zone in Lab.Zone.data {
      try await Lab.exec(in: zone, "python3", Self.script, "fill", "\(zone.address)", "\(count)")
    }
  }

  /// The purged pages that a zone's Varnish still serves: a line for each page. A page that was being fetched
  /// during its purge is purged again when it is there; that may be a moment later.
  func stale(at zone: Lab.Zone) async throws -> [String] {
    let deadline = ContinuousClock.now + .seconds(3)
    while true {
      let lines = try await Lab.exec(
        in: zone, "python3", Self.script, "check", "\(zone.address)", "\(count)", Self.acked
      ).lines
      guard !lines.isEmpty, ContinuousClock.now < deadline else { return lines }
    }
  }

  /// Edits pages of its own and purges them at the zone endpoint for the given time; returns how many were
  /// answered 200.
  func edit(
    in zone: Lab.Zone, pages: Range<Int>, connections: Int, seconds: Int
  ) async throws -> Int {
    let answered = try await Lab.exec(
      in: zone, "python3", Self.script, "edit", zone.address, Self.zoneEndpointPort, Self.editions,
      Self.acked,
      "\(pages.lowerBound)", "\(pages.count)", "\(connections)", "\(seconds)")
    return Int(answered.output.split(separator: " ").first ?? "") ?? 0
  }

  /// Asks the zone's Varnish for pages for so long: any, or those that `edit` edits again and again.
  func visit(in zone: Lab.Zone, seconds: Int, onlyBusy: Bool = false) async throws {
    try await Lab.exec(
      in: zone, "python3", Self.script, "visit", "\(zone.address)", "\(count)", "\(seconds)",
      onlyBusy ? "busy" : "all")
  }

  /// Edits every page in a Zope with the real plone.cachepurging, which purges it at a zone endpoint; returns
  /// what its worker had to say of failures.
  /// - Parameter hasVirtualHosts: whether Plone is set to name the public address in the paths that it purges.
  func purgeAsPlone(
    at zone: Lab.Zone, hasVirtualHosts: Bool, python: String
  ) async throws -> [String] {
    let finished = try await Lab.exec(
      in: zone, python, Self.script, "plone", zone.address, Self.zoneEndpointPort, Self.editions, Self.acked,
      "\(count)", hasVirtualHosts ? "virtual" : "plain")
    guard finished.lines.last == "purged \(count)" else {
      throw ShellError(description: "plone.cachepurging did not come to its end: \(finished.output)")
    }
    return finished.lines.dropLast()
  }

  /// Waits until both caches have applied everything.
  static func applied(within limit: Duration = .seconds(60)) async throws {
    try await eventually("both caches have applied every purge", within: limit) {
      let caches = try await Cluster.status().caches
      return caches.count == 2 && caches.allSatisfy { $0.reachable && $0.lag == 0 }
    }
  }
}
