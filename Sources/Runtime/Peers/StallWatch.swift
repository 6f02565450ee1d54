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
  private var counter = PacketCounter()
  private(set) var isStalled = false

  /// - Parameter changed: called when `isStalled` has changed.
  init(_ link: Link, mailbox: Mailbox, eventLoop: any EventLoop, changed: @escaping () -> Void) {
    self.link = link
    self.mailbox = mailbox
    self.eventLoop = eventLoop
    self.changed = changed
    link.readSendingState { self.counter = PacketCounter(after: $0.packets) }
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
      mailbox.count(counter.newPackets(in: state))
      if !state.isIdle {
        schedule(in: state.isRetransmitting ? Self.intervalWhileRetransmitting : Self.interval)
      }
      guard state.isStalled != isStalled else { return }
      isStalled = state.isStalled
      changed()
    }
  }
}
