import Cluster
import DockerEngine
import Foundation
import Testing
import Timing

extension RealContainers {
  @Test(
    "containers that hang hold each other up no longer than one alone, and are reported from the container list"
  )
  func hanging() async throws {
    try await Lab.with { lab in
      let launches = (1...4).map { id in
        lab.launch(id, "sleep 1000") {
          $0.healthcheck = Healthcheck(
            test: ["CMD", "/bin/test", "-e", "/bin"], interval: .milliseconds(200))
        }
      }
      var known: [ContainerObservation] = []
      try await lab.watching { sightings in
        for launch in launches {
          #expect(await lab.engine.perform(runTask: launch) == .done)
          known.append(try await sightings.wait(for: launch, "it is healthy") { $0.health == .healthy })
        }
      }
      try await lab.hanging(known.map(\.container)) {
        let started = ContinuousClock.now
        try await lab.watching { sightings in
          try await eventually("a report") { sightings.count > 0 }
          #expect(ContinuousClock.now - started < .seconds(8))
          // A list does not tell when they were started, nor the settings of their checks.
          for index in known.indices {
            known[index].startedMilliseconds = 0
            known[index].checkTime = .zero
          }
          #expect(sightings.last == .containers(known))
        }
      }
    }
  }
}

extension Lab {
  /// The engine does not answer questions about a container that it is just pausing, which takes as long as the process
  /// beside the container stands still.
  fileprivate func hanging(_ containers: [String], _ body: () async throws -> Void) async throws {
    let keepers = try containers.map { try #require(keeper(of: $0)) }
    for keeper in keepers { kill(keeper, SIGSTOP) }
    defer { for keeper in keepers { kill(keeper, SIGCONT) } }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for container in containers {
        group.addTask { [engine] in
          for word in ["pause", "unpause"] {
            let request = EngineRequest(.post, "/containers/\(container)/\(word)", what: "\(word) it")
            try await engine.client.send(request.timeout(.seconds(60))).accept()
          }
        }
      }
      for container in containers {
        try await eventually("it hangs") {
          do { _ = try await engine.details(of: container, within: .milliseconds(200)) } catch { return true }
          return false
        }
      }
      try await body()
      for keeper in keepers { kill(keeper, SIGCONT) }
      try await group.waitForAll()
    }
  }

  private func keeper(of container: String) -> pid_t? {
    let processes = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    return processes.compactMap { pid_t($0) }.first { process in
      let line = FileManager.default.contents(atPath: "/proc/\(process)/cmdline") ?? Data()
      let words = line.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
      return words.first?.contains("containerd-shim") == true && words.contains(container)
    }
  }
}
