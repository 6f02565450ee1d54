import Cluster
import DockerEngine
import Foundation
import Logging
import Testing
import Timing

extension RealContainers {
  @Suite("an engine that is away")
  struct Absence {
    @Test("its end is noticed, its return too, and what ended meanwhile is seen")
    func restart() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 1000")
        #expect(await lab.engine.perform(runTask: launch) == .done)
        let worker = lab.launch(3, "trap 'exit 0' TERM; while true; do sleep 0.1; done")
        #expect(await lab.engine.perform(runTask: worker) == .done)
        let job = lab.launch(4, "exit 0")
        #expect(await lab.engine.perform(runTask: job) == .done)
        try await lab.watching { sightings in
          try await sightings.wait(for: launch, "it runs") { $0.condition == .running }
          try await sightings.wait(for: job, "the job has done its work") { $0.condition.isExit(0) }
          try lab.fixture.stop()
          try await eventually("the engine's end is reported") {
            if case .unavailable(.containers, let reason) = sightings.last {
              reason.encoded.contains("Docker")
            } else {
              false
            }
          }
          #expect(await lab.remove(launch).failure?.contains("Docker") == true)
          try lab.fixture.start()
          try await sightings.wait(for: launch, "the container is seen to have ended") {
            if case .exited = $0.condition { true } else { false }
          }
          try await sightings.wait(for: worker, "exiting with 0 on the engine's stop is not completion") {
            $0.condition.isExit(143)
          }
          let next = lab.launch(2, "sleep 1000")
          #expect(await lab.engine.perform(runTask: next) == .done)
          try await sightings.wait(for: next, seconds: 2, "events flow again") { $0.condition == .running }
        }
      }
    }
  }

  @Test("a launch that finds the engine away goes on when it is back")
  func launchDuringRestart() async throws {
    try await Lab.with { lab in
      let launch = lab.launch(1, "sleep 1000")
      try lab.fixture.stop()
      async let result = lab.engine.perform(runTask: launch)
      try lab.fixture.start()
      #expect(await result == .done)
      #expect(try await lab.details(launch).state.status == "running")
    }
  }

  @Test("without a socket the message names it, and is reported once; attempts go on")
  func missingSocket() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(
      path: "tercet-absence-\(UUID().uuidString.prefix(8))")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let socket = directory.appending(path: "docker.sock").path
    let engine = DockerEngine(socket: socket, cluster: "c", node: "a", logger: Logger(label: "test"))
    let sightings = Sightings()
    let watch = Task { await engine.run { sightings.add($0) } }
    try await eventually("the absence is reported") { sightings.count > 0 }
    let missing =
      "Docker's socket \(socket) does not exist: start the engine, or correct the path in the configuration"
    #expect(sightings.last == .unavailable(.containers, reason: FailureText(missing)))
    let failure = await engine.perform(removeTask: TaskID(1), containerName: "x", stopGracePeriod: .zero)
      .failure
    #expect(failure?.hasPrefix("Docker's socket \(socket) does not exist") == true)
    #expect(sightings.count == 1)

    // A file that is not a socket is another reason, which the next attempt finds.
    try Data().write(to: URL(filePath: socket))
    try await eventually("the next attempt is reported") {
      sightings.last != .unavailable(.containers, reason: FailureText(missing))
    }
    #expect(sightings.count == 2)
    watch.cancel()
    await watch.value
    try await engine.shutdown()
  }
}
