import Foundation
import Repository
import Testing

extension ThreeZones {
  @Suite struct ZoneEndpointCases {
    @Test("of 10,000 PURGE over 64 connections at each zone endpoint none is lost", .tags(.long))
    func manyPurges() async throws {
      try await Cluster.whole()

      let measured = try await Lab.script("deploy/bench/door", "--purges-only")

      #expect(measured.status == 0, "\(measured.errors)")
      let answered = measured.lines.dropFirst(2).map { $0.split(separator: " ")[2] }
      #expect(answered == ["10000", "10000", "10000"], "\(measured.output)")
    }

    @Test("PURGE at one zone endpoint makes the page a miss in both zones")
    func purgeAtEndpoint() async throws {
      try await Cluster.whole()
      let path = try await Shop.cacheNewPage()

      let answer = try await Lab.exec(
        in: .a, "curl", "--silent", "--output", "/dev/null", "--write-out", "%{http_code}", "--request",
        "PURGE",
        "--header", "Host: \(Shop.host)", "http://\(Lab.Zone.a.address):7480\(path)")

      #expect(answer.output == "200")
      for zone in Lab.Zone.data {
        try await eventually("zone \(zone) has purged the page", within: .seconds(10)) {
          try await Shop.page(at: zone, path: path).isMiss
        }
      }
    }

    @Test(
      "an address in Zope's long form makes the page a miss in both zones, under the host that it names",
      .tags(.long))
    func longAddress() async throws {
      try await Cluster.whole()
      let path = try await Shop.cacheNewPage()

      let answer = try await Self.purge(
        "http://\(Lab.Zone.a.address):7480/VirtualHostBase/http/\(Shop.host):80/shop/VirtualHostRoot\(path)"
      )

      #expect(answer == "200")
      for zone in Lab.Zone.data {
        try await eventually("zone \(zone) has purged the page", within: .seconds(10)) {
          try await Shop.page(at: zone, path: path).isMiss
        }
      }
    }

    @Test(
      "who comes from a network that may not purge is refused, one address or a batch, and nothing changes")
    func otherNetwork() async throws {
      try await Cluster.whole()
      let path = try await Shop.cacheNewPage()
      // An address of zone c that no list of networks has (RFC 5737), to which the other zones know the way.
      let outsider = "192.0.2.7"
      try await Lab.bash(in: .c, "ip address replace \(outsider)/32 dev lo")
      for zone in Lab.Zone.data {
        try await Lab.bash(in: zone, "ip route replace \(outsider) via \(Lab.Zone.c.address)")
      }

      var answers: [String] = []
      for zone in Lab.Zone.allCases {
        let zoneEndpoint = "http://\(zone.address):7480"
        answers.append(try await Self.purge("\(zoneEndpoint)\(path)", "--interface", outsider))
        let batch = #"{"urls": ["http://\#(Shop.host)\#(path)"], "bans": ["obj.status == 200"]}"#
        answers.append(
          try await Self.status("--interface", outsider, "--data", batch, "\(zoneEndpoint)/v1/purge"))
      }

      #expect(answers == Array(repeating: "403", count: 6))
      for zone in Lab.Zone.data {
        #expect(try await Shop.page(at: zone, path: path).isHit, "zone \(zone)")
      }
      try await Lab.bash(in: .c, "ip address delete \(outsider)/32 dev lo")
      for zone in Lab.Zone.data {
        try await Lab.bash(in: zone, "ip route delete \(outsider)")
      }
    }

    @Test(
      "a load balancer that asks /cache leaves out a Varnish that serves and cannot be purged, for that long",
      .tags(.long))
    func outOfService() async throws {
      try await Cluster.whole()
      let path = try await Shop.cacheNewPage()
      try await Balancer.run(asking: path) { balancer in
        try await eventually("visitors are sent to both zones", within: .seconds(10)) {
          try await balancer.zones() == ["a", "b"]
        }
        let rule = "INPUT --protocol tcp --dport 6083 --jump DROP"
        try await Lab.bash(in: .b, "iptables --wait --insert \(rule)")
        do {
          #expect(try await Cluster.tercet("purge", "--no-wait", "http://\(Shop.host)\(path)").status == 0)
          // The lab tolerates ten seconds.
          try await eventually("visitors are sent to zone a alone", within: .seconds(25)) {
            try await balancer.zones() == ["a"]
          }
          #expect(try await Shop.page(at: .b, path: path).isHit, "the other goes on serving what was purged")
        } catch {
          try await Lab.bash(in: .b, "iptables --wait --delete \(rule)")
          throw error
        }
        try await Lab.bash(in: .b, "iptables --wait --delete \(rule)")
        var first: String?
        try await eventually("visitors are sent to both zones again", within: .seconds(25)) {
          first = try await balancer.answers().first { $0.hasPrefix("b ") }
          return first != nil
        }
        #expect(first == "b MISS", "and not before it is purged")
      }
      try await Cluster.whole()
    }

    private static func purge(_ address: String, _ options: String...) async throws -> String {
      try await status(options + ["--request", "PURGE", "--header", "Host: \(Shop.host)", address])
    }

    private static func status(_ options: String...) async throws -> String { try await status(options) }

    /// The status that a request from zone c gets.
    private static func status(_ options: [String]) async throws -> String {
      let command = [
        "curl", "--silent", "--max-time", "5", "--output", "/dev/null", "--write-out", "%{http_code}",
      ]
      return try await Lab.attempt(in: .c, command + options).output
    }
  }
}

/// A load balancer in zone c, before the Varnish of both others, that asks each zone endpoint whether it may
/// serve.
private struct Balancer {
  private static let address = "127.0.0.1:6990"
  let path: String

  static func run(asking path: String, _ body: (Balancer) async throws -> Void) async throws {
    let file = "\(Lab.directory)/balancer"
    let servers = Lab.Zone.data.map { "  server \($0) \($0.address):6081 check port 7480 inter 200ms" }
    let configuration = """
      defaults
        mode http
        timeout connect 2s
        timeout client 5s
        timeout server 5s
      listen pages
        bind \(address)
        balance roundrobin
        option httpchk GET /cache
        http-response set-header X-Zone %s
      \(servers.joined(separator: "\n"))

      """
    try configuration.write(toFile: "\(file).cfg", atomically: true, encoding: .utf8)
    try await Lab.exec(in: .c, "haproxy", "-D", "-f", "\(file).cfg", "-p", "\(file).pid")
    let stop = "kill $(cat \(file).pid); rm \(file).cfg \(file).pid"
    do {
      try await body(Balancer(path: path))
    } catch {
      try await Lab.bash(in: .c, stop)
      throw error
    }
    try await Lab.bash(in: .c, stop)
  }

  /// The zones that answer ten visitors.
  func zones() async throws -> [String] {
    Set(try await answers().map { String($0.prefix(1)) }).sorted()
  }

  /// Which zone answers each of ten visitors, one after the other, and whether from its cache: `a HIT`.
  func answers() async throws -> [String] {
    let visit =
      "curl --silent --max-time 5 --output /dev/null --write-out '%header{x-zone} %header{x-cache}\\n' "
      + "--header 'Host: \(Shop.host)'"
    return try await Lab.bash(in: .c, "for n in $(seq 10); do \(visit) 'http://\(Self.address)\(path)'; done")
      .lines
  }
}
