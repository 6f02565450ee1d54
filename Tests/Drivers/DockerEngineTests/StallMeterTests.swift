import Cluster
import Testing
import Timing

@testable import DockerEngine

@Suite("The progress of an unhealthy container")
struct StallMeterTests {
  private static let own = IPAddress(bytes: [10, 0, 0, 2])
  private static let outside = IPAddress(bytes: [10, 0, 0, 1])
  private static let loopback = IPAddress(bytes: [127, 0, 0, 1])
  private static let any = IPAddress(bytes: [0, 0, 0, 0])
  private static let listener = TCPSocket(
    cookie: 100, state: .listening, localAddress: any, localPort: 80, remoteAddress: any)

  private func socket(
    _ state: TCPSocket.State, port: Int = 80, peer: IPAddress = outside, sent: UInt64 = 0,
    secondsSinceRequest: Int? = 0
  ) -> TCPSocket {
    TCPSocket(
      cookie: 1, state: state, localAddress: Self.own, localPort: port, remoteAddress: peer, sentBytes: sent,
      sinceReceived: secondsSinceRequest.map { .seconds($0) }, sinceSent: sent > 0 ? .zero : nil)
  }

  /// Whether the step from one sample to the next shows progress.
  private func progresses(
    from before: [TCPSocket] = [], open: [TCPSocket] = [], ended: [TCPSocket] = [],
    listeners: [TCPSocket] = [listener]
  ) -> Bool {
    var meter = StallMeter(first: SocketSample(open: listeners + before))
    meter.add(SocketSample(open: listeners + open, ended: ended), after: .seconds(1))
    return meter.stall == .zero
  }

  @Test("the stall begins at zero, grows by at most 2 s a sample, and begins again after an answer")
  func growth() {
    let waiting = SocketSample(open: [Self.listener, socket(.established, sent: 500)])
    var meter = StallMeter(first: waiting)
    #expect(meter.stall == .zero)
    meter.add(waiting, after: .seconds(1))
    meter.add(waiting, after: .seconds(600))
    #expect(meter.stall == .seconds(3))
    let answered = SocketSample(open: [Self.listener, socket(.established, sent: 501)])
    meter.add(answered, after: .seconds(1))
    #expect(meter.stall == .zero)
    meter.add(answered, after: .seconds(1))
    #expect(meter.stall == .seconds(1))
  }

  @Test(
    "a request that begins and ends between two samples is progress, and so are more than the kernel can list"
  )
  func shortRequests() {
    #expect(progresses(ended: [socket(.closed, sent: 200)]))
    var meter = StallMeter(first: SocketSample(open: [Self.listener]))
    meter.add(SocketSample(open: [Self.listener], isIncomplete: true), after: .seconds(1))
    #expect(meter.stall == .zero)
  }

  @Test("closing the socket of a visitor who left earlier is progress, whether it was closed or reset")
  func queue() {
    let ended = [socket(.closed, secondsSinceRequest: 20)]
    #expect(progresses(from: [socket(.closeWait)], ended: ended))
    #expect(progresses(ended: ended))
  }

  @Test("a visitor who leaves is not progress, even if an event loop closes the socket at once")
  func leaving() {
    let waiting = [socket(.established, secondsSinceRequest: 20)]
    #expect(!progresses(from: waiting, open: [socket(.closeWait)]))
    #expect(!progresses(from: waiting))
    #expect(!progresses(from: waiting, ended: [socket(.closed, secondsSinceRequest: 21)]))
  }

  @Test("the load balancer's checks are not progress, even with a PROXY header or a greeting")
  func checks() {
    let check = socket(.closed, secondsSinceRequest: nil)
    #expect(!progresses(from: [socket(.closeWait, secondsSinceRequest: nil)], ended: [check]))
    #expect(!progresses(ended: [socket(.closed)]))
    #expect(!progresses(ended: [socket(.closed, sent: 30, secondsSinceRequest: nil)]))
  }

  @Test(
    "an answer to the container's own health check is progress only while no request waits",
    arguments: [loopback, own])
  func healthCheck(peer: IPAddress) {
    var check = socket(.closed, peer: peer, sent: 200)
    check.cookie = 2
    let waiting = [socket(.established, secondsSinceRequest: 20)]
    let pooled = [socket(.established, sent: 500, secondsSinceRequest: 20)]
    #expect(progresses(ended: [check]))
    #expect(progresses(from: pooled, open: pooled, ended: [check]))
    #expect(!progresses(from: waiting, open: waiting, ended: [check]))
  }

  @Test("a server that keeps querying its database makes progress, and one with a heartbeat does not")
  func longRequest() {
    func stall(sent: [UInt64]) -> Duration? {
      var meter = StallMeter(first: SocketSample(open: [Self.listener]))
      for bytes in sent {
        meter.add(
          SocketSample(open: [Self.listener, socket(.established, port: 40_000, sent: bytes)]),
          after: .seconds(1))
      }
      return meter.stall
    }
    #expect(stall(sent: [10, 20, 30, 40]) == .zero)
    #expect(stall(sent: [10, 10, 20, 20, 30, 30]) == .seconds(6))
  }

  @Test("a program that uses no TCP has no stall")
  func withoutTCP() {
    var meter = StallMeter(first: SocketSample(open: []))
    meter.add(SocketSample(open: []), after: .seconds(1))
    #expect(meter.stall == nil)
  }

  @Test("a single query counts only for a program without a reachable listener")
  func outgoing() {
    let query = [socket(.established, port: 40_000, sent: 10)]
    var local = Self.listener
    local.localAddress = Self.loopback
    #expect(!progresses(open: query))
    #expect(progresses(open: query, listeners: []))
    #expect(progresses(open: query, listeners: [local]))
    #expect(!progresses(from: query, open: query, listeners: []))
  }

  @Test("a kernel's message gives the payload without retransmissions, and a short one gives nothing")
  func parsing() {
    var message = [UInt8](repeating: 0, count: 72 + 8 + 4 + 216)
    func put(_ number: some FixedWidthInteger, at offset: Int) {
      withUnsafeBytes(of: number) { message.replaceSubrange(offset..<offset + $0.count, with: $0) }
    }
    message[0] = 10
    message[1] = 8
    put(UInt16(80).bigEndian, at: 4)
    message.replaceSubrange(18..<24, with: [255, 255, 10, 0, 0, 2])
    message.replaceSubrange(34..<40, with: [255, 255, 10, 0, 0, 1])
    put(UInt64(1), at: 44)
    // Another attribute comes first, with padding.
    put(UInt16(5), at: 72)
    put(UInt16(8), at: 74)
    put(UInt16(220), at: 80)
    put(UInt16(2), at: 82)
    put(UInt32(3_000), at: 84 + 52)
    put(UInt32(1), at: 84 + 152)
    put(UInt64(700), at: 84 + 200)
    put(UInt64(200), at: 84 + 208)
    #expect(TCPSocket(message: message[...]) == socket(.closeWait, sent: 500, secondsSinceRequest: 3))
    for length in message.indices { #expect(TCPSocket(message: message.prefix(length)) == nil) }
  }
}
