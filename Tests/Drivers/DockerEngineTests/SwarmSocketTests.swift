import Cluster
import DockerEngine
import Logging
import TestTraits
import Testing

@Suite(.timed(.servers)) struct SwarmSocketTests {
  @Test("only a task on the cluster network gets the Swarm socket, and it does not start without one")
  func substitution() async throws {
    let engine = DockerEngine(
      socket: "/nonexistent/engine.sock", cluster: "c", node: "a", logger: Logger(label: "test"))
    var template = TaskTemplate(image: "traefik")
    template.mounts = ["/var/run/docker.sock", "/run//docker.sock", "/nonexistent/engine.sock", "/run"].map {
      Mount(kind: .bind, source: $0, target: $0)
    }
    let task = DesiredTask(
      id: TaskID(1), service: ServiceName(stack: "s", service: "traefik"), slot: 1, node: "a", revision: 1,
      attempt: 0)
    var launch = TaskLaunch(task: task, template: template, networks: [], cluster: "c")
    #expect(try engine.substitutingSwarmSocket(in: launch) == launch)

    let subnet = try #require(IPPrefix(ipv4Network: "172.16.4.0/22"))
    launch.network = TaskInterface(address: subnet[2], subnet: subnet, mtu: 1_450)
    #expect(throws: DockerError.swarmSocketMissing) { try engine.substitutingSwarmSocket(in: launch) }

    // There is no engine to list running containers, but new ones get the socket all the same.
    await #expect(throws: DockerError.self) { try await engine.provideSwarmSocket("/swarm") }
    let sources = try engine.substitutingSwarmSocket(in: launch).template.mounts.map(\.source)
    #expect(sources == ["/swarm", "/swarm", "/swarm", "/run"])
    try await engine.shutdown()
  }
}
