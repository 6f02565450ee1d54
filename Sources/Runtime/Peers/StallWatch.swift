import NIOCore

/// Asks the kernel whether an open link's data gets through, for as long as any is unacknowledged, and counts the
/// link's packets. It needs no help from the peer's program, so a busy peer never looks stalled. Lives on the event
/// loop.
final class StallWatch {
  /// TCP's first timeout takes 200 ms or more.
  private static let interval = TimeAmount.milliseconds(250)
  private static let intervalWhileRetransmitting = TimeAmount.milliseconds(50)

  private let link: Link
  private let mailbox: Mailbox
  private let eventLoop: any EventLoop
  private let changed: () -> Void
  private var isDue = false
  private var counted = PacketCounts(sent: 0, lost: 0)
  private(set) var isStalled = false

  /// - Parameter changed: called when `isStalled` has changed.
  init(_ link: Link, mailbox: Mailbox, eventLoop: any EventLoop, changed: @escaping () -> Void) {
    (self.link, self.mailbox, self.eventLoop, self.changed) = (link, mailbox, eventLoop, changed)
  }

  func noteSent() { schedule(in: Self.interval) }

  private func schedule(in delay: TimeAmount) {
    guard !isDue else { return }
    isDue = true
    eventLoop.assumeIsolated().scheduleTask(in: delay) {
      self.isDue = false
      self.check()
    }
  }

  /// Brings `isStalled` up to date.
  func check() {
    link.readSendingState { [self] state in
      if let packets = state.packets { count(packets) }
      if !state.isIdle {
        schedule(in: state.packets == nil ? Self.intervalWhileRetransmitting : Self.interval)
      }
      guard state.isStalled != isStalled else { return }
      isStalled = state.isStalled
      changed()
    }
  }

  private func count(_ packets: PacketCounts) {
    // The kernel's count of sent packets has 32 bits. Its losses fall when a duplicate is reported.
    let sent = UInt64(UInt32(truncatingIfNeeded: packets.sent &- counted.sent))
    let lost = max(packets.lost, counted.lost)
    mailbox.count(PacketCounts(sent: sent, lost: lost - counted.lost))
    counted = PacketCounts(sent: packets.sent, lost: lost)
  }
}
