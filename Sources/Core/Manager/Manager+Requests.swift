import Cluster
import Raft
import WireFormat

// MARK: Clients

extension Manager {
  mutating func submit(_ submissions: [Submission], at now: Instant, into effects: inout [Effect]) {
    for submission in submissions {
      let intent = submission.intent
      if let answer = state.requests[submission.request] {
        let applied = Applied(index: answer.index, outcome: answer.outcome, isRepeated: true)
        effects.append(.answer(submission.token, .applied(applied)))
      } else if let reason = refusal(of: intent, at: now) {
        refuse(submission.token, reason, into: &effects)
      } else if clients.requests.isFull {
        effects.append(.answer(submission.token, fullness))
      } else {
        let proposal = propose(intent, request: submission.request, origin: submission.origin)
        take(submission, command: proposal.encoded(), at: now, into: &effects)
      }
    }
  }

  /// Why an intent is not proposed.
  private mutating func refusal(of intent: Intent, at now: Instant) -> String? {
    if let diagnostic = ProposalLimits.refusal(of: intent, at: state.featureLevel) { return diagnostic }
    return switch intent {
    case .managers(let change): refusal(of: change, at: now)
    case .access(.redeem(let redemption)): refusal(of: redemption, at: now)
    case .purge(let purges): refusal(ofSubmitted: purges)
    case .takeOver(let database, let node): refusal(ofTakingOver: database, on: node)
    default: nil
    }
  }

  /// Only the zone endpoint and the purger know which headers are listed.
  private func refusal(ofSubmitted purges: [Purge]) -> String? {
    for case .request in purges {
      return "send a purge with headers to the zone endpoint or to a stack's purger"
    }
    return State.diagnostic(of: purges)
  }

  /// A manager that joins with a token has to pass the checks of any other.
  private func refusal(of redemption: Redemption, at now: Instant) -> String? {
    guard let token = state.access.tokens[redemption.tokenHash], token.usedBy == nil,
      case .manager(let old) = token.purpose
    else { return nil }
    return refusal(of: ManagerChange(adding: redemption.node, removing: old), at: now)
  }

  /// Only the nodes' reports show which of them hold a copy.
  private func refusal(ofTakingOver name: String, on node: String) -> String? {
    guard let database = state.databases[name] else { return nil }
    let seen = reporting.reports[node]?.databases.first { $0.database == name }
    if let identifier = seen?.systemIdentifier, identifier == database.systemIdentifier { return nil }
    return "node \(node) holds no copy of database \(name)"
  }

  /// The answer when a queue is full. Without a leader, the cause is the missing quorum.
  private var fullness: Answer { raft.leader == nil ? .noQuorum : .overloaded }

  private mutating func take(
    _ submission: Submission, command: [UInt8], at now: Instant, into effects: inout [Effect]
  ) {
    if let diagnostic = diagnostic(of: submission.intent, bytes: command.count) {
      refuse(submission.token, diagnostic, into: &effects)
      return
    }
    let waiter = Requests.Waiter(token: submission.token, deadline: now + configuration.requestTimeout)
    clients.requests.add(submission.request, for: waiter, command: command, at: now)
  }

  /// Why a command of that size is not taken.
  private func diagnostic(of intent: Intent, bytes: Int) -> String? {
    ProposalLimits.refusal(of: intent, bytes: bytes, limit: configuration.raft.maximumCommandBytes)
  }

  private func refuse(_ token: UInt64, _ reason: String, into effects: inout [Effect]) {
    let refused = Applied(index: state.appliedIndex, outcome: .refused(reason: reason))
    effects.append(.answer(token, .applied(refused)))
  }

  /// The most command bytes that are forwarded to the leader in one frame.
  private static let broughtBytes = 1 << 20

  mutating func purge(_ requested: [PurgeRequest], at now: Instant, into effects: inout [Effect]) {
    for request in requested {
      // Validate early: an invalid purge would get the whole shared entry refused.
      if let diagnostic = State.diagnostic(of: request.purges) {
        refuse(request.token, diagnostic, into: &effects)
      } else if clients.purges.isFull || clients.requests.isFull {
        effects.append(.answer(request.token, fullness))
      } else {
        clients.purges.add(request, until: now + configuration.requestTimeout)
      }
    }
  }

  /// Sends gathered purges on their way, one entry at a time.
  mutating func flushPurges(at now: Instant, into effects: inout [Effect]) {
    if clients.requests.purgeEntry == nil { clients.purges.didEnd(at: now) }
    while clients.requests.purgeEntry == nil, clients.purges.isDue(at: now) {
      let entry = clients.purges.takeEntry()
      let request = clients.requests.drawIdentity()
      var proposal = propose(.purge(entry.purges), request: request, origin: entry.origin)
      proposal.isShared = true
      let command = proposal.encoded()
      // Only a single request can be this large; batches stay far below the limit.
      if let diagnostic = diagnostic(of: proposal.intent, bytes: command.count) {
        for waiter in entry.waiters { refuse(waiter.token, diagnostic, into: &effects) }
      } else {
        clients.requests.addPurges(request, for: entry.waiters, command: command, at: now)
        clients.purges.didBegin(entry, at: now)
      }
    }
  }

  /// Which of the queues that clients fill is longer than it may be, in words; nil if none is. For tests.
  package var brokenQueueBound: String? {
    // One intent and an entry of purges may come on top of what fills the queue.
    let mostBytes =
      Requests.maximumBytes + 2 * configuration.raft.maximumCommandBytes
    if clients.requests.bytes > mostBytes { return "has \(clients.requests.bytes) bytes of intents waiting" }
    if clients.purges.isOverfull { return "has more purges waiting than fit" }
    if clients.barriers.count > Barrier.capacity { return "has \(clients.barriers.count) readers waiting" }
    return nil
  }

  func propose(_ intent: Intent, request: RequestID?, origin: String) -> Proposal {
    Proposal(request: request, origin: origin, wallClockMilliseconds: wallClockMilliseconds, intent: intent)
  }

  mutating func ask(_ token: UInt64, at now: Instant, into effects: inout [Effect]) {
    guard clients.barriers.count < Barrier.capacity else {
      effects.append(.answer(token, fullness))
      return
    }
    clients.barriers.append(
      Barrier(token: token, deadline: now + configuration.requestTimeout, stage: .idle(until: now)))
  }

  /// Tells clients whose time is up why nothing happened; readers are told by `serveBarriers`.
  mutating func endLongWaits(at now: Instant, into effects: inout [Effect]) {
    for token in clients.requests.expired(at: now) + clients.purges.expired(at: now) {
      effects.append(.answer(token, belowMinimumDiagnostic(at: now).map(Answer.stopped) ?? .noQuorum))
    }
  }

  /// The leader, once it takes intents. Until then they wait, as a new cluster is about to raise its level.
  var intentReceiver: NodeID? { state.isOperable ? raft.leader : nil }

  /// Forwards due requests to the leader, and serves read barriers.
  mutating func serveWaiting(at now: Instant, into effects: inout [Effect]) {
    if let leader = intentReceiver {
      let (due, commands) = clients.requests.due(at: now)
      if !due.isEmpty { bring(due, commands, to: leader, at: now, into: &effects) }
    }
    serveBarriers(at: now, into: &effects)
  }

  private mutating func bring(
    _ due: [RequestID], _ commands: [[UInt8]], to leader: NodeID, at now: Instant,
    into effects: inout [Effect]
  ) {
    if leader == configuration.id {
      append(commands, of: due, at: now, into: &effects)
      return
    }
    var frame: [[UInt8]] = []
    var bytes = 0
    for command in commands {
      if !frame.isEmpty, bytes + command.count > Self.broughtBytes {
        effects.append(.send(to: leader, PeerMessage.propose(frame).encoded()))
        frame = []
        bytes = 0
      }
      frame.append(command)
      bytes += command.count
    }
    effects.append(.send(to: leader, PeerMessage.propose(frame).encoded()))
  }

  /// As the leader: takes commands into the log. Returns false if they were not taken because too much waits.
  @discardableResult
  mutating func append(
    _ commands: [[UInt8]], of due: [RequestID], at now: Instant, into effects: inout [Effect]
  ) -> Bool {
    guard stepRaft(.propose(token: 0, commands: commands), at: now, into: &effects) == .overloaded else {
      // Without leadership they wait for the next leader.
      return true
    }
    for request in due {
      for token in clients.requests.remove(request) { effects.append(.answer(token, .overloaded)) }
    }
    return false
  }

  private mutating func serveBarriers(at now: Instant, into effects: inout [Effect]) {
    guard !clients.barriers.isEmpty else { return }
    for place in clients.barriers.indices {
      if case .idle(let until) = clients.barriers[place].stage, until <= now, raft.leader != nil {
        clients.barriers[place].stage = .asked
        stepRaft(.read(token: clients.barriers[place].token), at: now, into: &effects)
      }
    }
    clients.barriers.removeAll { barrier in
      if case .ready(let index) = barrier.stage, index <= state.appliedIndex {
        effects.append(.answer(barrier.token, .current))
        return true
      }
      if barrier.deadline <= now {
        effects.append(.answer(barrier.token, .noQuorum))
        return true
      }
      return false
    }
  }

  mutating func setBarrier(_ token: UInt64, _ stage: Barrier.Stage) {
    if token == contact.leases.read.token { contact.leases.read.stage = stage }
    guard let place = clients.barriers.firstIndex(where: { $0.token == token }) else { return }
    clients.barriers[place].stage = stage
  }
}
