import Cluster
import Manager
import Raft

// MARK: Managers

extension ClusterSimulation {
  /// Starts a machine's manager from what is on its disk, unless it runs or the machine has no power.
  public mutating func start(_ index: Int) {
    guard machines[index].process == nil, machines[index].isOn else { return }
    thaw(index)
    guard let restored = machines[index].disk.open() else {
      counters[.halts] += 1
      trace?.note(now, index, .halted("the log on disk is damaged"))
      return
    }
    machines[index].life += 1
    network.noteStart(of: index)
    counters[.restarts] += 1
    let life = machines[index].life
    let nonce = chance.draw(.nonce, UInt64(index), UInt64(life))
    let local = machines[index].clock.local(at: now)
    var manager = Manager(
      configuration: machines[index].configuration, restored: restored,
      disk: machines[index].disk.incarnation,
      nonce: nonce, at: local)
    var effects: [Manager.Effect] = []
    manager.step(.wallClock(milliseconds: wallMilliseconds(of: index)), at: local, into: &effects)
    manager.start(at: local, into: &effects)
    machines[index].status = manager.status
    machines[index].lastObservations = LastObservations()
    machines[index].refused = []
    machines[index].containers.recallPruned()
    machines[index].containers.forgetStalls()
    machines[index].process = Process(manager: manager)
    machines[index].isManagerPaused = false
    trace?.note(now, index, .started)
    invariants.started(index, manager, from: restored)
    if invariants.isSound { invariants.stepped(index, manager, effects, bringsReport: false, at: now) }
    if let broken = invariants.violation { violate(broken) }
    carryOut(effects, of: index)
    changed(index)
  }

  /// Kills a manager; its services keep running. The first `kept` of its pending writes reached the disk,
  /// whether or not the manager knew.
  public mutating func kill(_ index: Int, keeping kept: Int? = nil) {
    guard machines[index].process != nil else { return }
    let waiting = machines[index].disk.waiting.count
    let drawn = Int(chance.below(UInt64(waiting + 1), .tear, UInt64(index), UInt64(machines[index].life)))
    let kept = min(kept ?? drawn, waiting)
    counters[.lostWrites] += UInt64(waiting - kept)
    machines[index].disk.end(keeping: kept)
    machines[index].process = nil
    for name in databaseNames { losses[name].known[index] = nil }
    for name in machines[index].databases.keys { machines[index].databases[name]?.fenceCount = 0 }
    machines[index].mailbox = []
    machines[index].isManagerPaused = false
    machines[index].wakeNumber += 1
    machines[index].wake = .never
    invariants.ended(machines[index].id, keeping: kept)
    trace?.note(now, index, .ended)
    if machines[index].isOn { breakConnections(of: index) }
  }

  /// The kernel closes a dead process's connections, and the peers notice at once. They notice nothing if the
  /// machine has no power or the link is cut.
  private mutating func breakConnections(of index: Int) {
    for other in machines.indices where other != index && network.connects(index, other) {
      schedule(
        .disconnected(machine: other, from: machines[index].id), after: network.delay(from: index, to: other))
    }
  }

  /// Managers give up a silent connection, so that they need not wait for TCP's retransmissions.
  mutating func dropSilentConnections() {
    for (from, to) in network.takeSilentLinks(at: now) {
      schedule(.disconnected(machine: from, from: machines[to].id), after: .zero)
    }
  }

  func wallMilliseconds(of index: Int) -> Int64 {
    // In 2026, as good as any other year.
    1_780_000_000_000 + (now.nanoseconds + machines[index].clock.wallOffset.nanoseconds) / 1_000_000
  }

  mutating func step(_ index: Int, _ input: Manager.Input, isLast: Bool = true) {
    guard isSound, machines[index].process != nil else { return }
    if machines[index].isPaused {
      machines[index].mailbox.append(input)
      return
    }
    let local = machines[index].clock.local(at: now)
    let before = machines[index].status
    let checked = invariants.appliedAnywhere
    var effects: [Manager.Effect] = []
    guard
      let status = machines[index].process?.manager.live(
        input, isLast: isLast, at: local, &effects, on: index, &invariants, now)
    else { return }
    machines[index].status = status
    if status.isLeader, !before.isLeader { noteElection(of: index) }
    if status.appliedIndex != before.appliedIndex { tellApplied(status.appliedIndex, by: index) }
    if !invariants.isSound, let broken = invariants.violation { violate(broken) }
    if invariants.appliedAnywhere > checked, let state = machines[index].process?.read({ $0.state }) {
      noteSwitchovers(in: state)
      if volumes.isActive { noteVolumes(in: state) }
      if sharing.isActive { noteSharedVolumes(in: state) }
      tolerances.note(state.settings.toleranceInForce, at: now)
      if !work.successes.isEmpty { noteRecordedWork(in: state) }
      checkCron(in: state)
      checkCertificates(in: state)
      checkHandovers(in: state)
      checkAddresses(in: state)
      checkPasswords(in: state)
      checkGroups(in: state)
      checkReturnOfJob(in: state)
      followPlans(in: state)
      if probesOutside { checkMoves(in: state) }
      if hasIngress { noteIngress(in: state) }
      noteOperations(in: state)
      if losses.isActive { noteTakeovers(in: state) }
      checksDrains = state.nodes.values.contains { $0.availability == .drained }
    }
    if losses.isActive { noteKnowledge(of: index) }
    carryOut(effects, of: index)
  }

  private mutating func tellApplied(_ applied: Index, by index: Int) {
    guard let told = trace?.lastLearned else { return }
    trace?.note(now, index, .applied(applied))
    guard applied > told, let history = machines[index].process?.manager.state.history else { return }
    trace?.learned(history.records(after: told), through: applied, at: now, by: index)
  }

  private mutating func noteElection(of index: Int) {
    counters[.elections] += 1
    trace?.note(now, index, .leads(term: machines[index].status.term))
  }

  /// A manager starts from its snapshot. Acting on that would undo what it has done since.
  private mutating func checkStateIsNotOlder(on index: Int) {
    let applied = machines[index].status.appliedIndex
    let earlier = machines[index].disk.actedAt
    if applied < earlier {
      violate(
        .nothingGoesBack,
        "\(machines[index].name) acts on entry \(applied) after it acted on entry \(earlier)")
    }
    machines[index].disk.actedAt = applied
  }

  private mutating func carryOut(_ effects: [Manager.Effect], of index: Int) {
    let life = machines[index].life
    for effect in effects {
      switch effect {
      case .write(let write): begin(write, on: index)
      case .send(let peer, let frame): send(frame, to: peer, from: index)
      case .answer(let token, let answer): take(answer, for: token, at: index)
      case .perform(let id, let action):
        checkStateIsNotOlder(on: index)
        begin(action, id, on: index, life: life)
      case .event(let event):
        if event.kind == .fenced { counters[.fenceEvents] += 1 }
        // The trace already has each failed action.
        if event.kind != .actionFailed { trace?.note(now, index, .said(event.description)) }
      case .halted(let reason):
        counters[.halts] += 1
        trace?.note(now, index, .halted(reason))
        violate(
          .noHalt, "\(machines[index].name) halted: \(reason)",
          unless: [.fullDisk: machines[index].disk.isFull])
      case .assertionFailed(let invariant):
        violate(.assertionsHold, "on \(machines[index].name), this is false: \(invariant)")
      case .managers(_, let removed): machines[index].refused = removed
      case .renewLease(let database, let tolerance): renewLease(of: database, tolerance, on: index)
      case .renewIngressLease(let tolerance): renewIngressLease(tolerance, on: index)
      case .configureDrivers(let settings):
        machines[index].process?.drivers = settings
        setHold(settings.hold, on: index)
      case .changed: if checksDrains { checkDrains(seenBy: index) }
      }
    }
    arm(index)
  }

  private mutating func send(_ frame: [UInt8], to peer: NodeID, from index: Int) {
    guard let to = machines.indices.first(where: { machines[$0].id == peer }) else { return }
    guard frame.count <= Network.maximumFrameBytes else {
      trace?.note(now, index, .said("a frame of \(frame.count) bytes is too long for the link"))
      return
    }
    let flights = network.send(from: index, to: to, at: now)
    trace?.sent(now, from: index, to: to, arrives: flights.first.map { now + $0.delay }, frame)
    for flight in flights {
      let delivery = Delivery(
        from: index, sender: machines[index].id, disk: machines[index].disk.incarnation,
        to: to, addressee: peer, flight: flight, frame: frame)
      schedule(.deliver(delivery), after: flight.delay)
    }
  }

  /// A frame in flight. Managers identify each other by certificate, so a frame is never delivered to, or
  /// attributed to, another manager that has since taken over the machine (`Peers`).
  struct Delivery: Sendable {
    var from: Int
    var sender: NodeID
    var disk: Incarnation
    var to: Int
    var addressee: NodeID
    var flight: Network.Flight
    var frame: [UInt8]
  }

  mutating func deliver(_ delivery: Delivery) {
    guard network.arrives(delivery.flight, from: delivery.from, to: delivery.to),
      machines[delivery.to].process != nil, machines[delivery.to].id == delivery.addressee
    else { return }
    guard !machines[delivery.to].refused.contains(delivery.sender) else { return dismiss(delivery) }
    step(delivery.to, .received(from: delivery.sender, disk: delivery.disk, frames: [delivery.frame]))
  }

  /// The link rejects a removed manager and tells it so.
  private mutating func dismiss(_ delivery: Delivery) {
    guard network.connects(delivery.to, delivery.from) else { return }
    schedule(
      .dismissed(machine: delivery.from, delivery.sender, by: delivery.addressee),
      after: network.delay(from: delivery.to, to: delivery.from))
  }

  /// The manager's next deadline, in simulated time.
  func wakeTime(_ index: Int) -> Instant {
    guard machines[index].process != nil else { return .never }
    return machines[index].clock.simulatedTime(of: machines[index].status.nextDeadline, at: now)
  }

  mutating func arm(_ index: Int) {
    guard !machines[index].isPaused else { return }
    let due = wakeTime(index)
    guard due != machines[index].wake, due != .never else { return }
    // A postponed deadline is rescheduled when the earlier one fires, which saves events.
    guard due < machines[index].wake else { return }
    machines[index].wake = due
    machines[index].wakeNumber += 1
    schedule(
      .wake(machine: index, number: machines[index].wakeNumber), after: max(due - now, .microseconds(1)))
  }

  // MARK: The disk

  private mutating func begin(_ write: Write, on index: Int) {
    if let snapshot = write.snapshot {
      // An installed snapshot removes all entries after its index.
      let isInstalled = write.removeFrom == snapshot.position.index + 1
      counters[isInstalled ? .installations : .snapshots] += 1
    }
    machines[index].disk.begin(write)
    guard !machines[index].disk.isStalled else { return }
    scheduleWrite(on: index, number: machines[index].disk.begun)
  }

  /// One disk, one queue: writes become durable in order.
  private mutating func scheduleWrite(on index: Int, number: UInt64) {
    let drawn = Duration.microseconds(150 + Int(chance.below(300, .write, UInt64(index), number)))
    let isLong = machines[index].disk.isSlow && number.isMultiple(of: 100)
    let time = isLong ? drawn + .milliseconds(700) : drawn
    let now = now
    let due = machines[index].disk.enqueueWrite(taking: time, at: now)
    schedule(.stored(machine: index, life: machines[index].life), after: due - now)
  }

  /// Whether a machine's manager still runs in the given process generation.
  func isAlive(_ index: Int, _ life: Int) -> Bool {
    machines[index].life == life && machines[index].process != nil
  }

  mutating func writeEnds(on index: Int, life: Int) {
    guard isAlive(index, life), !machines[index].disk.isStalled else { return }
    if machines[index].disk.isFull, let write = machines[index].disk.waiting.first {
      step(index, .writeFailed(write.id, reason: "no space left on device"))
      return
    }
    let before = machines[index].disk.truncations
    guard let write = machines[index].disk.completeNext() else { return }
    counters[.truncations] += UInt64(machines[index].disk.truncations - before)
    invariants.stored(machines[index].id, write)
    step(index, .stored(write.id))
  }

  mutating func releaseDisk(_ index: Int) {
    guard machines[index].disk.isStalled else { return }
    machines[index].disk.isStalled = false
    machines[index].disk.busyUntil = now
    let waiting = machines[index].disk.waiting.count
    for place in 0..<waiting {
      scheduleWrite(on: index, number: machines[index].disk.begun - UInt64(waiting - 1 - place))
    }
  }

  // MARK: Pause, power

  mutating func resume(_ index: Int) {
    guard machines[index].isManagerPaused else { return }
    machines[index].isManagerPaused = false
    trace?.note(now, index, .resumed)
    readMailbox(of: index)
  }

  mutating func readMailbox(of index: Int) {
    guard !machines[index].isPaused else { return }
    let mailbox = machines[index].mailbox
    machines[index].mailbox = []
    machines[index].wake = .never
    for (place, input) in mailbox.enumerated() { step(index, input, isLast: place == mailbox.count - 1) }
    step(index, .timer)
  }

  mutating func powerOff(_ index: Int) {
    machines[index].isOn = false
    kill(index, keeping: 0)
    thaw(index)
    machines[index].containers.losePower()
    machines[index].sharing.mounts = SmallMap()
    machines[index].cache.restart()
    for name in machines[index].databases.keys {
      crashServer(name, on: index, keeping: 0)
    }
    machines[index].disk.isStalled = false
    machines[index].disk.isSlow = false
    machines[index].disk.latency = .zero
    machines[index].balancer.losePower()
    machines[index].network.losePower()
    machines[index].ingress = IngressModel()
  }

  mutating func powerOn(_ index: Int) {
    machines[index].isOn = true
    machines[index].balancer.gainPower(at: now)
    start(index)
  }
}

extension Manager {
  /// Steps the manager and checks the invariants in place: copying the manager would cost more than the step.
  fileprivate mutating func live(
    _ input: Input, isLast: Bool, at local: Instant, _ effects: inout [Effect], on machine: Int,
    _ invariants: inout Invariants, _ now: Instant
  ) -> ManagerStatus {
    let bringsReport = input.bringsReport
    step(input, isLast: isLast, at: local, into: &effects)
    invariants.stepped(machine, self, effects, bringsReport: bringsReport, at: now)
    return status
  }
}

extension Manager.Input {
  /// Whether the input may change what the manager knows of other nodes.
  fileprivate var bringsReport: Bool {
    guard case .received(_, _, let frames) = self else { return false }
    return frames.contains { PeerMessage.Kind(of: $0) == .report }
  }
}
