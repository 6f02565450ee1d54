import Cluster
import Eventually
import LoadBalancer
import TestTraits
import Testing

@Suite("HAProxy's response times", .serialized, .needs("root and HAProxy"), .timed(.proxies))
struct TimingTests {
  private func timing(at node: ProxyNode, of route: String) async throws -> RouteTiming {
    try await node.balancer.traffic().timings[route] ?? RouteTiming()
  }

  @Test("a request is in flight and timed once, at the node where it enters")
  func forwarded() async throws {
    try await ProxyNode.run(2) { nodes in
      let task = try await nodes[1].startTask(1)
      try await nodes[0].serve([])
      try await nodes[1].serve([task])
      try await eventually("the peer serves") { try await nodes[0].connect().request().status == 200 }
      let before = try await timing(at: nodes[0], of: "web").entered
      let client = try await nodes[0].connect()
      async let response = client.request("GET /slow")
      try await eventually("the task has the request") { task.count(of: "/slow") == 1 }
      try await idle()
      #expect(try await timing(at: nodes[0], of: "web").inFlight == 1)
      #expect(try await timing(at: nodes[1], of: "web").inFlight == 0)
      task.release()
      #expect(try await response.status == 200)
      let entry = try await timing(at: nodes[0], of: "web")
      let added = entry.entered.filter { $0.value != before[$0.key] }
      #expect(added.count == 1 && added.keys.allSatisfy { $0 >= 1_400 }, "\(added)")
      #expect(entry.inFlight == 0)
      let peer = try await timing(at: nodes[1], of: "web")
      #expect(peer.entered.isEmpty && peer.forwarded.keys.contains { $0 >= 1_400 })
    }
  }

  @Test("a route without tasks has no response times")
  func refused() async throws {
    try await ProxyNode.run(1) { nodes in
      try await nodes[0].publish([])
      #expect(try await nodes[0].visit().request().status == 503)
      let timings = try await nodes[0].balancer.traffic().timings
      #expect(timings["shop_web"] == RouteTiming())
    }
  }

  @Test("streams and downloads are not in flight, and a replaced worker's requests still are")
  func longLived() async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await Origin("1_80")
      try await node.publish([task])
      var open: [Connection] = []
      for path in ["/events", "/download", "/upgrade"] {
        let client = try await node.visit()
        let headers = path == "/upgrade" ? ["connection: upgrade", "upgrade: echo"] : []
        #expect(try await client.request("GET \(path)", headers: headers).status != nil)
        open.append(client)
      }
      let streaming = try await timing(at: node, of: "shop_web")
      // Only the download is timed, until its header.
      #expect(streaming.inFlight == 0 && Array(streaming.entered.values) == [1])
      let client = try await node.visit()
      async let response = client.request("GET /slow")
      try await eventually("the task has the request") { task.count(of: "/slow") == 1 }
      try await node.reload()
      try await eventually("the replaced worker has one request in flight") {
        await node.balancer.replacedTimings().compactMap { $0["shop_web"]?.inFlight } == [1]
      }
      task.release()
      #expect(try await response.status == 200)
      #expect(open.allSatisfy { $0.isOpen })
    }
  }
}
