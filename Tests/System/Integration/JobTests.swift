import Foundation
import Repository
import Testing

extension ThreeZones {
  @Suite struct Jobs {
    private static let directory = "\(Lab.directory)/jobs"

    /// A line of `tercet job history --json`.
    private struct Run: Decodable {
      struct Task: Decodable {
        var id: String
        var node: String
      }
      var run: Int
      var state: String
      var dueMilliseconds: Int
      var lastDueMilliseconds: Int
      var tasks: [Task]
    }

    @Test("a job due every 5 s starts once or is recorded, through a leader kill and a zone cut")
    func faults() async throws {
      try await Self.tick { zone in
        try await Self.killLeader()
        try await Self.cut(zone)
      }
    }

    @Test("the same through many kills, cuts of every zone, and the loss of all managers", .tags(.long))
    func manyFaults() async throws {
      try await Self.tick { zone in
        for _ in 0..<4 { try await Self.killLeader() }
        try await Self.cut(zone)
        for other in zone.others { try await Self.cut(other, holdsSlowJob: false) }
        for zone in Lab.Zone.allCases { try await Lab.run("kill", zone.rawValue) }
        // The outage has to span due times.
        try await Task.sleep(for: .seconds(12))
        for zone in Lab.Zone.allCases { try await Lab.run("start", zone.rawValue) }
        try await Self.awaitStart()
        #expect(try await Self.history("tick").contains { $0.state == "missed" })
      }
    }

    @Test("one-off jobs run at deploy; a failure shows in status, history and logs")
    func commands() async throws {
      try await Cluster.whole()
      try await Self.withStack(
        """
        services:
          cron: {image: "crazymax/swarm-cronjob:latest", environment: [TZ=Europe/Berlin]}
          migrate:
            image: example/shop:1
            entrypoint: [busybox, echo, migrated]
            healthcheck: {disable: true}
            deploy: {mode: global-job}
          pack:
            image: example/shop:1
            entrypoint: [busybox, sh, -c, "echo packing; exit 3"]
            healthcheck: {disable: true}
            deploy: {replicas: 0, labels: [swarm.cronjob.enable=true, swarm.cronjob.schedule=0 4 29 2 *]}
        """
      ) {
        let migrated = try await Self.history("migrate")
        #expect(migrated.map(\.state) == ["succeeded"] && migrated.first?.tasks.map(\.node) == ["a", "b"])
        let plan = try await Cluster.tercet("plan", "--stack", "jobs", "\(Self.directory)/stack.yml")
        #expect(plan.status == 0 && plan.errors.contains("swarm-cronjob is unnecessary"), "\(plan)")

        let run = try await Cluster.tercet("job", "run", "jobs/pack", "--timeout", "30s")
        #expect(run.status == 1 && run.errors.contains("exit code 3"), "\(run)")
        #expect(try await Cluster.status().problems.contains { $0.hasPrefix("job jobs/pack: run 1 failed") })
        let logs = try await Lab.exec(in: .c, "tercet", "job", "logs", "jobs/pack")
        #expect(logs.lines.count == 1 && logs.output.hasSuffix("packing\n"), "\(logs)")
        let list = try await Lab.exec(in: .c, "tercet", "job", "ls", "jobs")
        #expect(list.lines.count == 3 && list.output.contains("0 4 29 2 * (Europe/Berlin)"), "\(list)")
      }
    }

    // MARK: A job due every five seconds

    /// Each container leaves a file that is named after its task, which shows what really started.
    private static func tick(_ faults: (Lab.Zone) async throws -> Void) async throws {
      // Beside the secondary, so that the shared database does not fail over.
      let zone = try Cluster.zone(try await Cluster.whole().databases.first?.secondary)
      func service(_ name: String, sleeps: Int, skips: Bool, constraints: String) -> String {
        """
          \(name):
            image: example/shop:1
            user: "0"
            entrypoint: [busybox, sh, -c, "busybox mktemp /starts/\(name).$$TASK.XXXXXX; busybox sleep \(sleeps)"]
            environment: ["TASK={{.Task.ID}}"]
            healthcheck: {disable: true}
            stop_signal: SIGKILL
            volumes: ["\(directory):/starts"]
            deploy:
              replicas: 0
              placement: {constraints: [\(constraints)]}
              labels:
                - swarm.cronjob.enable=true
                - swarm.cronjob.schedule=*/5 * * * * *
                - swarm.cronjob.skip-running=\(skips)
                - tercet.movable=true

        """
      }
      try await withStack(
        "services:\n" + service("tick", sleeps: 0, skips: false, constraints: "")
          + service("slow", sleeps: 7, skips: true, constraints: "node.zone == \(zone)")
      ) {
        try await awaitStart()
        try await faults(zone)
        for job in ["tick", "slow"] { try await checkRecords(of: job) }
      }
      try await Cluster.whole(within: .seconds(90))
      // The example's task has left the zone; this spreads it again without waiting for the rebalancing.
      try await Shop.scale(to: 1)
      try await Shop.scale(to: 2)
    }

    private static func killLeader() async throws {
      var leader: String?
      try await eventually("there is a leader", within: .seconds(30)) {
        leader = try? await Cluster.status().leader?.name
        return leader != nil
      }
      let zone = try Cluster.zone(leader)
      // Around a due time, when its entries are on their way.
      let phase = Int(Date().timeIntervalSince1970 * 1_000) % 5_000
      try await Task.sleep(for: .milliseconds((9_900 - phase) % 5_000))
      try await Lab.run("kill", zone.rawValue)
      try await awaitStart()
      try await Lab.run("start", zone.rawValue)
    }

    private static func cut(_ zone: Lab.Zone, holdsSlowJob: Bool = true) async throws {
      if holdsSlowJob { try await awaitStart(of: "slow") }
      try await Lab.run("cut", zone.rawValue)
      for _ in 0..<2 { try await awaitStart() }
      if holdsSlowJob {
        try await eventually("the run in the cut zone makes the next one skip", within: .seconds(10)) {
          try await history("slow").suffix(2).map(\.state) == ["running", "skipped"]
        }
      }
      try await Lab.run("heal")
      try await awaitStart(of: "slow")
    }

    private static func checkRecords(of job: String) async throws {
      let started = starts(of: job)
      let runs = try await history(job)
      let due = runs.flatMap { stride(from: $0.dueMilliseconds, through: $0.lastDueMilliseconds, by: 5_000) }
      let (first, last) = (try #require(due.first), try #require(due.last))
      #expect(due == Array(stride(from: first, through: last, by: 5_000)), "each due time has one record")
      #expect(Double(last) / 1_000 > Date().timeIntervalSince1970 - 15, "the records reach the present")
      #expect(Set(started).count == started.count, "no task started twice: \(started)")
      #expect(runs.allSatisfy { $0.tasks.count <= 1 }, "no due time has two tasks")
      #expect(Set(started).isSubset(of: runs.flatMap(\.tasks).map(\.id)), "every start has a record")
      let succeeded = runs.filter { $0.state == "succeeded" }.flatMap(\.tasks).map(\.id)
      #expect(!succeeded.isEmpty && Set(succeeded).isSubset(of: starts(of: job)), "every success had a start")
      let states = Dictionary(grouping: runs, by: \.state).map { "\($0.value.count) \($0.key)" }.sorted()
      print(
        "\(job): \(due.count) due times, \(started.count) starts; records: \(states.joined(separator: ", "))")
    }

    /// The tasks that have started, once for each start.
    private static func starts(of job: String) -> [String] {
      let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
      return names.map { $0.split(separator: ".") }.filter { $0.first == job[...] }.map { String($0[1]) }
    }

    private static func awaitStart(of job: String = "tick") async throws {
      let before = starts(of: job).count
      try await eventually("\(job) starts again", within: .seconds(45)) { starts(of: job).count > before }
    }

    // MARK: Helpers

    private static func history(_ job: String) async throws -> [Run] {
      try await Lab.exec(in: .c, "tercet", "job", "history", "jobs/\(job)", "--json").lines.map {
        try JSONDecoder().decode(Run.self, from: Data($0.utf8))
      }
    }

    private static func withStack(_ text: String, _ body: () async throws -> Void) async throws {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try text.write(toFile: "\(directory)/stack.yml", atomically: true, encoding: .utf8)
      do {
        try await Lab.exec(
          in: .c, "tercet", "deploy", "--stack", "jobs", "\(directory)/stack.yml", "--timeout", "60s")
        try await body()
      } catch {
        Issue.record(error)
        try await Lab.run("heal")
        for zone in Lab.Zone.allCases { _ = try? await Lab.run("start", zone.rawValue) }
      }
      try await Lab.exec(in: .c, "tercet", "remove", "jobs", "-y")
      for zone in Lab.Zone.data {
        try await eventually("the jobs' containers in zone \(zone) are removed", within: .seconds(60)) {
          try await Lab.exec(in: zone, "docker", "ps", "--all", "--quiet", "--filter", "name=jobs_").lines
            .isEmpty
        }
      }
      try FileManager.default.removeItem(atPath: directory)
    }
  }
}
