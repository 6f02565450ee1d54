import Cluster
import Control
import Raft
import Reconciler
import WireFormat

// MARK: Other managers

extension Manager {
  mutating func receive(
    _ frames: [[UInt8]], from peer: NodeID, disk: Incarnation, at now: Instant, into effects: inout [Effect]
  ) {
    guard let sender = manager(peer) else {
      receive(frames, fromUnknown: peer, disk: disk, at: now, into: &effects)
      return
    }
    guard !isExcluded(peer) else {
      introduce(to: peer, wantsAnswer: false, into: &effects)
      return
    }
    guard isTaken(disk, of: peer) else {
      meet(unrecognized: disk, of: sender, at: now, into: &effects)
      return
    }
    contact.heard[sender.name] = now
    var commands: [[UInt8]] = []
    // Any frame may quarantine or halt this manager; the rest are then dropped.
    for frame in frames where takesPart {
      let kind = PeerMessage.Kind(of: frame)
      if kind == .raft, let message = PeerMessage.message(in: frame) {
        receive(message, from: peer, at: now, into: &effects)
        continue
      }
      if kind == .report, let report = reportFrames.decode(frame, from: peer) {
        receive(report, from: sender, at: now, into: &effects)
        continue
      }
      do {
        switch try PeerMessage(decoding: frame) {
        case .raft(let message): receive(message, from: peer, at: now, into: &effects)
        case .propose(let proposed): commands += proposed
        case .overloaded(let refused):
          for request in refused {
            for token in clients.requests.remove(request) { effects.append(.answer(token, .overloaded)) }
          }
        case .report(let report): receive(report, from: sender, at: now, into: &effects)
        case .identity(let identity): take(identity, from: sender, disk: disk, at: now, into: &effects)
        case .understands(let level): contact.levels[peer] = .init(level: level, lastHeard: now)
        // The sender is already known.
        case .introduction: break
        }
      } catch {
        effects.append(
          .event(
            .frameIgnored, .manager(sender.name), "a frame from manager \(sender.name) was ignored: \(error)")
        )
      }
    }
    if !commands.isEmpty, takesPart { appendForwarded(commands, from: peer, at: now, into: &effects) }
  }

  private mutating func receive(
    _ message: consuming Message, from peer: NodeID, at now: Instant, into effects: inout [Effect]
  ) {
    guard message.from == peer, message.to == configuration.id else { return }
    if !state.isOperable, declines(message, at: now) { return }
    stepRaft(.message(message), at: now, into: &effects)
  }

  private mutating func receive(
    _ report: Report, from sender: Peer, at now: Instant, into effects: inout [Effect]
  ) {
    take(report, from: sender, at: now)
    let last = reporting.reports[sender.name].map {
      Identity.LastReport(process: $0.process, sequence: $0.sequence)
    }
    if let last, last.sequence > report.sequence {
      introduce(to: sender.id, wantsAnswer: false, lastReport: last, into: &effects)
    }
  }

  /// Appends commands that another manager forwarded. If this one no longer leads they are dropped, and the
  /// sender forwards them to the next leader.
  private mutating func appendForwarded(
    _ commands: [[UInt8]], from peer: NodeID, at now: Instant, into effects: inout [Effect]
  ) {
    // The sender repeats them, also to the next leader.
    guard state.isOperable else { return }
    // Keep unreadable proposals out of the log: no manager could apply them.
    let longest = configuration.raft.maximumCommandBytes
    let level = configuration.featureLevel
    let proposals = commands.map { command -> Proposal? in
      guard command.count <= longest, let proposal = try? Proposal(decoding: command),
        proposal.hasPossibleTime, proposal.intent.understoodFrom <= level
      else { return nil }
      return proposal
    }
    let sound = zip(commands, proposals).filter { $0.1 != nil }.map(\.0)
    if sound.count < commands.count {
      let reason = "manager \(peer) brought \(commands.count - sound.count) unreadable proposals"
      effects.append(.event(.proposalsIgnored, .manager(manager(peer)?.name ?? "\(peer)"), reason))
    }
    guard !sound.isEmpty else { return }
    contact.heldAppends.noteRequest(from: peer, at: now)
    if !append(sound, of: [], at: now, into: &effects) {
      let refused = proposals.compactMap { $0?.request }
      effects.append(.send(to: peer, PeerMessage.overloaded(refused).encoded()))
    }
  }

  mutating func take(_ report: Report, from sender: Peer, at now: Instant) {
    guard report.description.name == sender.name else { return }
    // A new process may be another version. It announces its level after its first report.
    let known = reporting.reports[sender.name]
    if known?.process != report.process { contact.levels[sender.id] = nil }
    if reconciler.hear(report, state) { changes.needsPass = true }
    if let known {
      // Ignore a delayed report of the same process. After a restart the sequence starts over.
      let isOlder = report.sequence <= known.sequence && report.process == known.process
      if isOlder { return }
      if !known.saysTheSame(as: report, butForCaches: true) {
        changes.isViewNew = true
        changes.hasChanges = true
        if known.holds != report.holds { changes.needsPass = true }
      } else if known.caches != report.caches {
        // Cache positions need no extra pass: the controllers commit them periodically.
        changes.isViewNew = true
      }
    } else {
      changes.hasChanges = true
    }
    reporting.store(report, at: now, silenceLimit: control.nodeLostAfter)
  }

  // MARK: Reports

  /// The reports of other nodes that were heard recently. A dead node that is not yet marked lost must not
  /// justify stopping containers here. The leader uses the same limit.
  @inline(never)  // See `anchor`.
  func freshReports(at now: Instant) -> [Report] {
    let limit = configuration.control.nodeHeardWithin
    var fresh: [Report] = []
    for (name, report) in reporting.reports where name != configuration.node.name {
      if let last = contact.heard[name], now - last < limit { fresh.append(report) }
    }
    return fresh
  }

  /// Whether a manager is heard again after an absence, and its last report may be from before that. Its level shows
  /// this, because it is announced after each periodic report and with nothing else.
  @inline(never)  // See `anchor`.
  func awaitsReport(at now: Instant) -> Bool {
    for peer in others
    where peer.name != configuration.node.name
      && reportAge(of: peer.name, at: now) < configuration.control.nodeHeardWithin
    {
      if now - (contact.levels[peer.id]?.lastHeard ?? .origin) > maximumReportAge { return true }
    }
    return false
  }

  /// The value for `Report.unheard`. After a start or a pause of this process, the silence may be its own.
  @inline(never)  // See `anchor`.
  private func unheardManagers(at now: Instant) -> [String]? {
    let control = configuration.control
    guard now - contact.awakeSince >= control.nodeLostAfter else { return nil }
    // A lazy filter's closure would capture a copy of the manager.
    var silent: [String] = []
    for peer in others where peer.name != configuration.node.name && !silent.contains(peer.name) {
      if now - (contact.heard[peer.name] ?? .origin) >= control.nodeHeardWithin { silent.append(peer.name) }
    }
    return silent.sorted()
  }

  /// Drops the last report of a forgotten node, unless the node is still heard.
  mutating func forgetSilent(_ node: String, at now: Instant) {
    guard node != configuration.node.name,
      now - (contact.heard[node] ?? .origin) >= control.nodeLostAfter
    else { return }
    reporting.reports[node] = nil
    contact.heard[node] = nil
  }

  /// Sends this node's report to all managers: at once after a change, otherwise periodically.
  ///
  /// Below the minimum level the report stays here. It says nothing about the node's servers, and an older leader
  /// would take them for stopped.
  mutating func report(at now: Instant, into effects: inout [Effect]) {
    var report = Report(
      description: configuration.node, process: clients.requests.process,
      sequence: reporting.reportSequence + 1,
      appliedIndex: state.appliedIndex)
    if state.isOperable { reconciler.fill(&report, state) }
    report.unheard = unheardManagers(at: now)
    if raft.isLeader {
      report.problems += leading?.controllers.problems ?? []
      if let text = managers.membershipProblem {
        report.problems.append(Problem(.managerChangeWaiting, FailureText(text)))
      }
    }
    if let text = levelProblem(at: now) {
      report.problems.append(Problem(.featureLevelHeld, FailureText(text)))
    }
    let isChange = reporting.sentReport.map { !$0.saysTheSame(as: report) } ?? true
    guard isChange || now >= reporting.nextReport else { return }
    let frame = reportFrames.encode(&report)
    reporting.reportSequence += 1
    reporting.nextReport = now + configuration.reportInterval
    reporting.sentReport = report
    reporting.store(report, at: now, silenceLimit: control.nodeLostAfter)
    contact.heard[configuration.node.name] = now
    if isChange { changes.needsPass = true }
    if state.isOperable {
      for peer in others { effects.append(.send(to: peer.id, frame)) }
    }
    announceLevel(at: now, into: &effects)
  }
}

extension Report {
  /// Whether two reports are equal in everything that affects decisions.
  func saysTheSame(as other: Report, butForCaches: Bool = false) -> Bool {
    var same = other
    same.sequence = sequence
    same.appliedIndex = appliedIndex
    if butForCaches { same.caches = caches }
    return same == self
  }
}
