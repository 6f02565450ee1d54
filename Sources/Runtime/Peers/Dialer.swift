import ClusterAuthority
import NIOCore
import NIOPosix
import NIOSSL
import Raft

/// Keeps one connection to one peer: dials, waits, dials again, and moves the mailbox's frames onto the
/// connection while it is open. Lives on the event loop.
final class Dialer: LinkOwner {
  private enum State {
    case waiting(Scheduled<Void>?)
    case dialing
    case greeting(Link)
    case open(Link, since: NIODeadline)
    case stopped
  }

  /// One write's size: large enough to fill TLS records, small enough to see the socket's back-pressure.
  private static let writeBytes = 256 << 10
  /// A link that broke sooner counts as an attempt that failed.
  private static let provenAfter = TimeAmount.seconds(1)

  private let board: Switchboard
  private let mailbox: Mailbox
  private var member: Peers.Member
  private var state = State.waiting(nil)
  private var failures = 0
  private var attemptStarted = NIODeadline.now()
  private var attempt = 0
  private var lastLogged: String?
  /// The address of the current attempt, or of the next.
  private var host: String
  /// TLS does not tell why it rejects a certificate. So after a rejection one attempt only reads the certificate.
  private var readsCertificate = false
  private var nextReading = NIODeadline.now()
  /// Why the peer's certificate, as it was last read, is rejected.
  private var certificateFault: LinkFailure?

  init(_ member: Peers.Member, mailbox: Mailbox, board: Switchboard) {
    self.member = member
    host = member.host
    self.mailbox = mailbox
    self.board = board
  }

  var members: MemberTable { board.members }

  // MARK: Calls from the switchboard

  /// Dials unless it already does: the peer may be there.
  func dialNow() {
    guard case .waiting(let due) = state else { return }
    due?.cancel()
    dial()
  }

  /// Takes over a member's new description; a new address or disk is dialed anew.
  func update(_ member: Peers.Member) {
    guard member != self.member else { return }
    (self.member, host) = (member, member.host)
    abandon(because: .moved)
    failures = 0
    dialNow()
  }

  /// Stops permanently.
  func stop(because reason: LinkFailure) {
    abandon(because: reason)
    if case .waiting(let due) = state { due?.cancel() }
    state = .stopped
  }

  /// Moves waiting frames onto the connection as far as the socket takes them.
  func drain() {
    guard case .open(let link, _) = state else { return }
    while link.isWritable {
      let frames = mailbox.take(upToBytes: Self.writeBytes)
      if frames.isEmpty { return }
      link.send(frames)
    }
  }

  // MARK: LinkOwner

  func opened(_ link: Link, by hello: Hello) {
    guard case .greeting(let current) = state, current === link else { return }
    state = .open(link, since: .now())
    (lastLogged, certificateFault) = (nil, nil)
    mailbox.opened(by: hello)
    board.connected(member, hello: hello, remote: link.remote)
    drain()
  }

  func received(_ frames: [[UInt8]], bytes: Int, on link: Link) {
    preconditionFailure("the handshake lets no payload through on the side that dials")
  }

  func becameWritable(_ link: Link) { drain() }

  func closed(_ link: Link, because failure: LinkFailure) {
    switch state {
    case .greeting(let current) where current === link:
      failed(failure)
    case .open(let current, let since) where current === link:
      if NIODeadline.now() - since >= Self.provenAfter { failures = 0 }
      failed(failure)
      board.disconnected(member.node)
    default:
      break
    }
  }

  // MARK: Attempts

  private func dial() {
    attempt += 1
    attemptStarted = .now()
    state = .dialing
    let current = attempt
    connect().assumeIsolated().whenComplete { result in
      self.dialed(result, attempt: current)
    }
  }

  private func connect() -> EventLoopFuture<any Channel> {
    let own = NIOLoopBound(self, eventLoop: board.eventLoop)
    let expected = member.node
    var bootstrap = ClientBootstrap(group: board.eventLoop)
      .connectTimeout(TimeAmount(board.timings.connect))
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let dialer = own.value
          let link = Link(
            .dialer(expecting: expected), settings: dialer.board.settings(dialer.board.timings.greeting),
            owner: dialer)
          try channel.pipeline.syncOperations.addHandlers(try dialer.tlsHandler(), link)
        }
      }
    for (option, value) in SocketOptions.connection(silence: board.timings.silence) {
      bootstrap = bootstrap.channelOption(option, value: value)
    }
    return bootstrap.connect(host: host, port: member.port)
  }

  private func tlsHandler() throws -> NIOSSLClientHandler {
    guard readsCertificate else {
      return try NIOSSLClientHandler(context: board.tls.client, serverHostname: nil)
    }
    (readsCertificate, nextReading) = (false, .now() + .seconds(10))
    let own = NIOLoopBound(self, eventLoop: board.eventLoop)
    return try NIOSSLClientHandler(
      context: board.tls.client, serverHostname: nil,
      customVerificationCallback: { chain, verdict in
        own.value.read(try? chain.first?.toDERBytes())
        verdict.succeed(.failed)
      })
  }

  private func read(_ certificate: [UInt8]?) {
    certificateFault = nil
    guard let certificate, let identity = try? PeerIdentity(certificateDER: certificate),
      (try? members.manager(presenting: identity)) == member.node,
      let reason = outOfDate(certificateDER: certificate, authorityPEM: board.tls.authorityPEM)
    else { return }
    certificateFault = .outOfDate(reason)
  }

  private func dialed(_ result: Result<any Channel, any Error>, attempt: Int) {
    guard attempt == self.attempt, case .dialing = state else {
      if case .success(let channel) = result { channel.close(promise: nil) }
      return
    }
    switch result {
    case .failure(let error):
      failed(LinkFailure(dialing: error))
    case .success(let channel):
      guard let link = try? channel.pipeline.syncOperations.handler(type: Link.self) else {
        return failed(.closed("it ended before it began"))
      }
      state = .greeting(link)
      if let failure = link.failure { failed(failure) }
    }
  }

  private func failed(_ failure: LinkFailure) {
    var failure = failure
    if case .tls = failure {
      failure = certificateFault ?? failure
      readsCertificate = .now() >= nextReading
    } else if case .greeting = state, !failure.isOrdinary {
      certificateFault = nil
    }
    turnToNextHost(after: failure)
    mailbox.closed(because: failure)
    log(failure)
    if case .dismissed = failure { board.emit(.dismissed(by: member.node)) }
    failures += 1
    let wait = board.timings.redialDelay(afterFailures: failures, using: &board.random)
    let due = attemptStarted + TimeAmount(wait)
    state = .waiting(
      board.eventLoop.assumeIsolated().scheduleTask(deadline: due) {
        guard case .waiting = self.state else { return }
        self.dial()
      })
  }

  /// An address is kept while the member itself answers there.
  private func turnToNextHost(after failure: LinkFailure) {
    if case .open = state { return }
    if case .outOfDate = failure { return }
    guard !readsCertificate else { return }
    var hosts = [member.host]
    for other in board.alternatives[member.node] ?? [] where !hosts.contains(other) { hosts.append(other) }
    host = hosts[((hosts.firstIndex(of: host) ?? -1) + 1) % hosts.count]
  }

  /// Ends the current attempt or connection, without scheduling another.
  private func abandon(because reason: LinkFailure) {
    let left = state
    if case .stopped = left { return }
    if case .waiting(let due) = left { due?.cancel() }
    attempt += 1
    state = .waiting(nil)
    mailbox.closed(because: reason)
    switch left {
    case .greeting(let link):
      link.close(because: reason)
    case .open(let link, _):
      link.close(because: reason)
      board.disconnected(member.node)
    case .waiting, .dialing, .stopped:
      break
    }
  }

  /// One line for each change of reason: a peer that is down for a week is not worth a line each attempt.
  private func log(_ failure: LinkFailure) {
    let isChange = lastLogged != failure.code
    lastLogged = failure.code
    board.logLost(member, because: failure, isChange: isChange)
  }
}
