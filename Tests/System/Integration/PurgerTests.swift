import Foundation
import Testing

extension ThreeZones {
  @Suite struct PurgerByName {
    private static let stack = "purged"
    private static let directory = "\(Lab.directory)/purged"

    @Test("PURGE http://purger from a container reaches both caches, also one that is cut off meanwhile")
    func purgeByName() async throws {
      try await Cluster.whole()
      do {
        try await Self.deploy()
        try await Self.check()
      } catch {
        try await Self.remove()
        throw error
      }
      try await Self.remove()
    }

    private static func check() async throws {
      try await caughtUp()
      let (first, second) = (try await editions("/first"), try await editions("/second"))
      try await purge("/first")
      try await eventually("both caches are purged", within: .seconds(20)) {
        try await editions("/first").isDisjoint(with: first)
      }
      #expect(try await editions("/second") == second)

      try await Lab.run("cut", "b")
      try await purge("/second")
      #expect(second.contains(try await edition("/second", in: .b)), "zone b has not heard of it")
      try await Lab.run("heal")
      try await eventually("no zone serves the old page", within: .seconds(60)) {
        (try? await editions("/second"))?.isDisjoint(with: second) == true
      }
      try await caughtUp()
    }

    private static func caughtUp() async throws {
      try await eventually("both caches are healthy", within: .seconds(60)) {
        let status = try await Cluster.status()
        return status.caches.count { $0.name.hasPrefix(stack) && $0.reachable && $0.lag == 0 } == 2
          && !status.problems.contains { $0.contains(stack) }
      }
    }

    private static func purge(_ path: String) async throws {
      try await eventually("the purge is committed", within: .seconds(30)) {
        (try? await curl("-X PURGE -w '%{http_code}' http://purger\(path)", in: .a)) == "200"
      }
    }

    private static func editions(_ path: String) async throws -> Set<String> {
      [try await edition(path, in: .a), try await edition(path, in: .b)]
    }

    private static func edition(_ path: String, in zone: Lab.Zone) async throws -> String {
      try await curl("-H 'Host: site.example' -w '%header{x-edition}' http://127.0.0.1\(path)", in: zone)
    }

    /// Runs in the zone's Varnish container.
    private static func curl(_ arguments: String, in zone: Lab.Zone) async throws -> String {
      try await Lab.bash(
        in: zone,
        "docker exec $(docker ps -q -f name=\(stack)_varnish) curl -fsS -m 5 -o /dev/null \(arguments)"
      ).output
    }

    /// Varnish makes up the pages itself, each fetch with a new edition.
    private static let rules = """
      vcl 4.1;
      import std;
      backend default none;
      acl purge { "172.16.0.0"/12; }
      sub vcl_recv {
        if (req.method == "PURGE") {
          if (client.ip !~ purge) { return (synth(405)); }
          return (purge);
        }
      }
      sub vcl_backend_error {
        set beresp.status = 200;
        set beresp.ttl = 1h;
        set beresp.http.x-edition = std.random(0, 1000000000);
        return (deliver);
      }

      """

    private static func deploy() async throws {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try rules.write(toFile: "\(directory)/site.vcl", atomically: true, encoding: .utf8)
      try """
      x-purger: purger
      services:
        purger:
          image: example/never-pulled
          environment: {PURGER_SERVICE_NAME: varnish, PURGER_PUBLIC_SITES: "['site.example']"}
        varnish:
          image: example/varnish:1
          command: varnishd -F -n /tmp/varnish -f /rules/site.vcl -a :80 -T none -s malloc,32m -j none
          volumes: ["/usr:/usr:ro", "\(directory):/rules:ro"]
          deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}

      """.write(toFile: "\(directory)/stack.yml", atomically: true, encoding: .utf8)
      try await CachesInContainers.importImage()
      try await Lab.exec(
        in: .c, "tercet", "deploy", "--stack", stack, "\(directory)/stack.yml", "--timeout", "60s")
    }

    private static func remove() async throws {
      try await Lab.run("heal")
      _ = try await Cluster.tercet("remove", stack, "-y")
      try await Cluster.whole()
      try? FileManager.default.removeItem(atPath: directory)
    }
  }
}
