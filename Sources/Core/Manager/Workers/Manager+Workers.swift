import Cluster
import Control
import Raft
import WireFormat

// Each worker reports to the managers, and the leader tells it its part of the state and a summary of the other nodes'
// reports. So the number of frames grows with the number of nodes, not with its square.

extension Manager {
  private static let rosterInterval = Duration.seconds(1)
  /// Parts of a report go into the log, whose entries are limited too.
  private static let maximumReportBytes = 512 << 10
  /// This limit keeps one worker from using up the capacity for readers. The worker asks again.
  private static let barriersPerWorker = 64

  // MARK: From workers

  mutating func receive(
    _ frames: [[UInt8]], fromWorker peer: NodeID, at now: Instant, into effects: inout [Effect]
  ) {
    guard let worker = state.access.workers[peer] else { return }
    contact.heard[worker.name] = now
    for frame in frames {
      do {
        let message = try WorkerMessage(decoding: frame)
        if case .report = message, frame.count > Self.maximumReportBytes {
          effects.append(.event(.frameIgnored, .cluster, "a report of worker \(worker.name) is too large"))
        } else {
          take(message, from: worker, at: now, into: &effects)
        }
      } catch {
        effects.append(
          .event(.frameIgnored, .cluster, "a frame from worker \(worker.name) was ignored: \(error)"))
      }
    }
  }

  private mutating func take(
    _ message: WorkerMessage, from worker: ManagerMember, at now: Instant, into effects: inout [Effect]
  ) {
    switch message {
    case .report(let report):
      take(report.limited(to: worker, in: state), from: Peer(worker), at: now)
    case .received(let position):
      let term = raft.term
      if let next = leading?.workers.feeds[worker.node]?.acknowledge(position, term: term, at: now) {
        effects.append(.send(to: worker.node, next.encoded()))
      } else if let source = leading?.workers.source,
        leading?.workers.feeds[worker.node]?.hasChanges(source, state, for: worker.name) == true
      {
        leading?.workers.hurry()
      }
    case .unknownSession(let session):
      if leading?.workers.feeds[worker.node]?.position.session == session {
        leading?.workers.feeds[worker.node] = nil
      }
    case .purge(let request, let purges, let purger):
      let token = clients.relay(request, of: worker.node)
      // A worker's text enters the history only if it names a purger.
      let known = purger.flatMap { state.purgers.has($0) ? PurgeRequest.origin(ofPurger: $0) : nil }
      purge(
        [PurgeRequest(token: token, origin: known ?? "door/\(worker.name)", purges: purges)], at: now,
        into: &effects)
    case .barrier(let request):
      let waiting = clients.barriers.count { clients.relayed[$0.token]?.worker == worker.node }
      guard waiting < Self.barriersPerWorker else { break }
      ask(clients.relay(request, of: worker.node), at: now, into: &effects)
    case .chunk, .answer, .managers:
      break
    }
  }

  /// Turns this step's answers to workers' requests into frames. A worker asks again, or gives up, when none comes.
  mutating func relayAnswers(from start: Int, into effects: inout [Effect]) {
    for place in (start..<effects.count).reversed() {
      guard case .answer(let token, let answer) = effects[place],
        let (worker, request) = clients.relayed.removeValue(forKey: token)
      else { continue }
      let outcome: Outcome
      switch answer {
      case .purged: outcome = .accepted
      case .applied(let applied): outcome = applied.outcome
      case .current:
        outcome = .accepted
        leading?.workers.feeds[worker]?.isUrgent = true
        leading?.workers.hurry()
      case .noQuorum, .overloaded, .stopped:
        effects.remove(at: place)
        continue
      }
      effects[place] = .send(
        to: worker, WorkerMessage.answer(request, outcome, appliedIndex: state.appliedIndex).encoded())
    }
  }

  // MARK: To workers

  @inline(never)  // See `anchor`.
  var nextWorkerPass: Instant {
    state.access.workers.isEmpty || !state.isOperable ? .never : leading?.workers.nextPass ?? .never
  }

  mutating func feedWorkers(at now: Instant, into effects: inout [Effect]) {
    guard !state.access.workers.isEmpty else { return }
    if changes.needsPass || changes.hasChanges { leading?.workers.hurry() }
    guard now >= nextWorkerPass, var workers = leading?.workers else { return }
    defer { leading?.workers = workers }
    workers.didPass(at: now)
    guard isSurelyLeading(at: now) else { return }
    let control = configuration.control
    let heard = contact.heard
    func isHeard(_ node: String, within limit: Duration) -> Bool {
      heard[node].map { now - $0 < limit } == true
    }
    workers.source.summarize(reporting.reports, state) { isHeard($0, within: control.nodeHeardWithin) }
    let tellsRoster = now >= workers.nextRoster
    if tellsRoster { workers.nextRoster = now + Self.rosterInterval }
    var feeds: [NodeID: WorkerFeed] = [:]
    for worker in state.access.workers.values {
      guard isHeard(worker.name, within: control.nodeLostAfter),
        let process = reporting.reports[worker.name]?.process
      else {
        if tellsRoster {
          effects.append(.send(to: worker.node, WorkerMessage.managers(state.managers).encoded()))
        }
        continue
      }
      var feed: WorkerFeed
      if let known = workers.feeds[worker.node], known.process == process {
        feed = known
      } else {
        workers.sessions += 1
        feed = WorkerFeed(
          session: raft.term << 32 | workers.sessions, process: process, cluster: state.cluster)
      }
      if let message = feed.advance(&workers.source, state, to: worker.name, term: raft.term, at: now) {
        effects.append(.send(to: worker.node, message.encoded()))
      }
      feeds[worker.node] = feed
    }
    workers.feeds = feeds
  }

  /// A worker that has just started cannot tell a deposed leader's state from the current one.
  private func isSurelyLeading(at now: Instant) -> Bool {
    let timeout = configuration.raft.electionTimeout
    let voters = raft.membership.voters
    let heard = raft.members.count {
      $0.id != configuration.id && voters.contains($0.id) && now - $0.lastHeard < timeout.lowerBound
    }
    return raft.isCurrent && (heard + 1) * 2 > voters.count
      && now - contact.runningSince >= timeout.upperBound
  }
}

extension Report {
  /// A worker speaks only for itself. It cannot claim another zone or labels, which would bring it other tasks and their
  /// secrets.
  fileprivate func limited(to worker: ManagerMember, in state: State) -> Report {
    var report = self
    report.description.name = worker.name
    report.description.zone = worker.zone
    report.description.address = worker.address
    report.description.labels = []
    report.description.isManager = false
    report.description.runsDatabases = false
    for text in [\NodeDescription.version, \.operatingSystem, \.architecture] {
      report.description[keyPath: text] = String(
        decoding: description[keyPath: text].utf8.prefix(64), as: UTF8.self)
    }
    if description.cache != worker.name { report.description.cache = nil }
    report.tasks.removeAll { state.tasks[$0.task].map { $0.node != worker.name } == true }
    report.holds.stops = []
    for place in holds.holds.indices {
      let own = state.network?.attachments.values.filter { $0.node == worker.name }.map(\.service) ?? []
      report.holds.holds[place].services.removeAll { !own.contains($0) }
      report.holds.holds[place].partlyHeld.removeAll { !own.contains($0) }
    }
    report.caches.removeAll { state.caches[$0.cache]?.node != worker.name }
    report.databases = []
    report.outside = nil
    return report
  }
}
