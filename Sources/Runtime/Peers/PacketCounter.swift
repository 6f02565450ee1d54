/// Counts a connection's packets from successive readings of its state, and leaves out those that a cut swallows.
///
/// A reading counts only when the peer has acknowledged more data since, or all of it. Until then a retransmission may
/// be the first sign of a cut: TCP sends a tail loss probe (RFC 8985) well before it reports a timeout.
struct PacketCounter {
  private var counted: PacketCounts
  private var previous: SendingState?

  /// - Parameter opening: the packets that it took to open the connection, which do not count. The kernel counts a
  ///   repeated SYN as a retransmission, and a connection that was begun during a cut has repeated its SYN.
  init(after opening: PacketCounts = PacketCounts(sent: 0, lost: 0)) { counted = opening }

  /// Returns the packets that no earlier call has returned.
  mutating func newPackets(in state: SendingState) -> PacketCounts {
    let before = counted
    let confirmed = confirmedPackets(by: state)
    previous = state
    counted = PacketCounts(sent: confirmed.sent, lost: max(confirmed.lost, before.lost))
    let sent = UInt32(truncatingIfNeeded: counted.sent &- before.sent)
    return PacketCounts(sent: UInt64(sent), lost: counted.lost - before.lost)
  }

  private func confirmedPackets(by state: SendingState) -> PacketCounts {
    // A connection that the kernel has given up looks idle, because its unacknowledged data is discarded.
    guard state.isEstablished else { return counted }
    if state.isIdle { return state.packets }
    guard let previous, previous.acknowledgedBytes != state.acknowledgedBytes else { return counted }
    return PacketCounts(sent: previous.packets.sent, lost: min(previous.packets.lost, state.packets.lost))
  }
}
