import Cluster
import LoadBalancer
import TestTraits
import Testing

@Suite(
  "Irregular HTTP on a real HAProxy", .serialized, .timeLimit(.minutes(3)), .needs("root and HAProxy"),
  .timed(.proxies))
struct LeniencyTests {
  @Test("irregular URLs and header names pass, also through a peer; ambiguous names do not")
  func requests() async throws {
    try await ProxyNode.run(2) { nodes in
      let task = try await nodes[0].startTask(1)
      for node in nodes {
        try await node.serve(node === nodes[0] ? [task] : [])
        try await node.publish(node === nodes[0] ? [task] : [])
      }
      let targets = ["/search?SearchableText=Müller", "/Müller", "/page#part", "http://other.example/"]
      for node in nodes {
        for isPublished in [false, true] {
          // A client that waits before its first request is passed on as TCP.
          let client = try await isPublished ? node.visit() : node.connect()
          for target in targets { #expect(try await client.request("GET \(target)").status == 200) }
          #expect(try await client.request(headers: ["a[b]: 1"]).status == 200)
          try await client.send("GET / HTTP/1.1\r\nhost: a\r\nx-forwarded-for : 192.0.2.1\r\n\r\n")
          // HAProxy 3.2 drops the header instead.
          let answer = try await client.read(until: "\n")
          #expect(answer.hasPrefix("HTTP/1.1 ") && !answer.contains("192.0.2.1"))
        }
      }
      for target in targets { #expect(task.count(of: target) == 4, "\(target)") }
    }
  }
}
