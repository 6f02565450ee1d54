import AsyncHTTPClient
import Eventually
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TestTraits
import Testing

@Suite("A manager and its OTLP collector", .timeLimit(.minutes(3)), .slow, .timed(.clients))
struct CollectorTests {
  private final class Requests: Sendable {
    let metrics = Mutex<[(body: [UInt8], time: ContinuousClock.Instant)]>([])
    let logs = Atomic(0)
  }

  /// Answers the first requests for metrics with 500 and 503, and the first one for logs with a partial success.
  private final class Collector: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPServerRequestFull
    private let requests: Requests

    init(_ requests: Requests) { self.requests = requests }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let request = unwrapInboundIn(data)
      var number = 0
      if request.head.uri == "/v1/metrics" {
        requests.metrics.withLock {
          $0.append((request.body.map { Array($0.readableBytesView) } ?? [], .now))
          number = $0.count
        }
      }
      let status: HTTPResponseStatus =
        number == 1 ? .internalServerError : number == 2 ? .serviceUnavailable : .ok
      let isPartial = request.head.uri == "/v1/logs" && requests.logs.add(1, ordering: .relaxed).oldValue == 0
      let body = ByteBuffer(string: isPartial ? "\u{0a}\u{07}\u{08}\u{02}\u{12}\u{03}old" : "")
      let headers: HTTPHeaders = [
        "date": "Sun, 06 Nov 1994 08:49:37 GMT", "retry-after": "Sun, 06 Nov 1994 08:49:41 GMT",
      ]
      let head = HTTPResponseHead(version: .http1_1, status: status, headers: headers)
      for part in [HTTPServerResponsePart.head(head), .body(.byteBuffer(body)), .end(nil)] {
        context.writeAndFlush(NIOAny(part), promise: nil)
      }
    }
  }

  @Test(
    "it drops a batch after 500, repeats one at the date that 503 names, and counts rejected items as dropped"
  )
  func responses() async throws {
    let requests = Requests()
    let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.configureHTTPServerPipeline()
          try channel.pipeline.syncOperations.addHandlers(
            NIOHTTPServerRequestAggregator(maxContentLength: 4 << 20), Collector(requests))
        }
      }.bind(host: "127.0.0.1", port: 0).get()
    defer { server.close(promise: nil) }
    let port = try #require(server.localAddress?.port)

    try await DaemonCluster.run { cluster in
      let file = "\(cluster.home("a"))/tercetd.yaml"
      let section =
        "\nmonitoring: {otlp: {endpoint: 'http://127.0.0.1:\(port)', metricsIntervalSeconds: 1}}\n"
      try (String(contentsOfFile: file, encoding: .utf8) + section).write(
        toFile: file, atomically: false, encoding: .utf8)
      try await cluster.stop("a")
      try await cluster.start("a")
      try await eventually("a fourth request arrives") { requests.metrics.withLock { $0.count >= 4 } }

      let got = requests.metrics.withLock { $0 }
      let repeats = (0..<3).map { got[$0].body == got[$0 + 1].body }
      #expect(repeats == [false, true, false])
      #expect(got[2].time - got[1].time >= .seconds(4))
      let first = String(decoding: got[0].body, as: UTF8.self)
      let instance = try cluster.identity + "/a"
      let hasInstance = first.contains("service.instance.id") && first.contains(instance)
      #expect(hasInstance)
      try await cluster.untilLogged("rejects 2 of the logs", by: "a", times: 1)
      let metrics = try await HTTPClient.shared
        .execute(HTTPClientRequest(url: "http://\(cluster.address(1)):7480/metrics"), timeout: .seconds(30))
        .body.collect(upTo: 1 << 20)
      let dropped = String(buffer: metrics).split(separator: "\n").filter {
        $0.hasPrefix("tercet_export_dropped")
      }
      #expect(dropped.contains { $0.hasSuffix(#"destination="logs"} 2"#) })
      #expect(dropped.contains { $0.contains(#""metrics""#) && !$0.hasSuffix(" 0") })
    }
  }
}
