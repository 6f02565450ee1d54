import Cluster
import Raft

/// Codes the managers' reports, and reuses the unchanged parts of each one's last report.
struct ReportFrames: Sendable {
  private var sent = Report.Memos()
  private var received: [(peer: NodeID, memos: Report.Memos)] = []

  mutating func encode(_ report: inout Report) -> [UInt8] { PeerMessage.frame(&report, memos: &sent) }

  /// Nil leaves the frame to `PeerMessage.init(decoding:)`.
  mutating func decode(_ frame: [UInt8], from peer: NodeID) -> Report? {
    let place = received.indices.first { received[$0].peer == peer } ?? received.count
    if place == received.count { received.append((peer, Report.Memos())) }
    return PeerMessage.report(in: frame, memos: &received[place].memos)
  }
}
