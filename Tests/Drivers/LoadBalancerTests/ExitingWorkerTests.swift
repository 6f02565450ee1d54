import Foundation
import LoadBalancer
import NIOCore
import NIOPosix
import Synchronization
import TestTraits
import Testing

/// The master lists a worker that has closed its sockets until it has reaped it. A real one cannot be kept there.
@Suite("A replaced worker that does not answer", .timeLimit(.minutes(1)), .timed(.proxies))
struct ExitingWorkerTests {
  @Test("it is no error if the worker is exiting")
  func exiting() async throws {
    let master = ScriptedMaster(listings: 2)
    try await master.serve { try await $0.closeStaleSessions() }
    #expect(master.listings.load(ordering: .relaxed) < 0)
  }

  @Test("it is an error if the worker stays")
  func staying() async throws {
    try await ScriptedMaster(listings: .max).serve { balancer in
      await #expect { try await balancer.closeStaleSessions() } throws: {
        "\($0)".contains("Can't connect to the target CLI!")
      }
    }
  }

  @Test("a list of sessions in an unknown format is an error, not an empty list")
  func unknownFormat() async throws {
    let answers = [
      "@!11 show stat -1 4 -1\n": "# pxname,svname,scur\ndatabase:db:primary,1,1\n",
      "show stat -1 4 -1\n": "# pxname,svname,scur\n",
      "@!11 show sess\n": "0x55: backend=database:db:primary server=1\n0x56: backend=- server=-\n",
    ]
    try await ScriptedMaster(listings: .max, answers: answers).serve { balancer in
      await #expect { try await balancer.closeStaleSessions() } throws: {
        "\($0)".contains("'show sess' in a format that this version of Tercet cannot read")
      }
    }
  }
}

private final class ScriptedMaster: ChannelInboundHandler, Sendable {
  typealias InboundIn = ByteBuffer

  /// How often the old worker will still be listed.
  let listings: Atomic<Int>

  /// By question.
  private let answers: [String: String]

  init(listings: Int, answers: [String: String] = [:]) {
    self.listings = Atomic(listings)
    self.answers = answers
  }

  func serve(_ body: (LoadBalancer) async throws -> Void) async throws {
    try await HAProxy.inDirectory { haproxy in
      let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .childChannelInitializer { $0.pipeline.addHandler(self) }
        .bind(unixDomainSocketPath: haproxy.configuration.masterSocket).get()
      defer { server.close(promise: nil) }
      try await body(haproxy.balancer { $0.adminSocket = $0.masterSocket })
    }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let channel = context.channel
    channel.writeAndFlush(ByteBuffer(string: answer(to: String(buffer: unwrapInboundIn(data)))))
      .whenComplete { _ in channel.close(promise: nil) }
  }

  private func answer(to question: String) -> String {
    if question == "show stat tercet:reachable 4 -1\n" { return "No such proxy.\n" }
    guard question == "show proc\n" else { return answers[question] ?? "Can't connect to the target CLI!\n" }
    let current = "10 master 1 [failed: 0] 0d00h00m03s 3.0.11\n# workers\n12 worker 0 0d00h00m00s 3.0.11\n"
    let isListed = listings.subtract(1, ordering: .relaxed).oldValue > 0
    return current + (isListed ? "# old workers\n11 worker 1 0d00h00m03s 3.0.11\n" : "")
  }
}
