import Foundation
import Testing

extension ThreeZones {
  @Suite struct Volumes {
    private static let service = "notes/store"
    private static let file = "\(Lab.directory)/notes.yml"

    @Test(
      "a single task with a named volume waits for its node's manager, and moves only when it is released")
    func managerAway() async throws {
      // Beside the secondary, so that the shared database does not fail over.
      let home = try Cluster.zone(try await Cluster.whole().databases.first?.secondary)
      do {
        try await Self.deploy(constraints: "node.zone == \(home)")
        try await Self.deploy(constraints: "")
        try await Self.check(home: home, other: home == .a ? .b : .a)
      } catch {
        Issue.record(error)
      }
      try await Lab.run("start", home.rawValue)
      try await Self.remove()
    }

    private static func check(home: Lab.Zone, other: Lab.Zone) async throws {
      let container = try #require(try await Container.running(service, in: home).first)
      try await Lab.exec(in: home, "docker", "exec", container.id, "sh", "-c", "echo kept > /data/note")

      try await Lab.run("kill", home.rawValue)
      try await eventually("the service without a volume has moved", within: .seconds(30)) {
        try await Container.running("notes/worker", in: other).count == 1
      }
      let problems = try await Cluster.status().problems
      let wait = "service \(service) waits for node \(home), which holds its data (notes_data) and is lost"
      #expect(problems.contains { $0.hasPrefix(wait) }, "\(problems)")
      #expect(try await Container.running(service, in: other) == [])

      try await Lab.run("start", home.rawValue)
      try await Cluster.whole()
      #expect(try await Container.running(service, in: home) == [container])
      #expect(
        try await Lab.exec(in: home, "docker", "exec", container.id, "head", "/data/note").lines == ["kept"])

      try await Lab.exec(in: .c, "tercet", "release", service, "-y", "--timeout", "30s")
      #expect(try await Container.running(service, in: other).count == 1)
    }

    private static func deploy(constraints: String) async throws {
      try """
      services:
        worker: &idle
          image: example/shop:1
          entrypoint: [busybox, sleep, "600"]
          user: "0"
          stop_signal: SIGKILL
          deploy: {placement: {constraints: [\(constraints)]}}
        store:
          <<: *idle
          volumes: ["data:/data"]
      volumes: {data: {}}

      """.write(toFile: file, atomically: true, encoding: .utf8)
      try await Lab.exec(in: .c, "tercet", "deploy", "--stack", "notes", file, "--timeout", "30s")
    }

    private static func remove() async throws {
      try await Lab.exec(in: .c, "tercet", "remove", "notes", "-y")
      for zone in Lab.Zone.data {
        try await eventually("the volume in zone \(zone) is removed", within: .seconds(20)) {
          try await Lab.attempt(in: zone, ["docker", "volume", "rm", "--force", "notes_data"]).status == 0
        }
      }
      try FileManager.default.removeItem(atPath: file)
      // The example's task has left the zone too; this spreads it again without waiting for the rebalancing.
      try await Cluster.whole()
      try await Shop.scale(to: 1)
      try await Shop.scale(to: 2)
    }
  }
}
