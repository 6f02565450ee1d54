public import Cluster
public import ClusterAuthority
internal import LogStore
public import Logging
public import Manager
internal import NIOCore
public import Peers
public import Raft
internal import Synchronization

/// ManagerRuntime: the shell around `Manager`. One loop steps it (`ManagerLoop`): it takes everything that
/// waits, steps, and hands each effect to its handler — the log store, the peers, the drivers, the waiting
/// clients — none of which blocks it. All decisions are the manager's.
///
/// The loop and the peer sockets each have a thread of their own (`Threads`). Client sockets are on other event
/// loops, so client load cannot delay traffic between managers.
public final class ManagerRuntime: Sendable {
  private let mailbox: Mailbox
  public let node: String
  public let drivers: Drivers
  /// The authority's key that is not applied yet: see `Restored.unappliedAuthorityKey`.
  public let unappliedAuthorityKey: SecretContent?
  private let store: LogStore?
  private let peers: Peers
  private let watchers = Watchers()
  private let commits = CommitTimer.Observer()
  private let threads: Threads
  /// Once set, the event loop accepts no more work.
  private let isShutDown = Atomic<Bool>(false)
  private let halt: AsyncStream<String>.Continuation
  /// Yields the reason when the manager halts itself.
  public let halted: AsyncStream<String>

  /// Opens the log, connects the peers and starts the loop.
  ///
  /// - Parameters:
  ///   - dataDirectory: used by this manager alone; the caller creates it.
  ///   - key: encrypts the log.
  ///   - peers: makes the link's configuration from the disk's incarnation, which the log knows.
  /// - Throws: `LogStoreError` or `PeersError`; nothing is left running then.
  public static func start(
    _ configuration: Manager.Configuration, dataDirectory: String, key: StorageKey,
    peers peersConfiguration: (_ incarnation: Incarnation) throws -> Peers.Configuration,
    drivers: Drivers, logger: Logger
  ) async throws -> ManagerRuntime {
    let mailbox = Mailbox()
    let threads = Threads()
    do {
      let (store, restored) = try LogStore.open(
        directory: dataDirectory,
        identity: StoreIdentity(cluster: configuration.cluster, node: configuration.id),
        founding: configuration.foundingMembership, key: key,
        onCompletion: { completion in
          switch completion {
          case .stored(let id): mailbox.put(.stored(id))
          case .failed(let id, let reason): mailbox.put(.writeFailed(id, reason: reason))
          }
        })
      do {
        let link = try peersConfiguration(store.incarnation)
        let peers = try await connect(link, on: threads.peers, mailbox, logger)
        return ManagerRuntime(
          node: configuration.node.name, store: store, peers: peers, configured: link.members,
          unappliedAuthorityKey: restored.unappliedAuthorityKey,
          drivers: drivers, mailbox: mailbox, threads: threads, logger: logger
        ) {
          Manager(
            configuration: configuration, restored: restored, disk: store.incarnation, nonce: $0,
            at: Clock.now)
        }
      } catch {
        await store.close()
        throw error
      }
    } catch {
      await threads.shutdown()
      throw error
    }
  }

  /// Connects a worker to the managers, and starts its loop. It has no log.
  ///
  /// - Throws: `PeersError`; nothing is left running then.
  public static func startWorker(
    _ configuration: Manager.Configuration, peers link: Peers.Configuration, drivers: Drivers, logger: Logger
  ) async throws -> ManagerRuntime {
    let mailbox = Mailbox()
    let threads = Threads()
    do {
      return ManagerRuntime(
        node: configuration.node.name, store: nil,
        peers: try await connect(link, on: threads.peers, mailbox, logger),
        configured: link.members, drivers: drivers, mailbox: mailbox, threads: threads, logger: logger
      ) { Worker(configuration: configuration, nonce: $0, at: Clock.now) }
    } catch {
      await threads.shutdown()
      throw error
    }
  }

  private static func connect(
    _ link: Peers.Configuration, on group: any EventLoopGroup, _ mailbox: Mailbox, _ logger: Logger
  ) async throws(PeersError) -> Peers {
    try await Peers.start(
      link, group: group, logger: logger,
      handler: { event in
        switch event {
        case .connected: break
        case .disconnected(let peer): mailbox.put(.disconnected(peer))
        case .dismissed(let peer): mailbox.put(.dismissed(by: peer))
        case .received(let peer, let disk, let frames): mailbox.receive(frames, from: peer, disk: disk)
        }
      })
  }

  private init<Core: NodeCore>(
    node: String, store: LogStore?, peers: Peers, configured: [Peers.Member],
    unappliedAuthorityKey: SecretContent? = nil, drivers: Drivers, mailbox: Mailbox,
    threads: Threads, logger: Logger, core: @escaping @Sendable (_ nonce: UInt64) -> Core
  ) {
    self.node = node
    self.drivers = drivers
    self.unappliedAuthorityKey = unappliedAuthorityKey
    self.store = store
    self.peers = peers
    self.mailbox = mailbox
    self.threads = threads
    (halted, halt) = AsyncStream.makeStream()
    var generator = SystemRandomNumberGenerator()
    let nonce: UInt64 = generator.next()
    let handlers = EffectHandlers(
      store: store, peers: peers, configured: configured, drivers: drivers, watchers: watchers,
      commits: commits, halt: halt,
      logger: logger)
    let eventLoop = threads.loop
    eventLoop.execute {
      ManagerLoop(core(nonce), mailbox: mailbox, handlers: handlers, eventLoop: eventLoop).begin()
    }
  }

  /// Observes the local services until cancelled.
  ///
  /// - Parameter containers: gets each list of containers, with the state from before the cluster can react to it. It is
  ///   called on the manager's loop, and must not block.
  public func observe(containers: (@Sendable ([ContainerObservation], State) -> Void)? = nil) async {
    await drivers.observe { [mailbox] observation in
      if let containers, case .containers(let list) = observation {
        _ = mailbox.view { containers(list, $0.state) }
      }
      mailbox.put(.observed(observation))
    }
  }

  /// The machine shuts down: asks the leader to drain this node until its next start.
  public func announceShutdown() { mailbox.put(.observed(.shutdown)) }

  /// The links to the other nodes.
  public var links: [PeerStatus] { peers.status() }

  /// Sets the peers' alternative addresses: see `Peers.setAlternatives`.
  public func setAlternativeAddresses(_ addresses: [NodeID: [String]]) { peers.setAlternatives(addresses) }

  /// Replaces the faults of the links to other nodes.
  public func report(linkFaults: [Problem]) { mailbox.put(.observed(.network(.links(linkFaults)))) }

  /// Replaces the problems of the machine's programs in this node's report.
  public func report(hostProblems: [Problem]) { mailbox.put(.observed(.host(hostProblems))) }

  /// Replaces the slowness in this node's report.
  public func report(slowness: [Problem]) { mailbox.put(.observed(.slowness(slowness))) }

  /// Replaces the problems of the alerts' receivers in this node's report.
  public func report(receiverProblems: [Problem]) { mailbox.put(.observed(.receivers(receiverProblems))) }

  /// Adds a receiver of the log's commit times. It is called on the manager's loop, and must not block.
  public func observeCommits(_ callback: @escaping @Sendable (_ seconds: Double) -> Void) {
    commits.callbacks.withLock { $0.append(callback) }
  }

  /// Uses a renewed certificate for new connections to peers.
  public func setCredentials(_ credentials: Credentials) throws(PeersError) {
    try peers.setCredentials(credentials)
  }

  /// Answers pending requests, makes the log durable, and closes everything. Containers and servers keep
  /// running. A second call does nothing.
  public func shutdown() async {
    mailbox.close()
    await watchers.untilLoopEnded()
    guard !isShutDown.exchange(true, ordering: .relaxed) else { return }
    await drivers.close()
    await peers.shutdown()
    await store?.close()
    await threads.shutdown()
    halt.finish()
  }
}

// MARK: Requests

// `ManagerGateway` describes these methods.
extension ManagerRuntime {
  public func submit(
    _ intent: Intent, request: RequestID, origin: String
  ) async throws(GatewayError) -> Applied {
    let answer = await ask { mailbox.submit(intent, request: request, origin: origin, answer: $0) }
    guard case .applied(let applied) = answer else { throw GatewayError(answer) }
    return applied
  }

  public func purge(_ purges: [Purge], origin: String) async throws(GatewayError) {
    let answer = await ask { mailbox.purge(purges, for: 1, origin: origin, answer: $0) }
    guard answer == .purged else { throw GatewayError(answer) }
  }

  public func purge(
    _ purges: [Purge], for clients: Int, origin: String,
    done: @escaping @Sendable (Result<Void, GatewayError>) -> Void
  ) {
    let isTaken = mailbox.purge(purges, for: clients, origin: origin) { answer in
      done(answer == .purged ? .success(()) : .failure(GatewayError(answer)))
    }
    if !isTaken { done(.failure(.stopped(reason: "it is shutting down"))) }
  }

  public func barrier() async throws(GatewayError) {
    let answer = await ask { mailbox.barrier(answer: $0) }
    guard answer == .current else { throw GatewayError(answer) }
  }

  public func view() async -> ClusterView {
    await withCheckedContinuation { continuation in
      if !mailbox.view({ continuation.resume(returning: $0) }) {
        continuation.resume(returning: .stopped(node: node))
      }
    }
  }

  public func commands(at indexes: [UInt64]) async -> [UInt64: [UInt8]] {
    await withCheckedContinuation { continuation in
      let reader = Mailbox.LogReader(indexes: indexes) { continuation.resume(returning: $0) }
      if !mailbox.read(reader) { continuation.resume(returning: [:]) }
    }
  }

  public func changes() async -> AsyncStream<Void> { watchers.stream() }

  private func ask(
    _ put: (@escaping @Sendable (Manager.Answer) -> Void) -> Bool
  ) async -> Manager.Answer {
    await withCheckedContinuation { continuation in
      if !put({ continuation.resume(returning: $0) }) {
        continuation.resume(returning: .stopped(reason: "it is shutting down"))
      }
    }
  }
}

extension GatewayError {
  fileprivate init(_ answer: Manager.Answer) {
    switch answer {
    case .noQuorum: self = .noQuorum
    case .overloaded: self = .overloaded
    case .stopped(let reason): self = .stopped(reason: reason)
    case .applied(let applied):
      if let reason = applied.outcome.refusalText {
        self = .refused(reason: reason)
      } else {
        self = .stopped(reason: "it gave an answer to another question")
      }
    case .purged, .current: self = .stopped(reason: "it gave an answer to another question")
    }
  }
}
