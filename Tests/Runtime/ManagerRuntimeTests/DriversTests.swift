import Cluster
import DockerEngine
import Eventually
import Foundation
import LoadBalancer
import Logging
import ManagerRuntime
import NIOCore
import NIOPosix
import Synchronization
import TestTraits
import Testing
import Timing

@Suite("a node's drivers together", .timed(.servers))
struct DriversTests {
  @Test(
    "a drain ends only when the load balancer has no request to the task any more; a removal does not wait")
  func lastRequests() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(
      path: "drivers-\(UUID().uuidString.prefix(8))")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    func path(_ name: String) -> String { directory.appending(path: name).path }
    let balancer = BusyBalancer()
    let channels = [
      try await balancer.listen(at: path("admin")), try await balancer.listen(at: path("master")),
    ]
    let configuration = LoadBalancer.Configuration(
      file: path("file"), masterSocket: path("master"), adminSocket: path("admin"))
    let drivers = Drivers(
      containers: DockerEngine(socket: path("none"), cluster: "c", node: "a", logger: logger),
      balancer: LoadBalancer(
        configuration: configuration,
        group: MultiThreadedEventLoopGroup.singleton, logger: logger))

    async let drain = drivers.perform(.drainTask(TaskID(1), containerName: "x", timeout: .seconds(600)))
    try await eventually("it waits for the last request") { balancer.questions.withLock { $0 } > 4 }
    let removal = await drivers.perform(
      .removeTask(TaskID(1), containerName: "x", stopGracePeriod: .seconds(600)))
    balancer.isBusy.withLock { $0 = false }
    let drained = await drain
    #expect(drained == .done)
    guard case .failed(let reason) = removal else {
      Issue.record("there is no engine that could stop it")
      return
    }
    #expect(reason.encoded.hasPrefix("Docker's socket"))
    await drivers.close()
    for channel in channels { try await channel.close() }
  }
}

/// Answers as HAProxy's sockets do while one server still has a request.
private final class BusyBalancer: Sendable {
  let isBusy = Mutex(true)
  let questions = Mutex(0)

  func listen(at path: String) async throws -> any Channel {
    try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(Handler(balancer: self))
        }
      }
      .bind(unixDomainSocketPath: path).get()
  }

  private func answer(_ question: String) -> String {
    questions.withLock { $0 += 1 }
    if question.hasPrefix("show proc") { return "1 master 0 [failed: 0] 0d00h00m03s 2.6.12\n" }
    return "# pxname,svname,scur\nshop_web_80,1_80,\(isBusy.withLock { $0 } ? 1 : 0)\n"
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let balancer: BusyBalancer

    init(balancer: BusyBalancer) { self.balancer = balancer }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let answer = balancer.answer(String(buffer: unwrapInboundIn(data)))
      context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: answer)), promise: nil)
      context.close(promise: nil)
    }
  }
}
