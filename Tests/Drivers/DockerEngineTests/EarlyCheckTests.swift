import Cluster
import DockerEngine
import Foundation
import Testing
import Timing

extension RealContainers {
  @Suite("health checks ahead of their interval")
  struct EarlyChecks {
    private func check(_ launch: TaskLaunch, in lab: Lab) async -> ActionResult {
      await lab.engine.perform(checkTask: launch.task.id, containerName: launch.task.containerName)
    }

    @Test(
      "a check runs with the container's user, environment and directory, and the engine does not count it",
      arguments: [["CMD-SHELL"], ["CMD", "/bin/sh", "-c"]])
    func environment(form: [String]) async throws {
      try await Lab.with { lab in
        let (directory, mount) = try lab.shareDirectory()
        let line = "test $(busybox id -u) = 1234 && test -e $FILE"
        let launch = lab.launch(1, "sleep 100") { template in
          template.mounts = [mount]
          template.user = "1234"
          template.workingDirectory = "/out"
          template.environment = [Setting("FILE", "ok")]
          template.healthcheck = Healthcheck(test: form + [line], interval: .seconds(600), retries: 1)
        }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        #expect(await check(launch, in: lab) == .failedCheck)
        try Data().write(to: URL(filePath: "\(directory)/ok"))
        #expect(await check(launch, in: lab) == .done)
        try await lab.watching { sightings in
          let seen = try await sightings.wait(for: launch, "it is inspected") { $0.earlyCheck == .pending }
          #expect(seen.health == .starting && seen.failedCheckMilliseconds == 0)
          #expect(seen.checkRules.interval == .seconds(600) && seen.checkRules.retries == 1)
        }
      }
    }

    @Test("a check that would pass after its timeout fails")
    func timeout() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 100") { template in
          template.healthcheck = Healthcheck(
            test: ["CMD-SHELL", "sleep 2"], interval: .seconds(600), timeout: .milliseconds(500))
        }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        #expect(await check(launch, in: lab) == .failedCheck)
      }
    }

    @Test("a failed check of the engine's own is seen while the container is still starting")
    func ownFailure() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 100") { template in
          template.healthcheck = Healthcheck(
            test: ["CMD-SHELL", "exit 1"], interval: .milliseconds(200), retries: 10_000)
        }
        try await lab.watching { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          let seen = try await sightings.wait(for: launch, "a check fails") { $0.failedCheckMilliseconds > 0 }
          #expect(seen.health == .starting)
        }
      }
    }
  }
}
