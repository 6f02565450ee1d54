package import Cluster
import Control
package import Manager
package import Raft
import Testing
import WireFormat

/// One manager driven step by step: the test supplies its inputs and reads its outputs.
package struct Subject {
  package private(set) var manager: Manager
  package var now = Instant.origin + .seconds(100)
  package private(set) var sent: [(to: NodeID, message: PeerMessage)] = []
  package private(set) var answers: [UInt64: Manager.Answer] = [:]
  package private(set) var events: [ClusterEvent] = []
  package var notes: [String] { lines(.info) }
  package var warnings: [String] { lines(.warning) }
  package var alarms: [String] { lines(.error) }
  /// The managers that the link was told of.
  package private(set) var rosters: [(joined: [ManagerMember], removed: [NodeID])] = []
  /// As the drivers were last told.
  package private(set) var drivers = DriverSettings()
  package private(set) var halts: [String] = []
  /// The databases whose lease it renewed, once for each renewal.
  package var leases: [String] = []
  package private(set) var performed: [(id: Manager.ActionID, action: Action)] = []
  private var finished = 0
  private var taken = 0
  /// The indexes of the snapshots that it has made.
  package private(set) var snapshots: [Index] = []
  /// As it was last written.
  package private(set) var admission: Admission?
  /// Writes become durable at once; otherwise they wait for `flush`.
  package var writesAtOnce = true
  private var waitingWrites: [WriteID] = []
  /// The leader that commits intents.
  package var leader: UInt64 = 3
  /// The leader that is heard while time passes.
  package var hears: UInt64?
  private var nextHeartbeat = Instant.origin
  /// Where the log that another leader sent ends.
  private var last = Position.zero
  private var nextToken: UInt64 = 1

  package static let names = ["a", "b", "c"]

  /// Manager 1, named `a`, of a cluster of one or three.
  ///
  /// - Parameter clusterLevel: the state's level before the first entry, so that the log holds only the test's entries.
  package init(
    managers: Int = 3, node: NodeDescription = Subject.described("a"), admission: Admission? = Admission(),
    restored: Restored? = nil, understanding level: FeatureLevel = .current,
    clusterLevel: FeatureLevel = .current
  ) {
    let peers = (1...managers).map {
      Manager.Peer(id: NodeID(UInt64($0)), name: Self.names[$0 - 1], zone: Self.names[$0 - 1])
    }
    var configuration = Manager.Configuration(
      cluster: "c1", id: NodeID(1), node: node, managers: peers)
    configuration.featureLevel = level
    configuration.checksAssertions = true
    manager = Manager(
      configuration: configuration,
      restored: restored ?? .fresh(Membership(voters: peers.map(\.id)), admission: admission),
      disk: Self.disk(1), nonce: 7, at: now)
    manager.state = Self.emptyState(at: clusterLevel)
    var effects: [Manager.Effect] = []
    manager.start(at: now, into: &effects)
    carryOut(effects)
  }

  /// Only an entry or a snapshot sets a state's level, so this reads a snapshot's version, cluster and level.
  private static func emptyState(at level: FeatureLevel) -> State {
    var writer = WireWriter()
    writer.field(1, 1 as UInt64)
    writer.field(2, "c1")
    writer.field(15, level.rawValue)
    guard let state = try? State(decoding: writer.bytes) else { preconditionFailure("an unreadable state") }
    return state
  }

  /// A cluster of one, that leads.
  package static func leading(understanding level: FeatureLevel = .current) -> Subject {
    var subject = Subject(managers: 1, understanding: level)
    subject.pass(.seconds(2))
    precondition(subject.manager.isLeader)
    return subject
  }

  package static func described(_ name: String) -> NodeDescription {
    NodeDescription(name: name, zone: name, address: "10.0.0.1")
  }

  /// Its report about its own node.
  package var report: Report? {
    manager.view(at: now).reports.first { $0.report.description.name == "a" }?.report
  }

  // MARK: Events

  package mutating func step(_ input: Manager.Input, isLast: Bool = true) {
    var effects: [Manager.Effect] = []
    manager.step(input, isLast: isLast, at: now, into: &effects)
    carryOut(effects)
  }

  private mutating func carryOut(_ effects: [Manager.Effect]) {
    for effect in effects {
      switch effect {
      case .write(let write):
        waitingWrites.append(write.id)
        admission = write.admission ?? admission
        if let snapshot = write.snapshot { snapshots.append(snapshot.position.index) }
      case .send(let peer, let frame):
        guard let message = try? PeerMessage(decoding: frame) else {
          preconditionFailure("an unreadable frame")
        }
        sent.append((peer, message))
      case .answer(let token, let answer):
        precondition(answers[token] == nil, "\(token) is answered twice")
        answers[token] = answer
      case .event(let event): events.append(event)
      case .halted(let reason): halts.append(reason)
      case .assertionFailed(let invariant): Issue.record("an assertion failed: \(invariant)")
      case .renewLease(let database, _): leases.append(database)
      case .perform(let id, let action): performed.append((id, action))
      case .configureDrivers(let settings):
        precondition(settings != drivers, "the drivers are told the same settings twice")
        drivers = settings
      case .changed, .renewIngressLease: break
      case .managers(let joined, let removed): rosters.append((joined, removed))
      }
    }
    if writesAtOnce { flush() }
  }

  package mutating func flush() {
    while !waitingWrites.isEmpty { step(.stored(waitingWrites.removeFirst())) }
  }

  package mutating func pass(_ duration: Duration) {
    let end = now + duration
    nextHeartbeat = max(nextHeartbeat, now)
    while let leader = hears, nextHeartbeat <= end {
      passAlone(until: nextHeartbeat)
      follow(leader)
      nextHeartbeat = now + .milliseconds(100)
    }
    passAlone(until: end)
  }

  private mutating func passAlone(until end: Instant) {
    while manager.nextDeadline <= end {
      now = max(now + .microseconds(1), manager.nextDeadline)
      step(.timer)
      precondition(manager.nextDeadline > now, "what was due is due again at once")
    }
    now = max(now, end)
  }

  package mutating func forgetSent() { sent = [] }

  package mutating func finish(_ id: Manager.ActionID, _ result: ActionResult) {
    step(.finished(id, result))
  }

  /// Ends every running action with this result.
  package mutating func finishActions(_ result: ActionResult = .done) {
    let ending = performed[finished...]
    finished = performed.count
    for action in ending { step(.finished(action.id, result)) }
  }

  /// All actions must have ended.
  package mutating func forgetActions() {
    performed = []
    finished = 0
    taken = 0
  }

  /// Requested actions that the test has not taken yet.
  package var actions: ArraySlice<(id: Manager.ActionID, action: Action)> { performed[taken...] }

  /// The actions asked for since the last call.
  package mutating func takeActions() -> [(id: Manager.ActionID, action: Action)] {
    defer { taken = performed.count }
    return Array(actions)
  }

  // MARK: Other managers

  /// The `number`th disk of a manager's machine.
  package static func disk(_ manager: UInt64, _ number: UInt64 = 1) -> Incarnation {
    Incarnation(high: manager, low: number)
  }

  package mutating func receive(_ messages: PeerMessage..., from peer: UInt64, disk: UInt64 = 1) {
    step(
      .received(
        from: NodeID(peer), disk: Self.disk(peer, disk), frames: messages.map { $0.encoded() }))
  }

  /// Another manager leads, with these commands next in its log, all committed.
  package mutating func follow(_ leader: UInt64, term: Term = 1, commands: [[UInt8]] = []) {
    let previous = last
    let entries = commands.enumerated().map {
      Entry(
        position: Position(index: previous.index + 1 + Index($0.offset), term: term),
        payload: .command($0.element))
    }
    last = entries.last?.position ?? previous
    let append = Message.Append(previous: previous, entries: entries, commit: last.index, round: 1)
    receive(
      .raft(Message(from: NodeID(leader), to: NodeID(1), term: term, body: .append(append))), from: leader)
    // Until a manager has announced its level, its report may be stale, and no orphan is removed.
    if manager.state.isOperable { receive(.understands(manager.state.featureLevel), from: leader) }
  }

  /// The leader answers the latest request for a read index.
  package mutating func answerRead() {
    for case (let leader, .raft(let request)) in sent.reversed() {
      guard case .readRequest(let number) = request.body else { continue }
      let reply = Message(
        from: leader, to: NodeID(1), term: request.term, body: .readReply(number: number, index: last.index))
      return receive(.raft(reply), from: leader.rawValue)
    }
    Issue.record("it has asked for no read index")
  }

  /// These intents are the next in the log of another manager, that leads and stays heard.
  package mutating func commit(_ intents: Intent...) {
    let commands = intents.map { intent in
      defer { nextToken += 1 }
      return Proposal.of(intent, token: nextToken).encoded()
    }
    follow(leader, commands: commands)
    hears = leader
  }

  // MARK: Clients

  package mutating func submit(_ intent: Intent, token: UInt64) {
    step(.submit([Self.submission(intent, token: token)]))
  }

  package mutating func purge(_ path: String, token: UInt64) {
    step(.purge([.init(token: token, origin: "door/a", purges: [.address(host: nil, path: path)])]))
  }

  package static func submission(_ intent: Intent, token: UInt64) -> Manager.Submission {
    Manager.Submission(
      token: token, request: RequestID(high: 1, low: token), origin: "operator/ana", intent: intent)
  }

  // MARK: Outputs

  private func lines(_ severity: ClusterEvent.Severity) -> [String] {
    events.filter { $0.severity == severity }.map(\.description)
  }

  /// The commands that it forwarded to a manager, in order.
  package func proposed(to peer: UInt64) -> [Proposal] {
    sent.flatMap { to, message -> [Proposal] in
      guard to == NodeID(peer), case .propose(let commands) = message else { return [] }
      return commands.compactMap { try? Proposal(decoding: $0) }
    }
  }

  package var reportedNodes: [String] { manager.view(at: now).reports.map(\.report.description.name) }
}

extension Proposal {
  package static func of(_ intent: Intent, token: UInt64) -> Proposal {
    Proposal(
      request: RequestID(high: 1, low: token), origin: "operator/ana", wallClockMilliseconds: 0,
      intent: intent)
  }
}
