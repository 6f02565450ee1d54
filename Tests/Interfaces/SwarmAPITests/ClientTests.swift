import APIDocuments
import Cluster
import Manager
import TestTraits
import Testing

@testable import SwarmAPI

/// Node a has a line of a task that has ended, and node b does not answer.
private struct OneLineGateway: SwarmGateway {
  func barrier() async throws(GatewayError) {}

  func submit(_ intent: Intent, origin: String) async throws(GatewayError) -> (
    outcome: Outcome, warnings: [DeployWarning]
  ) {
    (.refused(reason: "\(origin): \(intent.summary)"), [])
  }

  func endedTasks(on node: String) async throws -> [EndedTask] {
    guard node == "a" else { throw GatewayError.unavailable(reason: "silent") }
    var task = EndedTask(
      id: "z", service: "shop/web", slot: 7, node: node, revision: 1, image: "web", state: .failed,
      endedMilliseconds: 1_005)
    task.exitCode = 137
    task.outOfMemory = true
    task.healthCheck = "probe output"
    return [task]
  }

  func logs(of service: ServiceName, _ range: LogRange, on node: String) async throws -> LogStream<LogLine> {
    guard node == "a" else { throw GatewayError.unavailable(reason: "silent") }
    let line = LogLine(
      task: TaskID(35), slot: 7, node: node, stream: .output, wallClockMilliseconds: 1_005, text: "hello")
    return AsyncThrowingStream { continuation in
      continuation.yield(.missing("task 10: unreadable"))
      continuation.yield(.lines([line]))
      continuation.finish()
    }
  }
}

@Suite(.timed(.proxies)) struct ClientTests {
  @Test("only root outside containers is root; a container is known by its control group")
  func peers() {
    let one = String(repeating: "a", count: 64)
    let two = String(repeating: "b", count: 64)
    func peer(_ groups: String, isRoot: Bool = true, shares: Bool = true) -> Peer {
      Peer(
        isRoot: isRoot, user: isRoot ? nil : "ci", sharesNamespace: shares, controlGroups: groups,
        ownControlGroups: "0::/outer/\(two)")
    }
    #expect(peer("0::/user.slice/session-3.scope") == .root)
    #expect(peer("0::/outer/\(two)") == .root)
    #expect(peer("0::/user.slice", isRoot: false) == .user("ci"))
    #expect(peer("0::/lxc.payload.web", isRoot: false, shares: false) == .other)
    #expect(peer("0::/lxc.payload.web", shares: false) == .other)
    #expect(peer("0::/system.slice/docker-\(one).scope") == .container(one))
    #expect(peer("4:memory:/outer/\(two)/docker/\(one)\n", isRoot: false, shares: false) == .container(one))
  }

  @Test("a write from the daemon's own user is submitted under the node's name, and a refusal is passed on")
  func write() async throws {
    try await Sockets.with(gateway: OneLineGateway()) { sockets in
      let response = try await sockets.client("DELETE /services/shop_web HTTP/1.0\r\n\r\n").read()
      #expect(response.hasPrefix("HTTP/1.1 409") && response.contains("docker/a: remove shop/web"))
    }
  }

  @Test(
    "a service's tasks include ended ones, without their output, unless the filters rule them out",
    arguments: [
      (#"{"service":["shop_web"]}"#, true), (#"{"label":["com.docker.stack.namespace=shop"]}"#, true),
      (#"{"service":["shop_web"],"desired-state":["running"]}"#, false), (#"{"node":["b"]}"#, false),
      (#"{"label":["com.docker.stack.namespace=other"]}"#, false),
    ])
  func endedTasks(filters: String, isListed: Bool) async throws {
    try await Sockets.with(gateway: OneLineGateway()) { sockets in
      let query = filters.utf8.map { "%" + String($0, radix: 16) }.joined()
      let response = try await sockets.client("GET /tasks?filters=\(query) HTTP/1.0\r\n\r\n").read()
      #expect(response.hasPrefix("HTTP/1.1 200") && !response.contains("probe output"))
      #expect(response.contains(#""Err":"exit code 137, out of memory""#) == isListed)
    }
  }

  @Test("an ended task is inspected by its ID or its name", arguments: ["z", "shop_web.7.z", "zz"])
  func inspectEnded(text: String) async throws {
    try await Sockets.with(gateway: OneLineGateway()) { sockets in
      let response = try await sockets.client("GET /tasks/\(text) HTTP/1.0\r\n\r\n").read()
      #expect(response.contains(text == "zz" ? "task zz not found" : #""ExitCode":137"#))
      #expect(!response.contains("probe output"))
    }
  }

  @Test("logs come from all nodes, name a node that is missing, and their ended tasks can be inspected")
  func logs() async throws {
    try await Sockets.with(gateway: OneLineGateway()) { sockets in
      let request = "GET /services/shop_web/logs?stdout=1&details=1&timestamps=1 HTTP/1.1\r\n\r\n"
      let response = try await sockets.client(request).read()
      #expect(response.contains("1970-01-01T00:00:01.005000000Z com.docker.swarm.node.id=a,"))
      #expect(response.contains("com.docker.swarm.task.id=z hello\n"))
      #expect(response.contains("the lines of node b are missing: silent"))
      #expect(response.contains("the lines of node a are missing: task 10: unreadable"))
      let task = try await sockets.client("GET /tasks/z HTTP/1.0\r\n\r\n").read()
      #expect(task.contains(#""Slot":7"#))
    }
  }
}
