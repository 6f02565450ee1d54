internal import Cluster
internal import LogStore
internal import Logging
internal import Manager
internal import NIOCore
internal import NodeNetwork
internal import Peers
internal import PostgresServer
internal import Raft

/// The components that carry out effects.
struct EffectHandlers: Sendable {
  /// The log store, or nil on a worker.
  var store: LogStore?
  var peers: Peers
  /// The peers that the configuration names.
  var configured: [Peers.Member]
  var drivers: Drivers
  var watchers: Watchers
  var commits: CommitTimer.Observer
  var halt: AsyncStream<String>.Continuation
  var logger: Logger
}

/// The one loop that steps the manager, or the worker. It lives on an event loop and is used there alone.
final class ManagerLoop<Core: NodeCore> {
  private var manager: Core
  private var waiters: [UInt64: @Sendable (Manager.Answer) -> Void] = [:]
  private var effects: [Manager.Effect] = []
  private let mailbox: Mailbox
  private let handlers: EffectHandlers
  private let eventLoop: any EventLoop
  private var timer: Scheduled<Void>?
  /// When the timer fires; never, if there is none.
  private var timerDue = Instant.never
  private var commitTimer: CommitTimer
  private var hasEnded = false
  private var hasRequestedEncryption = false

  init(_ manager: Core, mailbox: Mailbox, handlers: EffectHandlers, eventLoop: any EventLoop) {
    self.manager = manager
    self.mailbox = mailbox
    self.handlers = handlers
    self.eventLoop = eventLoop
    commitTimer = CommitTimer(observer: handlers.commits)
  }

  func begin() {
    manager.step(
      .wallClock(milliseconds: Clock.wallMilliseconds), isLast: false, at: Clock.now, into: &effects)
    manager.start(at: Clock.now, into: &effects)
    carryOut()
    setTimer()
    let loop = NIOLoopBound(self, eventLoop: eventLoop)
    mailbox.open { [eventLoop] in eventLoop.execute { loop.value.turn() } }
  }

  private func turn() {
    guard !hasEnded else { return }
    let content = mailbox.takeAll()
    guard !content.isClosing else { return end(content) }
    step(content)
    carryOut()
    answer(content.viewers)
    answer(content.logReaders)
    setTimer()
  }

  private func end(_ last: Mailbox.Content) {
    hasEnded = true
    timer?.cancel()
    let rest = mailbox.closeForGood()
    let stopping = Manager.Answer.stopped(reason: "it is shutting down")
    for waiter in waiters.values { waiter(stopping) }
    for waiter in last.waiters + rest.waiters { waiter.answer(stopping) }
    waiters = [:]
    answer(last.viewers + rest.viewers)
    answer(last.logReaders + rest.logReaders)
    handlers.watchers.endLoop()
  }

  /// The timer is only ever moved earlier. Most deadlines move later with every heartbeat; that is noticed
  /// when the timer fires.
  private func setTimer() {
    let due = Self.nextDeadline(of: &manager)
    guard due < timerDue else { return }
    timer?.cancel()
    timerDue = due
    let wait = min(max(due - Clock.now, .zero).nanoseconds, 3_600_000_000_000)
    timer = eventLoop.assumeIsolated().scheduleTask(in: .nanoseconds(wait)) { [weak self] in
      self?.timerDue = .never
      self?.turn()
    }
  }

  private func step(_ content: Mailbox.Content) {
    for waiter in content.waiters { waiters[waiter.token] = waiter.answer }
    let now = Clock.now
    manager.step(.wallClock(milliseconds: Clock.wallMilliseconds), isLast: false, at: now, into: &effects)
    var inputs = content.inputs
    if !content.submissions.isEmpty { inputs.append(.submit(content.submissions)) }
    if !content.purges.isEmpty { inputs.append(.purge(content.purges)) }
    for (place, input) in inputs.enumerated() {
      manager.step(input, isLast: place == inputs.count - 1, at: now, into: &effects)
    }
    if now >= Self.nextDeadline(of: &manager) { manager.step(.timer, isLast: true, at: now, into: &effects) }
  }

  /// Read as a property of this object, the whole manager would be copied first, because it might change meanwhile.
  @inline(never)
  private static func nextDeadline(of manager: inout Core) -> Instant { manager.nextDeadline }

  private func carryOut() {
    var frames: [(to: NodeID, frames: [[UInt8]])] = []
    var writes: [Write] = []
    var settings: DriverSettings?
    var hasChanged = false
    for effect in effects {
      switch effect {
      case .write(let write):
        writes.append(write)
      case .send(let peer, let frame):
        if let place = frames.firstIndex(where: { $0.to == peer }) {
          frames[place].frames.append(frame)
        } else {
          frames.append((peer, [frame]))
        }
      case .answer(let token, let answer):
        waiters.removeValue(forKey: token)?(answer)
      case .perform(let id, let action):
        perform(id, action)
      case .renewLease(let database, let tolerance):
        handlers.drivers.databases?.renewLease(of: database, tolerance: tolerance)
      case .renewIngressLease(let tolerance):
        handlers.drivers.ingress?.renewLease(tolerance: tolerance)
      case .configureDrivers(let latest):
        settings = latest
      case .changed:
        hasChanged = true
      case .managers(let joined, let removed):
        setPeers(joined: joined, removed: removed)
      case .event(let event):
        log(event)
      case .halted(let reason):
        handlers.logger.critical("the manager has halted", metadata: ["reason": "\(reason)"])
        handlers.halt.yield(reason)
      case .assertionFailed(let invariant):
        handlers.logger.critical("an assertion failed", metadata: ["invariant": "\(invariant)"])
      }
    }
    effects.removeAll(keepingCapacity: true)
    for (peer, frames) in frames { handlers.peers.send(to: peer, frames: frames) }
    encryptLogIfDue()
    // Write after sending, because replication to the peers' disks takes longer.
    for write in writes { handlers.store?.submit(write) }
    commitTimer.note(writes, appliedIndex: Self.appliedIndex(of: &manager))
    if let settings { handlers.drivers.configure(settings) }
    if hasChanged { handlers.watchers.tick() }
  }

  /// The first release cannot open an encrypted log, and a manager can return to it until the level is raised.
  private func encryptLogIfDue() {
    guard !hasRequestedEncryption, Self.isOperable(&manager) else { return }
    hasRequestedEncryption = true
    handlers.store?.encrypt()
  }

  @inline(never)
  private static func isOperable(_ manager: inout Core) -> Bool { manager.state.isOperable }

  @inline(never)
  private static func appliedIndex(of manager: inout Core) -> Index { manager.state.appliedIndex }

  private func log(_ event: ClusterEvent) {
    switch event.severity {
    case .info: handlers.logger.info("\(event.description)")
    case .warning: handlers.logger.warning("\(event.description)")
    case .error: handlers.logger.error("\(event.description)")
    }
  }

  private func setPeers(joined: [ManagerMember], removed: [NodeID]) {
    let rest = handlers.configured.filter { member in
      !removed.contains(member.node) && !joined.contains { $0.node == member.node }
    }
    handlers.peers.setMembers(
      rest + joined.map { Peers.Member(node: $0.node, name: $0.name, host: $0.address, port: $0.peersPort) },
      removed: removed)
  }

  private func perform(_ id: Manager.ActionID, _ action: Action) {
    handlers.logger.debug("action \(id) begins", metadata: ["action": "\(action.summary)"])
    Task { [handlers, mailbox] in
      let result = await handlers.drivers.perform(action)
      // Debug level only: the manager retries, and reports the failure when it changes.
      func debug(_ message: Logger.Message, _ reason: FailureText) {
        handlers.logger.debug(
          message, metadata: ["action": "\(action.summary)", "reason": "\(reason.encoded)"])
      }
      switch result {
      case .failed(let reason), .refused(let reason): debug("action failed", reason)
      case .partial(let reason): debug("action done in part", reason)
      case .replaced(let reason): debug("action done in another way", reason)
      case .lacksImage: debug("action not done", "the node lacks the image")
      case .done:
        if !action.isFrequent {
          handlers.logger.info("action done", metadata: ["action": "\(action.summary)"])
        }
      }
      mailbox.put(.finished(id, result))
    }
  }

  private func answer(_ viewers: [@Sendable (ClusterView) -> Void]) {
    guard !viewers.isEmpty else { return }
    let view = Self.view(of: &manager)
    for viewer in viewers { viewer(view) }
  }

  private func answer(_ readers: [Mailbox.LogReader]) {
    for reader in readers { reader.answer(Self.commands(at: reader.indexes, of: &manager)) }
  }

  @inline(never)
  private static func commands(at indexes: [Index], of manager: inout Core) -> [Index: [UInt8]] {
    var commands: [Index: [UInt8]] = [:]
    for index in indexes { commands[index] = manager.command(at: index) }
    return commands
  }

  @inline(never)
  private static func view(of manager: inout Core) -> ClusterView { manager.view(at: Clock.now) }
}
