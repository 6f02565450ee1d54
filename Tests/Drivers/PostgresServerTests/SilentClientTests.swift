import Testing

@testable import PostgresServer

@Suite("Clients for which the server has unsent data")
struct SilentClientTests {
  /// The silence at which a paused client is first overdue in five minutes; nil if never.
  private func verdict(keepalives: Int?, isHeard: (Int) -> Bool) -> Duration? {
    let start = ContinuousClock.now
    let peer = SendingSocket.Peer(address: "192.0.2.1", port: 1)
    var socket = SendingSocket(peer: peer, segments: 0, sinceAcknowledgement: .zero, unanswered: 0)
    var clients = SilentClients()
    for second in 1...300 {
      socket.sinceAcknowledgement += .seconds(1)
      if let keepalives, second % keepalives == 0, isHeard(second) { socket.segments += 1 }
      // The kernel's window probes.
      if [1, 3, 6, 13, 26, 52, 104, 208].contains(second) {
        socket.unanswered = isHeard(second) ? 0 : socket.unanswered + 1
        if isHeard(second) {
          socket.segments = socket.segments + 1
          socket.sinceAcknowledgement = .zero
        }
      }
      if let silence = clients.overdue(among: [socket], at: start + .seconds(second))[peer] { return silence }
    }
    return nil
  }

  @Test("one that only pauses is never overdue, even if a probe is lost", arguments: [nil, 5, 60])
  func paused(keepalives: Int?) { #expect(verdict(keepalives: keepalives) { $0 != 104 } == nil) }

  @Test("behind HAProxy, one is overdue within 25 s of its loss at any point of a pause")
  func lost() throws {
    for loss in 0...200 { #expect(try #require(verdict(keepalives: 5) { $0 < loss }) <= .seconds(25)) }
  }

  @Test("without keepalives it takes two probes")
  func direct() { #expect(verdict(keepalives: nil) { $0 < 30 } == .seconds(104 - 26)) }
}
