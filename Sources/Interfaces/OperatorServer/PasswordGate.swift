import NIOCore

/// Lets a Postgres connection continue only if the server asks for a password. The server takes a relayed connection
/// for one from its own machine, which an edited `pg_hba.conf` might trust. See "Start-up" in the manual's chapter on
/// the protocol.
struct PasswordGate {
  struct Refusal: Error {
    let reason: String
  }

  private enum Phase {
    /// Each has the start of an incomplete message.
    case awaitingStartup(ByteBuffer)
    case awaitingChallenge(ByteBuffer)
    case open
  }

  private var phase = Phase.awaitingStartup(ByteBuffer())

  /// Postgres' `MAX_STARTUP_PACKET_LENGTH`.
  private static let maximumStartupBytes: UInt32 = 10_000
  private static let cancelRequest: UInt32 = 80_877_102
  private static let saslChallenge: UInt32 = 10

  /// Returns the bytes that the server may get now.
  mutating func pass(fromClient bytes: ByteBuffer) throws -> ByteBuffer {
    guard bytes.readableBytes > 0 else { return bytes }
    switch phase {
    case .open: return bytes
    case .awaitingChallenge: throw Refusal(reason: "the client did not wait for the login")
    case .awaitingStartup(var packet):
      packet.writeImmutableBuffer(bytes)
      phase = .awaitingStartup(packet)
      guard let length: UInt32 = packet.getInteger(at: 0), let code: UInt32 = packet.getInteger(at: 4) else {
        return ByteBuffer()
      }
      // Encryption would hide the login.
      guard code >> 16 == 3 || code == Self.cancelRequest, length <= Self.maximumStartupBytes,
        packet.readableBytes <= Int(length)
      else {
        throw Refusal(reason: "the connection must begin with one unencrypted startup or cancel message")
      }
      guard packet.readableBytes == Int(length) else { return ByteBuffer() }
      phase = .awaitingChallenge(ByteBuffer())
      return packet
    }
  }

  /// Returns the bytes that the client may get now.
  mutating func pass(fromServer bytes: ByteBuffer) throws -> ByteBuffer {
    guard case .awaitingChallenge(var pending) = phase else { return bytes }
    pending.writeImmutableBuffer(bytes)
    var passed = ByteBuffer()
    // An error, or the negotiation of the protocol's version, may come first.
    while let length: UInt32 = pending.getInteger(at: pending.readerIndex + 1),
      let message = pending.readSlice(length: 1 + Int(length))
    {
      passed.writeImmutableBuffer(message)
      guard message.getInteger(at: 0, as: UInt8.self) == UInt8(ascii: "R") else { continue }
      guard message.getInteger(at: 5, as: UInt32.self) == Self.saslChallenge else {
        throw Refusal(reason: "the server did not ask for a password with SCRAM; check its pg_hba.conf")
      }
      phase = .open
      passed.writeImmutableBuffer(pending)
      return passed
    }
    phase = .awaitingChallenge(pending)
    return passed
  }
}
