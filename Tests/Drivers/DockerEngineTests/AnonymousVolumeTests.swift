import Cluster
import DockerEngine
import Foundation
import Logging
import Synchronization
import Testing
import Timing

extension RealContainers {
  @Suite("anonymous volumes")
  struct AnonymousVolumes {
    /// Docker fills the volume from the image's `/bin`, which the container then runs from.
    private static func launch(_ id: UInt64, _ line: String, in lab: Lab, mounts: [Mount] = []) -> TaskLaunch
    {
      lab.launch(id, "\(line); echo done; sleep 100") {
        $0.mounts = [Mount(kind: .volume(driverOptions: []), source: "", target: "/bin/")] + mounts
        $0.stopSignal = "SIGKILL"
      }
    }

    @discardableResult
    private static func run(_ launch: TaskLaunch, on engine: DockerEngine) async throws -> [String] {
      #expect(await engine.perform(runTask: launch) == .done)
      try await eventually("its line has run") {
        try await engine.lastLogLines(of: launch.task.id, count: 1) == ["done"]
      }
      return try await engine.lastLogLines(of: launch.task.id, count: 9).dropLast()
    }

    private static func remove(_ launch: TaskLaunch, on engine: DockerEngine) async {
      let result = await engine.perform(
        removeTask: launch.task.id, containerName: launch.task.containerName, stopGracePeriod: .zero)
      #expect(result == .done)
    }

    /// Runs the watch of a newly started daemon, and passes its last observation of the volumes.
    private static func withDaemon(
      _ lab: Lab, _ body: (DockerEngine, @Sendable () -> [AnonymousVolume]) async throws -> Void
    ) async throws {
      let engine = DockerEngine(
        socket: lab.fixture.socket, cluster: lab.cluster, node: "a", logger: Logger(label: "test"),
        volumesFile: "\(lab.fixture.directory)/\(lab.cluster).json")
      let seen = Mutex<[AnonymousVolume]>([])
      let watch = Task {
        await engine.run { if case .anonymousVolumes(let volumes) = $0 { seen.withLock { $0 = volumes } } }
      }
      var failure: (any Error)?
      do { try await body(engine) { seen.withLock { $0 } } } catch { failure = error }
      watch.cancel()
      await watch.value
      try await engine.shutdown()
      if let failure { throw failure }
    }

    @Test(
      "every change of a volume is a write, and the image's files, reading and mount points are not",
      arguments: [
        ("true", false), ("cat /bin/sh >/dev/null", false), ("echo row >/bin/new", true),
        (": >/bin/empty", true),
        ("sleep 1; mkdir /bin/directory", true), ("sleep 1; busybox rm /bin/cat", true),
        ("sleep 1; busybox chmod 700 /bin/busybox", true),
        ("sleep 1; busybox cp -p /bin/busybox /bin/old", true),
      ])
    func writes(line: String, isWrite: Bool) async throws {
      try await Lab.with { lab in
        let file = "\(try lab.shareDirectory().path)/file"
        try Data("x".utf8).write(to: URL(filePath: file))
        let launch = Self.launch(
          1, line, in: lab, mounts: [Mount(kind: .bind, source: file, target: "/bin/a/b")])
        // Another process makes the container, as the previous release has.
        try await Self.run(launch, on: lab.engine)
        try await Self.withDaemon(lab) { engine, seen in
          await Self.remove(launch, on: engine)
          try await eventually("it is released") { seen().map(\.isKept) == [true] }
          #expect(seen().map(\.isWritten) == [isWrite] && seen().map(\.target) == ["/bin"])
          #expect(try await engine.keptVolumes().count == (isWrite ? 1 : 0))
          #expect(await engine.perform(deleteAnonymousVolume: seen()[0].name) == .done && seen().isEmpty)
        }
      }
    }

    @Test(
      "a kept volume outlasts the daemon, passes to the next container, and is not deleted while that has it")
    func passedOn() async throws {
      try await Lab.with { lab in
        let first = Self.launch(1, "echo row >/bin/notes", in: lab)
        try await Self.withDaemon(lab) { engine, seen in
          try await Self.run(first, on: engine)
          try await eventually("the write is seen while the task runs") { seen().map(\.isWritten) == [true] }
        }
        // The daemon has died before it could note that the container is gone.
        _ = try await lab.engine.client.send(
          EngineRequest(
            .delete, "/containers/\(first.task.containerName)", query: ["force": "true"], what: "remove"))
        try await Self.withDaemon(lab) { engine, seen in
          try await eventually("it is kept") { seen().map(\.isKept) == [true] }
          let kept = try #require(try await engine.keptVolumes().first)
          #expect(kept.service == first.task.service && kept.slot == 1 && kept.target == "/bin")
          #expect(try String(contentsOfFile: kept.directory + "/notes", encoding: .utf8) == "row\n")

          var second = Self.launch(2, "cat /bin/notes", in: lab)
          second.inheritableVolumes = seen()
          #expect(try await Self.run(second, on: engine) == ["row"])
          #expect(seen().map(\.task) == [second.task.id] && seen().map(\.firstTask) == [first.task.id])
          await #expect(throws: DockerError.self) { try await engine.deleteKeptVolume(named: kept.name) }
          await Self.remove(second, on: engine)
          #expect(try await engine.keptVolumes().map(\.name) == [kept.name])
          try await engine.deleteKeptVolume(named: kept.name)
          #expect(seen().isEmpty && !FileManager.default.fileExists(atPath: kept.directory))
        }
      }
    }

    @Test("a kept volume that a stack mounts by its name is a named volume from then on")
    func adopted() async throws {
      try await Lab.with { lab in
        try await Self.withDaemon(lab) { engine, seen in
          let first = Self.launch(1, "echo row >/bin/notes", in: lab)
          try await Self.run(first, on: engine)
          await Self.remove(first, on: engine)
          let name = try #require(try await engine.keptVolumes().first?.name)
          let second = lab.launch(2, "cat /data/notes; echo done; sleep 100") {
            $0.mounts = [Mount(kind: .volume(driverOptions: []), source: name, target: "/data")]
          }
          #expect(try await Self.run(second, on: engine) == ["row"])
          await Self.remove(second, on: engine)
          #expect(seen().isEmpty)
          await #expect(throws: DockerError.self) { try await engine.deleteKeptVolume(named: name) }
          try await engine.client.send(EngineRequest(.delete, "/volumes/\(name)", what: "clean up")).accept()
        }
      }
    }
  }
}
