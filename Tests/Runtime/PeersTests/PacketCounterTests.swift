import Testing

@testable import Peers

@Suite("counting a connection's packets")
struct PacketCounterTests {
  private func reading(sent: UInt64, lost: UInt64, acknowledged: UInt64, isIdle: Bool = false) -> SendingState
  {
    SendingState(
      isIdle: isIdle, isStalled: false, isRetransmitting: false, acknowledgedBytes: acknowledged,
      packets: PacketCounts(sent: sent, lost: lost))
  }

  private func total(_ readings: SendingState...) -> PacketCounts {
    var counter = PacketCounter()
    let counts = readings.map { counter.newPackets(in: $0) }
    return PacketCounts(sent: counts.map(\.sent).reduce(0, +), lost: counts.map(\.lost).reduce(0, +))
  }

  @Test("the tail loss probe at the start of a cut is no loss")
  func cut() {
    let counts = total(
      reading(sent: 5, lost: 0, acknowledged: 400), reading(sent: 9, lost: 1, acknowledged: 600),
      reading(sent: 10, lost: 2, acknowledged: 600))
    #expect(counts == PacketCounts(sent: 5, lost: 0))
  }

  @Test("the retransmissions of a connection that the kernel has given up are no loss")
  func abortedConnection() {
    var aborted = reading(sent: 9, lost: 3, acknowledged: 400, isIdle: true)
    aborted.isEstablished = false
    let counts = total(
      reading(sent: 5, lost: 0, acknowledged: 400, isIdle: true),
      reading(sent: 9, lost: 3, acknowledged: 400), aborted)
    #expect(counts == PacketCounts(sent: 5, lost: 0))
  }

  @Test("a link that is never idle counts its losses one reading later")
  func busyLink() {
    let counts = total(
      reading(sent: 10, lost: 1, acknowledged: 100), reading(sent: 20, lost: 3, acknowledged: 200),
      reading(sent: 30, lost: 4, acknowledged: 300))
    #expect(counts == PacketCounts(sent: 20, lost: 3))
  }

  @Test("a packet that the peer then reports as a duplicate was only late")
  func latePacket() {
    let counts = total(
      reading(sent: 10, lost: 1, acknowledged: 100), reading(sent: 20, lost: 0, acknowledged: 200))
    #expect(counts == PacketCounts(sent: 10, lost: 0))
  }

  @Test("an idle link counts at once, also when the kernel's count wraps around")
  func idleLink() {
    let counts = total(
      reading(sent: 0xFFFF_FFFE, lost: 1, acknowledged: 100, isIdle: true),
      reading(sent: 3, lost: 2, acknowledged: 200, isIdle: true))
    #expect(counts == PacketCounts(sent: 0x1_0000_0003, lost: 2))
  }
}
