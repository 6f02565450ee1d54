import Cluster
import Eventually
import LoadBalancer
import Synchronization
import TestTraits
import Testing

@Suite("HAProxy's log of failed requests", .serialized, .needs("root and HAProxy"), .timed(.proxies))
struct FailureLogTests {
  private final class Failures: Sendable {
    let all = Mutex<[RequestFailure]>([])
    let isListening = Mutex(false)

    func collect(_ configuration: LoadBalancer.Configuration) async throws {
      try await FailureListener(configuration).listen { failure in
        self.all.withLock { $0.append(failure) }
      } during: {
        isListening.withLock { $0 = true }
        try await Task.sleep(for: .seconds(3_600))
      }
    }

    func next() async throws -> RequestFailure {
      try await eventually("a failure is logged") { all.withLock { !$0.isEmpty } }
      return all.withLock { $0.removeFirst() }
    }
  }

  @Test(
    "each failure is logged once with its cause, with and without an access log", arguments: [nil, "stdout"])
  func causes(accessLog: String?) async throws {
    try await ProxyNode.run(1) { nodes in
      let node = nodes[0]
      let task = try await Origin("1_80")
      let failures = Failures()
      try await node.publish([task])
      let balancer = node.secondBalancer {
        $0.accessLog = accessLog
        $0.timeouts.serverSeconds = 2
      }
      try await balancer.carryOut(node.balancing)
      func fail(_ request: String, with status: Int, _ cause: RequestFailure.Cause) async throws
        -> RequestFailure
      {
        #expect(try await node.visit().request(request).status == status)
        let failure = try await failures.next()
        #expect(
          failure.route == "shop_web" && failure.status == status && failure.cause == cause, "\(failure)")
        return failure
      }
      let configuration = node.haproxy.configuration
      async let _ = failures.collect(configuration)
      try await eventually("the socket is open") { failures.isListening.withLock { $0 } }
      let closed = try await fail("POST /crash", with: 502, .connectionClosed)
      #expect(closed.server == .task("1") && closed.method == "POST" && closed.path == "/crash")
      _ = try await fail("GET /500", with: 500, .errorResponse)
      // It leaves a connection for the next request, at whose end the router of HAProxy 3 logs nothing.
      #expect(try await node.visit().request().status == 200)
      _ = try await fail("POST /crash", with: 502, .connectionClosed)
      let slow = try await fail("GET /slow", with: 504, .timedOut)
      #expect(slow.durationMilliseconds >= 1_900)
      try await node.publish([])
      let unserved = try await fail("GET /page?secret", with: 503, .noTask)
      #expect(unserved.path == "/page")
    }
  }
}
