import ClusterAuthority
import NIOCore
import NIOPosix
import NIOSSL
import Timing

/// Keeps one connection to one peer: dials, waits, dials again, and moves the mailbox's frames onto the
/// connection while it is open. Lives on the event loop.
///
/// When the connection stalls, frames stay in the mailbox, and a new connection races TCP's next retransmission.
final class Dialer: LinkOwner {
  private enum State {
    case waiting(Scheduled<Void>?)
    case dialing
    case greeting(Link)
    case open(Link, StallWatch, since: NIODeadline)
    case stopped
  }

  /// One write's size: large enough to fill TLS records, small enough to see the socket's back-pressure.
  private static let writeBytes = 256 << 10
  /// A link that broke sooner counts as an attempt that failed.
  private static let provenAfter = TimeAmount.seconds(1)
  private static let lostRace = LinkFailure.closed("another connection to the peer got through first")

  private let board: Switchboard
  private let mailbox: Mailbox
  private var member: Peers.Member
  private var state = State.waiting(nil)
  /// The connection that is greeting beside an open one that has stalled.
  private var replacement: Link?
  /// The probe is set from a link's stall or loss until a link works again.
  private var probe: HealProbe? { didSet { oldValue?.stop() } }
  private var failures = 0
  /// The greetings that took too long since a link last opened.
  private var timeouts = 0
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
    self.member = member
    host = member.host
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
    guard case .open(let link, let watch, _) = state, !watch.isStalled, replacement == nil else { return }
    while link.isWritable {
      let frames = mailbox.take(upToBytes: Self.writeBytes)
      if frames.isEmpty { return }
      link.send(frames)
      watch.noteSent()
    }
  }

  // MARK: LinkOwner

  func opened(_ link: Link, by hello: Hello) {
    if link === replacement, case .open(let stalled, _, _) = state { stalled.close(because: Self.lostRace) }
    guard case .greeting(let current) = state, current === link else { return }
    let watch = StallWatch(link, mailbox: mailbox, eventLoop: board.eventLoop) { self.stallChanged() }
    state = .open(link, watch, since: .now())
    timeouts = 0
    lastLogged = nil
    certificateFault = nil
    probe = nil
    mailbox.opened(by: hello)
    board.connected(member, hello: hello, remote: link.remote)
    drain()
  }

  func received(_ frames: [[UInt8]], bytes: Int, on link: Link) {
    preconditionFailure("the handshake lets no payload through on the side that dials")
  }

  func becameWritable(_ link: Link) { drain() }

  func closed(_ link: Link, because failure: LinkFailure) {
    if failure == .tooSlow { timeouts += 1 }
    switch state {
    case .greeting(let current) where current === link:
      failed(failure)
    case .open(let current, _, let since) where current === link:
      let isProven = NIODeadline.now() - since >= Self.provenAfter
      if isProven { failures = 0 }
      if let next = replacement.take() {
        state = .greeting(next)
      } else {
        if isProven, case .closed = failure, probe == nil { probe = makeProbe(for: link) }
        failed(failure)
      }
      board.disconnected(member.node)
    case .open where link === replacement:
      replacement = nil
      probe?.start(atOnce: false)
      drain()
    default:
      break
    }
  }

  // MARK: Stalls

  private func stallChanged() {
    guard case .open(let link, let watch, _) = state else { return }
    probe = watch.isStalled ? makeProbe(for: link) : nil
    probe?.start(atOnce: true)
    // A peer that has the new connection's hello closes the old connection, so then the race is decided.
    if !watch.isStalled, replacement?.isSecured == false { replacement?.close(because: Self.lostRace) }
    drain()
  }

  private func makeProbe(for link: Link) -> HealProbe? {
    link.address.map { HealProbe($0, board: board) { [host] in self.healed($0, at: host) } }
  }

  private func healed(_ channel: any Channel, at host: String) {
    switch state {
    case .open(_, let watch, _):
      watch.check()
      guard watch.isStalled, replacement == nil else { return channel.close(promise: nil) }
      replacement = try? greet(on: channel)
      if replacement == nil { probe?.start(atOnce: false) }
    case .waiting, .dialing:
      if case .waiting(let due) = state { due?.cancel() }
      self.host = host
      dialed(.success(channel), attempt: beginAttempt())
    case .greeting, .stopped:
      channel.close(promise: nil)
    }
  }

  // MARK: Attempts

  private func dial() {
    let current = beginAttempt()
    board.bootstrap().connect(host: host, port: member.port).assumeIsolated().whenComplete { result in
      self.dialed(result, attempt: current)
    }
  }

  /// Returns the attempt's number. The result of an earlier attempt is ignored.
  private func beginAttempt() -> Int {
    attempt += 1
    attemptStarted = .now()
    state = .dialing
    return attempt
  }

  /// Starts TLS and the hellos on a new connection.
  private func greet(on channel: any Channel) throws(LinkFailure) -> Link {
    let settings = board.settings(board.timings.greeting(afterTimeouts: timeouts))
    let link = Link(.dialer(expecting: member.node), settings: settings, owner: self)
    do {
      try channel.pipeline.syncOperations.addHandler(link)
      try channel.pipeline.syncOperations.addHandler(tlsHandler(), position: .first)
    } catch {
      link.close(because: .closed("it ended before it began"))
    }
    if let failure = link.failure { throw failure }
    return link
  }

  private func tlsHandler() throws -> NIOSSLClientHandler {
    guard readsCertificate else {
      return try NIOSSLClientHandler(context: board.tls.client, serverHostname: nil)
    }
    readsCertificate = false
    nextReading = .now() + .seconds(10)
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
      do { state = .greeting(try greet(on: channel)) } catch { failed(error) }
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
    // A peer that answers and refuses is dialed at the ordinary pace.
    switch failure {
    case .unreachable, .tooSlow, .closed: probe?.start(atOnce: false)
    default: break
    }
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
    probe = nil
    replacement.take()?.close(because: reason)
    mailbox.closed(because: reason)
    switch left {
    case .greeting(let link):
      link.close(because: reason)
    case .open(let link, _, _):
      link.close(because: reason)
      board.disconnected(member.node)
    case .waiting, .dialing, .stopped:
      break
    }
  }

  /// Logs one line for each change of reason: a peer that is down for a week is not worth a line each
  /// attempt.
  private func log(_ failure: LinkFailure) {
    let isChange = lastLogged != failure.code
    lastLogged = failure.code
    board.logLost(member, because: failure, isChange: isChange)
  }
}
