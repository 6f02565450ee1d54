import Cluster
import Crypto
import Foundation
import Raft

/// Writes and checks the guards' datagrams:
///
///     tercet-ask CLUSTER SENDER            or tercet-answer
///     claim STACK GENERATION held          for each claim
///     stamp SESSION TIME SESSION TIME      the sender's stamp, and one that it has had from the receiver
///     mac BASE64                           HMAC-SHA256 of all lines before
///
/// A pair of nodes exchanges no datagram until it has a key. Meanwhile only the lease keeps an address.
///
/// The receiver reads the age of its own stamp on its own clock. So replays are detected without synchronised
/// clocks or stored counters, also after a restart.
struct GuardChannel {
  enum Kind: String {
    case question = "tercet-ask"
    case answer = "tercet-answer"
  }

  struct Stamp {
    /// The session is random for each process; 0 for none.
    var session: UInt64 = 0
    var nanoseconds: Int64 = 0
  }

  struct Message {
    let kind: Kind
    let sender: String
    let claims: [IngressFence.Claim]
    let stamp: Stamp
    /// False if the message may be a replay. So is the first question, whose sender has no stamp to return
    /// yet.
    let isFresh: Bool
  }

  /// `mac `, 32 bytes in Base64 and the line break.
  private static let codeLineBytes = 49

  private let session = UInt64.random(in: 1 ... .max)
  /// The stamp of each peer's last fresh datagram.
  private var latest: [String: Stamp] = [:]

  func question(_ claims: [IngressFence.Claim], to peer: String, _ record: IngressRecord, at now: Instant)
    -> [UInt8]?
  {
    datagram(.question, claims, to: peer, returning: latest[peer] ?? Stamp(), record, at: now)
  }

  func answer(_ claims: [IngressFence.Claim], to question: Message, _ record: IngressRecord, at now: Instant)
    -> [UInt8]?
  {
    datagram(.answer, claims, to: question.sender, returning: question.stamp, record, at: now)
  }

  private func datagram(
    _ kind: Kind, _ claims: [IngressFence.Claim], to peer: String, returning stamp: Stamp,
    _ record: IngressRecord,
    at now: Instant
  ) -> [UInt8]? {
    guard let key = record.keys[peer] else { return nil }
    var text = "\(kind.rawValue) \(record.cluster) \(record.node)\n" + claims.map(\.line).joined()
    text += "stamp \(session) \(now.nanoseconds) \(stamp.session) \(stamp.nanoseconds)\n"
    let code = HMAC<SHA256>.authenticationCode(for: Data(text.utf8), using: SymmetricKey(data: key))
    text += "mac \(Data(code).base64EncodedString())\n"
    return Array(text.utf8)
  }

  /// The packet's message, or nil unless another node of the record has written it for this one.
  mutating func open(
    _ packet: ArraySlice<UInt8>, from source: [UInt8], _ record: IngressRecord, at now: Instant
  ) -> Message? {
    let rows = lines(in: packet)
    guard let head = rows.first, head.count >= 3, let kind = Kind(rawValue: head[0]),
      head[1] == record.cluster,
      head[2] != record.node, record.address(of: head[2])?.bytes == source
    else { return nil }
    let sender = head[2]
    guard let key = record.keys[sender], Self.isAuthentic(packet, key: key),
      let words = rows.first(where: { $0.first == "stamp" }), words.count >= 5,
      let theirSession = UInt64(words[1]), let sentAt = Int64(words[2]), let returnedAt = Int64(words[4])
    else { return nil }
    let stamp = Stamp(session: theirSession, nanoseconds: sentAt)
    let last = latest[sender] ?? Stamp()
    let isFresh =
      UInt64(words[3]) == session && returnedAt > now.nanoseconds - IngressFence.answerWithin.nanoseconds
      && (theirSession != last.session || sentAt > last.nanoseconds)
    if isFresh { latest[sender] = stamp }
    return Message(
      kind: kind, sender: sender, claims: rows.compactMap { IngressFence.Claim(words: $0) }, stamp: stamp,
      isFresh: isFresh)
  }

  private static func isAuthentic(_ packet: ArraySlice<UInt8>, key: Data) -> Bool {
    guard let words = lines(in: packet.suffix(codeLineBytes)).first, words.count == 2, words[0] == "mac",
      let code = Data(base64Encoded: words[1])
    else { return false }
    return HMAC<SHA256>.isValidAuthenticationCode(
      code, authenticating: Data(packet.dropLast(codeLineBytes)), using: SymmetricKey(data: key))
  }
}
