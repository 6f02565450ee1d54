import Cluster
import Foundation
import Logging
import Synchronization
import TestTraits
import Testing
import Timing

@testable import DockerEngine

/// An engine whose shared volume `files` is a plain directory, with one root for each instance.
private final class SharingNode: Sendable {
  private final class Instance: Sendable {
    let name = Mutex<String?>("first")
  }

  let lab: Lab
  let engine: DockerEngine
  private let directory: String
  private let instance = Instance()

  private init(_ lab: Lab) throws {
    self.lab = lab
    directory = try lab.shareDirectory().path
    engine = DockerEngine(
      socket: lab.fixture.socket, cluster: lab.cluster, node: "a", logger: Logger(label: "test"),
      tasks: (directory + "/tasks", "secret"),
      sharedRoot: { [instance, directory] _ in
        guard let name = instance.name.withLock({ $0 }) else { throw POSIXError(.ENOTCONN) }
        return (instance: name, root: "\(directory)/\(name)")
      })
    try mount("first")
  }

  static func with(_ body: (SharingNode) async throws -> Void) async throws {
    try await Lab.with { lab in
      let node = try SharingNode(lab)
      var failure: (any Error)?
      do { try await body(node) } catch { failure = error }
      try await node.engine.shutdown()
      if let failure { throw failure }
    }
  }

  var volume: String { "\(directory)/\(instance.name.withLock { $0 } ?? "")/volume" }

  /// Nil leaves the node without a mount.
  func mount(_ name: String?) throws {
    instance.name.withLock { $0 = name }
    guard name != nil else { return }
    try FileManager.default.createDirectory(atPath: volume, withIntermediateDirectories: true)
  }

  func launch(
    _ id: UInt64, _ line: String, at target: String = "/data", change: (inout Mount) -> Void = { _ in }
  )
    -> TaskLaunch
  {
    var mount = Mount(kind: .volume(driverOptions: []), source: "\(lab.stack)_files", target: target)
    mount.isShared = true
    change(&mount)
    var launch = lab.launch(id, line) { $0.mounts = [mount] }
    launch.sharedMounts = [SharedMount.ID(source: mount.source, generation: 1)]
    return launch
  }

  func files() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: volume).sorted() }

  func hasLocalVolume() async throws -> Bool {
    try await engine.namedVolumes().contains { $0.name.hasPrefix(lab.stack) }
  }

  /// Leaves a container that was created and never started, because the port that it publishes is taken.
  func create(_ given: TaskLaunch) async throws -> TaskLaunch {
    let port = Port(target: 80, published: 18_080, mode: .host)
    let holder = lab.launch(99, "sleep 100") { $0.ports = [port] }
    #expect(await engine.perform(runTask: holder) == .done)
    var launch = given
    launch.template.ports = [port]
    #expect(await engine.perform(runTask: launch).failure != nil)
    #expect(try await lab.details(launch).state.status == "created")
    #expect(await lab.remove(holder) == .done)
    return launch
  }
}

extension RealContainers {
  @Suite("shared volumes", .long)
  struct SharedVolumes {
    @Test("tasks and one-off containers bind the volume's directory, and only the engine names its instance")
    func binding() async throws {
      try await SharingNode.with { node in
        let writer = node.launch(1, "touch /data/task; sleep 100")
        var forger = node.lab.launch(2, "sleep 100")
        forger.template.labels = [Setting(Labels.sharedMounts, "first")]
        try await node.lab.watching { sightings in
          for (launch, instances) in [(writer, ["first"]), (forger, [])] {
            #expect(await node.engine.perform(runTask: launch) == .done)
            let seen = try await sightings.wait(for: launch, "it runs") { $0.condition == .running }
            #expect(seen.sharedMounts == instances)
          }
        }
        try await eventually("the task has written") { try node.files() == ["task"] }
        #expect(try await node.engine.runToEnd(node.launch(3, "touch /data/once")).code == 0)
        let reader = node.launch(4, "ls /data; touch /data/refused") { $0.isReadOnly = true }
        let result = try await node.engine.runToEnd(reader)
        #expect(result.lastOutput.contains("once\ntask") && result.lastOutput.contains("Read-only"))
        #expect(try await !node.hasLocalVolume())
        let local = Mount(storageNamed: writer.template.mounts[0].source)
        #expect(try await node.engine.containers(using: local, at: "/srv/local", writing: true).isEmpty)
      }
    }

    @Test("without its mount, or on a bare mount point, a task is refused and nothing is created")
    func noFallback() async throws {
      try await SharingNode.with { node in
        var unknown = node.launch(1, "true")
        unknown.sharedMounts = []
        var results = [await node.engine.perform(runTask: unknown)]
        let volume = node.volume
        try FileManager.default.removeItem(atPath: volume)
        results.append(await node.engine.perform(runTask: node.launch(2, "true")))
        await #expect(throws: DockerError.self) { try await node.engine.runToEnd(node.launch(3, "true")) }
        try node.mount(nil)
        results.append(await node.engine.perform(runTask: node.launch(4, "true")))
        for result in results {
          guard case .refused(let message) = result else {
            Issue.record("not refused: \(result)")
            continue
          }
          #expect(message.encoded.contains("cannot use the shared volume"))
        }
        #expect(try await node.engine.containers().isEmpty)
        #expect(try await !node.hasLocalVolume() && !FileManager.default.fileExists(atPath: volume))
      }
    }

    @Test("Docker does not create the directory of a mount that ends just before the start")
    func endsBeforeStart() async throws {
      try await SharingNode.with { node in
        let launch = try await node.create(node.launch(1, "true"))
        let result = await node.engine.perform(runTask: launch) {
          try FileManager.default.removeItem(atPath: node.volume)
        }
        #expect(result.failure != nil && !FileManager.default.fileExists(atPath: node.volume))
      }
    }

    @Test(
      "a container that was created for another mount is replaced, also that of a job",
      arguments: [false, true])
    func earlierInstance(isRemounted: Bool) async throws {
      try await SharingNode.with { node in
        var job = node.launch(1, "touch /data/ran")
        job.startsOnce = true
        job = try await node.create(job)
        let created = try await node.lab.details(job).id
        if isRemounted { try node.mount("second") }
        #expect(await node.engine.perform(runTask: job) == .done)
        try await eventually("it has written to the present mount") { try node.files() == ["ran"] }
        #expect(try await (node.lab.details(job).id != created) == isRemounted)
      }
    }

    @Test("a killed container stays as a failed one that says why, and a second kill does no harm")
    func kill() async throws {
      try await SharingNode.with { node in
        let launch = node.launch(1, "trap 'exit 0' TERM; sleep 100 & wait")
        func kill() async -> ActionResult {
          await node.engine.perform(killTask: launch.task.id, containerName: launch.task.containerName)
        }
        #expect(await kill() == .done)
        #expect(await node.engine.perform(runTask: launch) == .done)
        #expect(await kill() == .done)
        #expect(await kill() == .done)
        let message: FailureText = "exit code 137, killed because the mount of its shared volume ended"
        let condition = try await node.engine.condition(node.lab.details(launch))
        #expect(condition == .exited(code: 137, outOfMemory: false, message: message))
      }
    }

    @Test(
      "an image's files fill an empty volume unless it has nocopy, and leave no container or volume behind")
    func imageFiles() async throws {
      try await SharingNode.with { node in
        var options = MountOptions()
        options.skipsCopy = true
        let bare = node.launch(1, "true", at: "/bin") { $0.options = options }
        #expect(await node.engine.perform(runTask: bare).failure != nil, "it has no shell")
        #expect(try node.files().isEmpty)
        for launch in [node.launch(2, "sleep 100", at: "/bin/"), node.launch(3, "sleep 100", at: "/bin")] {
          #expect(await node.engine.perform(runTask: launch) == .done)
        }
        #expect(try node.files().contains("busybox"))
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: node.volume + "/sh") == "busybox")
        let own = try await node.engine.containers(matching: ["\(Labels.cluster)=\(node.lab.cluster)"])
        #expect(own.count == 3 && own.allSatisfy(\.isOfTask))
      }
    }
  }
}
