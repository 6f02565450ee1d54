package import ClusterAuthority
package import Raft

/// The state machine of one connection, without sockets: first TLS, then a hello in each direction, then
/// payloads from the dialer to the acceptor. A frame out of order is a `LinkFailure` and ends the connection.
///
/// The dialer speaks first. The acceptor answers with its own hello only when it accepts, so that the
/// dialer's link is open exactly when the other side takes its frames.
package struct Handshake: Sendable {
  package enum Role: Hashable, Sendable {
    case dialer(expecting: NodeID)
    case acceptor
  }

  package enum Action: Equatable, Sendable {
    /// Nothing to do until the next frame.
    case wait
    /// Send our own hello.
    case greet
    /// The link is open; the acceptor sends its own hello first.
    case open(Hello, greetingFirst: Bool)
    /// Hand the payload on.
    case deliver([UInt8])
  }

  private enum State: Sendable {
    case securing
    case greeting(NodeID)
    case open
  }

  package let role: Role
  private var state = State.securing

  package init(_ role: Role) {
    self.role = role
  }

  /// Whether frames flow.
  package var isOpen: Bool { if case .open = state { true } else { false } }

  /// Handles the end of the TLS handshake; `identity` is from the verified certificate.
  package mutating func secured(
    by identity: PeerIdentity, members: MemberTable
  ) throws(LinkFailure) -> Action {
    guard case .securing = state else { preconditionFailure("TLS is negotiated once a connection") }
    let node = try members.manager(presenting: identity)
    state = .greeting(node)
    switch role {
    case .acceptor:
      return .wait
    case .dialer(let expected):
      guard node == expected else { throw .unexpectedPeer(expected: expected, found: node) }
      return .greet
    }
  }

  /// A frame arrived.
  package mutating func received(_ frame: Frame, members: MemberTable) throws(LinkFailure) -> Action {
    switch (state, frame.kind) {
    case (.greeting, .dismissal) where role != .acceptor, (.open, .dismissal) where role != .acceptor:
      throw .dismissed(Self.reason(in: frame))
    // A removed node is also told so on connections that it accepted; there it counts as a plain refusal.
    case (.greeting, .refusal), (.open, .refusal), (.greeting, .dismissal), (.open, .dismissal):
      throw .refusedByPeer(Self.reason(in: frame))
    case (.greeting(let node), .hello):
      let hello = try Hello(decoding: frame.payload)
      try members.check(hello, from: node)
      state = .open
      return .open(hello, greetingFirst: role == .acceptor)
    case (.open, .payload) where role == .acceptor:
      return .deliver(frame.payload)
    case (.securing, _), (.greeting, _), (.open, _):
      throw .unexpectedFrame(frame.kind)
    }
  }

  private static func reason(in frame: Frame) -> String {
    Hello.printable(String(decoding: frame.payload, as: UTF8.self), limit: refusalBytes)
  }

  /// The longest refusal that is sent or kept, in bytes.
  package static let refusalBytes = 500
}
