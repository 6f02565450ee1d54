import Cluster
import Foundation
import Testing
import Timing

@testable import DockerEngine

extension RealContainers {
  @Suite("what the kernel shows of a container")
  struct Progress {
    /// A web server whose check fails unless `/out/ok` exists.
    private func server(in lab: Lab, _ mount: Mount) -> TaskLaunch {
      lab.launch(1, "echo page > /tmp/index.html; httpd -f -p 8080 -h /tmp") { template in
        template.mounts = [mount]
        template.healthcheck = Healthcheck(
          test: ["CMD", "/bin/sh", "-c", "test -e /out/ok"],
          interval: .milliseconds(200), timeout: .seconds(5), retries: 2)
      }
    }

    @Test("an unhealthy container stalls except while it answers others, and a healthy one causes no reports")
    func stall() async throws {
      try await Lab.with { lab in
        let (directory, mount) = try lab.shareDirectory()
        let launch = server(in: lab, mount)
        try await lab.watchingProcesses { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          let stalled = try await sightings.wait(for: launch, "it stalls") {
            $0.stall ?? .zero >= .seconds(2)
          }
          #expect(stalled.health == .unhealthy && stalled.checkTime == .milliseconds(10_400))
          let address = try #require(stalled.address)
          let visitor = lab.launch(
            2, service: "visitor",
            "for n in $(seq 600); do wget -q -O /dev/null http://\(address):8080/; sleep 0.1; done")
          #expect(await lab.engine.perform(runTask: visitor) == .done)
          try await sightings.wait(for: launch, "short requests are progress") { $0.stall == .zero }
          #expect(await lab.remove(visitor) == .done)
          try await sightings.wait(for: launch, "it stalls again") { $0.stall ?? .zero >= .seconds(2) }

          try Data().write(to: URL(filePath: "\(directory)/ok"))
          let healthy = try await sightings.wait(for: launch, "it recovers") { $0.health == .healthy }
          #expect(healthy.stall == nil && healthy.listensOnPort)
          let count = sightings.count
          try await Task.sleep(for: Swift.Duration.seconds(2))
          #expect(sightings.count == count)
        }
      }
    }

    @Test("a restarted driver knows the listeners at once, and begins the stall at zero")
    func restart() async throws {
      try await Lab.with { lab in
        let launch = server(in: lab, try lab.shareDirectory().mount)
        try await lab.watchingProcesses { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          try await sightings.wait(for: launch, "it stalls") { $0.stall ?? .zero >= .seconds(4) }
        }
        try await lab.watchingProcesses { sightings in
          let first = try await sightings.wait(for: launch, "it is seen") { _ in true }
          #expect(first.listensOnPort)
          #expect(try #require(first.stall) < .seconds(4))
        }
      }
    }

    @Test("a container whose process cannot be seen has no stall")
    func invisible() async throws {
      try await Lab.with { lab in
        let launch = server(in: lab, try lab.shareDirectory().mount)
        try await lab.watching { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          let seen = try await sightings.wait(for: launch, "the check fails") { $0.health == .unhealthy }
          #expect(seen.stall == nil && seen.listeners == nil)
        }
      }
    }

    @Test(
      "a memory limit that is set later on the engine's parent cgroup is reported, and only when it changes")
    func memoryLimit() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 100")
        try await lab.watchingProcesses { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          let seen = try await sightings.wait(for: launch, "it runs") { $0.condition == .running }
          let number = try #require(try await lab.details(launch).state.process)
          let processes = try lab.fixture.processDirectory()
          let process = try #require(ContainerProcess(number, container: seen.container, in: processes))
          let group = try #require(MemoryGroup.parent(of: process))
          try #require(
            group.path.last?.hasPrefix("tercet-tests-") == true, "only the tests' own group is changed")
          let file = URL(
            filePath: ([group.mountPoint] + group.path + [group.limitFile]).joined(separator: "/"))
          let before = group.lowestLimitBytes
          let original = try String(contentsOf: file, encoding: .utf8)
          let limit: Int64 = 1 << 30
          try Data("\(limit)".utf8).write(to: file)
          defer { try? Data(original.utf8).write(to: file) }
          try await eventually(within: 25, "the limit is reported") { sightings.memoryLimits.last == limit }
          try Data(original.utf8).write(to: file)
          #expect(await lab.remove(launch) == .done)
          try await eventually(within: 25, "its end is reported") { sightings.memoryLimits.last == before }
          #expect(sightings.memoryLimits.count { $0 == limit } == 1)
        }
      }
    }
  }
}
