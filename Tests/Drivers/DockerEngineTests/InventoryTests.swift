import Cluster
import Foundation
import Logging
import Testing
import Timing

@testable import DockerEngine

extension RealContainers {
  /// Only an inspection tells when a container has started, and when its check has last failed.
  @Suite("containers that the engine may have locked")
  struct Locked {
    @Test("a created container is reported from the list, and inspected once it runs")
    func starting() async throws {
      try await Lab.with { lab in
        var launch = lab.launch(1, "sleep 1000")
        launch.networks = []
        var body = ContainerBody(launch)
        body.hostConfig.networkMode = "none"
        let name = launch.task.containerName
        let create = EngineRequest(.post, "/containers/create", query: ["name": name], what: "make it")
        try await lab.engine.client.send(create.body(body)).accept()
        let inventory = Inventory(engine: lab.engine, memoryLimit: MemoryLimitWatch())
        let created = try #require(try await inventory.changedContainer())
        #expect(created.condition == .created)
        #expect(created.name == name && created.startedMilliseconds == 0)

        try await lab.post("/containers/\(created.container)/start")
        let running = try #require(try await inventory.changedContainer())
        #expect(running.condition == .running)
        #expect(running.startedMilliseconds > 0)
      }
    }

    @Test("a container that is being stopped is inspected only once the list shows its exit")
    func stopping() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 1000") { template in
          template.healthcheck = Healthcheck(
            test: ["CMD-SHELL", "exit 1"], interval: .milliseconds(200), retries: 10_000)
        }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        let engine = DockerEngine(
          socket: lab.fixture.socket, cluster: lab.cluster, node: "a", logger: Logger(label: "test"),
          tasks: (try lab.shareDirectory().path, "secret"))
        let outcome = await Task { try await stop(in: lab, observedBy: engine) }.result
        try await engine.shutdown()
        try outcome.get()
      }
    }

    private func stop(in lab: Lab, observedBy engine: DockerEngine) async throws {
      let inventory = Inventory(engine: engine, memoryLimit: MemoryLimitWatch())
      let first = try #require(try await inventory.changedContainer())
      let container = first.container
      await engine.archive?.beginStop(of: container)
      try await eventually("another check fails") {
        let inspection = try await engine.inspect(container, task: first.task, last: nil)
        return (inspection?.observation.failedCheckMilliseconds ?? 0) > first.failedCheckMilliseconds
      }
      await inventory.invalidate(container)
      #expect(try await inventory.changedContainer() == nil)

      try await lab.post("/containers/\(container)/stop", query: ["t": "0"])
      var exited: ContainerObservation?
      try await eventually("the exit is reported") {
        exited = try await inventory.changedContainer()
        return exited != nil
      }
      let last = try #require(exited)
      #expect(last.hasExited && last.startedMilliseconds > 0)
    }
  }
}

extension Inventory {
  /// The only container; nil if the refresh has found no change of it.
  fileprivate func changedContainer() async throws -> ContainerObservation? {
    for case .containers(let containers) in try await refreshed() { return containers.first }
    return nil
  }
}

extension Lab {
  fileprivate func post(_ path: String, query: KeyValuePairs<String, String> = [:]) async throws {
    let request = EngineRequest(.post, path, query: query, what: "change the container")
    try await engine.client.send(request.timeout(.seconds(60))).accept()
  }
}
