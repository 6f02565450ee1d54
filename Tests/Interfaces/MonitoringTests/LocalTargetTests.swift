import AsyncHTTPClient
import Cluster
import NIOCore
import NIOPosix
import TestTraits
import Testing

@testable import Monitoring

@Suite("Uptime checks of local addresses", .timed(.clients))
struct LocalTargetTests {
  @Test("the rule covers the stacks of plain deployers, except for a local address in a label")
  func scope() {
    var state = State(cluster: "c1")
    let intents: [Intent] = [
      .raise(.current), .access(.grant(operator: "ci", Grant(.deployer, stacks: ["shop"]), key: nil)),
      .access(.grant(operator: "ops", Grant(.deployer, stacks: ["blog"], isPrivileged: true), key: nil)),
      .access(.revoke(operator: "ci")),
    ]
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      _ = state.apply(proposal, at: state.appliedIndex + 1)
    }
    func applies(_ stack: String, _ label: String?) -> Bool {
      LocalTargetRule.applies(toStack: stack, label: label, in: state.access)
    }
    #expect(
      applies("shop", "http://shop.example/") && applies("shop", "http://127.1/") && applies("shop", nil))
    #expect(!applies("shop", "http://127.0.0.1/") && !applies("blog", "http://blog.example/"))
  }

  @Test(
    "a host is judged by the addresses that it stands for",
    arguments: ["localhost", "127.1", "2130706433", "0x7f.0.0.1", "::ffff:7f00:1"])
  func spellings(host: String) async {
    await #expect(throws: LocalTargetRule.Refusal.self) {
      try await LocalTargetRule.check(host: host, withinSeconds: 60)
    }
  }

  @Test("the address of the connection is checked too, in case a name has changed since its look-up")
  func connected() async throws {
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .bind(host: "127.0.0.1", port: 0).get()
    defer { listener.close(promise: nil) }
    let request = HTTPClientRequest(url: "http://127.0.0.1:\(try #require(listener.localAddress?.port))/")
    let sender = HTTPSender(authorityFile: nil)
    await #expect(throws: LocalTargetRule.Refusal.self) {
      _ = try await sender.restrictedClient.execute(request, timeout: .seconds(60))
    }
    await sender.shutdown()
  }

  @Test("other addresses pass")
  func others() async throws {
    try await LocalTargetRule.check(host: "192.0.2.1", withinSeconds: 60)
    #expect(!LocalTargetRule.refuses(try SocketAddress(ipAddress: "2001:db8::1", port: 80)))
    #expect(LocalTargetRule.refuses(try SocketAddress(ipAddress: "fe80::1", port: 80)))
  }
}
