import Cluster

// Delivering a response that a server sends before it has read the whole request, such as a 413.
//
// Closing with unread input resets the connection, and HAProxy 2.6 discards a received response when it fails to
// send. So resets are dropped for a moment after a status line from 300 on. HAProxy's next retransmission or
// keepalive probe draws another.
extension PacketFilter {
  static let earlyAnswerSet = dynamicSet("answered", of: "ipv4_addr . inet_service . inet_service")

  /// The lengths of a TCP header in words, with and without timestamps and up to four SACK blocks. Matching on
  /// the payload itself needs Linux 5.16.
  private static let headerLengths = [5, 8, 10, 11, 12, 13, 14, 15]

  var earlyAnswerChains: [String] {
    let flow = "ip saddr . tcp sport . tcp dport"
    // `HTTP/1.` at the start, and `3` to `5` in the tenth byte.
    let answers = Self.headerLengths.map { words in
      "tcp doff \(words) @th,\(words * 32),56 0x485454502f312e @th,\(words * 32 + 72),8 0x33-0x35 "
        + "update @answered { \(flow) timeout 500ms }"
    }
    return [
      chain("early_answer", nil, answers + ["tcp flags & rst == rst \(flow) @answered drop"]),
      chain(
        "early_answers", "filter hook prerouting priority raw + 1",
        ["ip daddr \(gateway) tcp flags & (psh | rst) != 0 goto early_answer"]),
    ]
  }
}
