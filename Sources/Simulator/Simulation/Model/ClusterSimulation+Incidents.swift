import Cluster
import Manager
import Timing

// MARK: Fault injection

extension ClusterSimulation {
  /// Injects an incident. Returns false, and does not count it, if it had nothing to act on, such as a kill
  /// of a manager that does not run.
  @discardableResult
  public mutating func inject(_ incident: Incident) -> Bool {
    trace?.note(now, nil, .befell(incident))
    noteForHarmRule(before: incident)
    plans.disturb()
    let hitsMajority = hitsMajority(incident)
    guard carryOut(incident) else { return false }
    if hitsMajority { restartSiteClocks() }
    noteUnheardDataNodes(after: incident)
    // A link may be healed and cut again between two checks of a guard.
    for index in machines.indices {
      for name in machines[index].databases.keys { noteContact(ofPrimary: name, on: index) }
    }
    noteForHarmRule(after: incident)
    noteForLifecycle(after: incident)
    if incident.isFault {
      counters[.faults] += 1
      faults[incident.kind, default: 0] += 1
    }
    return true
  }

  private mutating func carryOut(_ incident: Incident) -> Bool {
    switch incident {
    case .cut(let from, let to, let direction):
      return eachLink(from, to, direction) { $0.cut($1, $2) }
    case .isolate(let target):
      let inside = machines(target)
      let outside = machines.indices.filter { !inside.contains($0) }
      return eachLink(inside, outside, .bothWays) { $0.cut($1, $2) }
    case .healLink(let from, let to):
      return eachLink(from, to, .bothWays) { $0.heal($1, $2) }
    case .heal(let target):
      return healAll(machines(target))
    case .link(let from, let to, let direction, let quality):
      return eachLink(from, to, direction) { $0.network.setQuality(quality, from: $1, to: $2) }
    case .clog(let from, let to, let direction, let duration):
      return eachLink(from, to, direction) { $0.network.clog(from: $1, to: $2, until: $0.now + duration) }
    case .flap(let from, let to, let period, let duration):
      return flap(from, to, every: period, for: duration)
    case .internet(let target, let fault):
      return each(eligible(target) { $0.uplink.isUp == (fault == .down) }) { $0.setInternet(fault, on: $1) }
    case .kill(let target), .stop(let target):
      return bringDown(eligible(target) { $0.process != nil }) { $0.kill($1) }
    case .start(let target):
      return each(eligible(target) { $0.process == nil || $0.hasHalted }) { simulation, index in
        if simulation.machines[index].hasHalted { simulation.kill(index, keeping: 0) }
        simulation.switchOn(index)
      }
    case .pause(let target):
      return bringDown(eligible(target) { $0.process != nil && !$0.isManagerPaused }) { simulation, index in
        simulation.machines[index].isManagerPaused = true
        simulation.trace?.note(simulation.now, index, .paused)
      }
    case .resume(let target): return each(eligible(target) { $0.isManagerPaused }) { $0.resume($1) }
    case .freeze(let target): return bringDown(eligible(target) { $0.isOn && !$0.isFrozen }) { $0.freeze($1) }
    case .thaw(let target): return each(eligible(target) { $0.isFrozen }) { $0.thaw($1) }
    case .reboot(let target, let down):
      return bringDown(eligible(target) { $0.isOn }) { simulation, index in
        simulation.disturbedAt = simulation.now + down
        simulation.powerOff(index)
        simulation.schedule(.powerOn(machine: index), after: down)
      }
    case .powerOff(let target):
      return bringDown(eligible(target) { $0.isOn }) { simulation, index in
        simulation.disturbedAt = simulation.now
        simulation.powerOff(index)
      }
    case .shutDown(let target):
      return each(eligible(target) { $0.process != nil }) { simulation, index in
        simulation.machines[index].process?.isShuttingDown = true
        simulation.shutDownNodes.insert(simulation.machines[index].name)
        simulation.tell(.shutdown, on: index)
      }
    case .wipe(let target):
      return each(eligible(target) { $0.process == nil }) { simulation, index in
        simulation.invariants.wiped(simulation.machines[index].id)
        simulation.machines[index].wipe()
      }
    case .snapshot(let target): return each(target) { $0.takeSnapshot(of: $1) }
    case .revert(let target, let scope):
      return bringDown(eligible(target) { $0.snapshot != nil }) { $0.revert($1, scope) }
    case .recover(let target): return machines(target).first.map { recover($0) } ?? false
    case .install(let target, let program):
      let isOther = { (machine: Machine) in machine.configuration.featureLevel != program.featureLevel }
      return each(eligible(target, isOther)) { $0.install(program, on: $1) }
    case .disk(let target, let fault):
      return each(eligible(target) { $0.isAffected(by: fault) }) { $0.injectDiskFault($1, fault) }
    case .diskLatency(let target, let latency): return each(target) { $0.machines[$1].disk.latency = latency }
    case .clockJump(let target, let ahead):
      return each(target) { simulation, index in
        simulation.machines[index].clock.jump(ahead, at: simulation.now)
        simulation.machines[index].wake = .never
        simulation.arm(index)
      }
    case .clockDrift(let target, let drift):
      return each(target) { $0.setDrift(drift, of: $1) }
    case .wallClock(let target, let offset):
      backups.clockLeadMilliseconds = max(backups.clockLeadMilliseconds, Int64(offset.milliseconds))
      return each(target) { $0.machines[$1].clock.wallOffset = offset }
    case .docker(let target, let fault):
      return each(eligible(target) { $0.node.runsContainers }) { $0.injectEngineFault($1, fault) }
    case .container(let target, let fault):
      let affected = machines(target).filter { inject(fault, on: $0) }
      for index in affected {
        if isDrawn { provider?.noteFault(of: index, at: now) }
        changed(index)
      }
      guard !affected.isEmpty else { return false }
      disturbedAt = now
      counters[.crashes] += 1
      return true
    case .spike(let target, let work): return spike(work, on: machines(target))
    case .image(let image, let nature):
      setNature(nature, of: image)
      return true
    case .postgres(let target, let fault):
      return each(eligible(target) { !$0.databases.isEmpty }) { $0.injectServerFault($1, fault) }
    case .varnish(let target, let fault):
      return each(eligible(target) { $0.node.cache != nil }) { $0.injectCacheFault($1, fault) }
    case .haproxy(let target, let fault):
      return each(eligible(target) { $0.node.runsBalancer }) { $0.injectBalancerFault($1, fault) }
    case .firewall(let target, let fault):
      return each(eligible(target) { $0.node.runsContainers }) { $0.machines[$1].network.inject(fault) }
    case .file(let target, let fault):
      return volumes.isActive && each(target) { $0.volumes.hosts[$1].lacksFile = fault == .missing }
    case .mount(let target, let fault):
      return !machines(target).filter { inject(fault, on: $0) }.isEmpty
    case .repository(let fault):
      setRepository(fault)
      return true
    case .clients(let target, let fault):
      return each(target) { simulation, index in
        simulation.machines[index].isUnheard = fault == .unheard
        simulation.machines[index].isUnanswered = fault == .unanswered
      }
    case .restore(let target):
      if target == .all { for image in images.keys.sorted() { setNature(.healthy, of: image) } }
      if target == .all { setRepository(.up) }
      return each(target) { $0.restore($1) }
    case .operate(let operation, let target): return !operate(operation, via: target).isEmpty
    }
  }

  /// Ends all lasting faults on a machine.
  private mutating func restore(_ index: Int) {
    _ = healAll([index])
    thaw(index)
    injectDiskFault(index, .release)
    machines[index].containers.emptyQueues()
    machines[index].containers.loosenHangs()
    machines[index].disk.isFull = false
    if machines[index].hasHalted { kill(index, keeping: 0) }
    if machines[index].process?.isShuttingDown == true { kill(index) }
    setDrift(0, of: index)
    for fault in [EngineFault.up, .healthy] { injectEngineFault(index, fault) }
    for fault in [ServerFault.thaw, .healthy] { injectServerFault(index, fault) }
    for fault in [CacheFault.reachable, .healthy] { injectCacheFault(index, fault) }
    for fault in [BalancerFault.up, .healthy] { injectBalancerFault(index, fault) }
    machines[index].network.inject(.healthy)
    setInternet(.up, on: index)
    if volumes.isActive { volumes.hosts[index].lacksFile = false }
    machines[index].sharing.fault = nil
    machines[index].isUnheard = false
    machines[index].isUnanswered = false
    switchOn(index)
    resume(index)
  }

  // MARK: Links

  private mutating func eachLink(
    _ from: Target, _ to: Target, _ direction: Direction, _ body: (inout ClusterSimulation, Int, Int) -> Void
  ) -> Bool {
    eachLink(machines(from), machines(to), direction, body)
  }

  private mutating func eachLink(
    _ from: [Int], _ to: [Int], _ direction: Direction, _ body: (inout ClusterSimulation, Int, Int) -> Void
  ) -> Bool {
    var found = false
    for one in from {
      for other in to where one != other {
        found = true
        body(&self, one, other)
        if direction == .bothWays { body(&self, other, one) }
      }
    }
    return found
  }

  private mutating func cut(_ from: Int, _ to: Int) {
    network.cut(from: from, to: to, at: now)
    trace?.note(now, from, .cut(to: to))
  }

  private mutating func mend(_ from: Int, _ to: Int) {
    network.mend(from: from, to: to, at: now)
    trace?.note(now, from, .mended(to: to))
  }

  private mutating func heal(_ from: Int, _ to: Int) {
    endFlapping(between: from, and: to)
    network.heal(from: from, to: to, at: now)
    trace?.note(now, from, .mended(to: to))
  }

  private mutating func healAll(_ ends: [Int]) -> Bool {
    eachLink(ends, Array(machines.indices), .bothWays) { simulation, from, to in
      simulation.heal(from, to)
      simulation.network.setQuality(
        simulation.usualQualities[from * simulation.machines.count + to], from: from, to: to)
    }
  }

  private mutating func flap(
    _ from: Target, _ to: Target, every period: Duration, for duration: Duration
  ) -> Bool {
    let flapping = Flapping(from: machines(from), to: machines(to), period: period, end: now + duration)
    guard eachLink(flapping.from, flapping.to, .bothWays, { _, _, _ in }) else { return false }
    let number = sequence
    self.flapping[number] = flapping
    flapInTurn(number)
    return true
  }

  mutating func flapInTurn(_ number: UInt64) {
    guard let turn = flapping[number] else { return }
    let isOver = now >= turn.end
    flapping[number] = isOver ? nil : turn
    flapping[number]?.isCut.toggle()
    _ = eachLink(turn.from, turn.to, .bothWays) { simulation, one, other in
      if turn.isCut {
        simulation.mend(one, other)
      } else if !isOver {
        simulation.cut(one, other)
      }
    }
    if !isOver { schedule(.flap(number), after: min(turn.period, turn.end - now)) }
  }

  private mutating func endFlapping(between one: Int, and other: Int) {
    for number in flapping.keys.sorted() {
      guard let turn = flapping[number], turn.isOf(one, other) || turn.isOf(other, one) else { continue }
      flapping[number] = nil
      if turn.isCut { _ = eachLink(turn.from, turn.to, .bothWays) { $0.mend($1, $2) } }
    }
  }

  // MARK: Machines

  /// The target's machines that satisfy the condition.
  private func eligible(_ target: Target, _ isEligible: (Machine) -> Bool) -> [Int] {
    machines(target).filter { isEligible(machines[$0]) }
  }

  private mutating func each(_ target: Target, _ body: (inout ClusterSimulation, Int) -> Void) -> Bool {
    each(machines(target), body)
  }

  private mutating func each(_ indices: [Int], _ body: (inout ClusterSimulation, Int) -> Void) -> Bool {
    for index in indices { body(&self, index) }
    return !indices.isEmpty
  }

  /// Works like `each`, and records the machines for `@last-killed`.
  private mutating func bringDown(_ indices: [Int], _ body: (inout ClusterSimulation, Int) -> Void) -> Bool {
    if !indices.isEmpty { lastKilled = indices }
    return each(indices, body)
  }

  private mutating func switchOn(_ index: Int) {
    if machines[index].isOn { start(index) } else { powerOn(index) }
  }

  private mutating func install(_ program: Program, on index: Int) {
    let isRunning = machines[index].process != nil
    if isRunning { kill(index) }
    machines[index].install(program)
    if isRunning { start(index) }
  }

  private mutating func injectDiskFault(_ index: Int, _ fault: DiskFault) {
    switch fault {
    case .stall: machines[index].disk.isStalled = true
    case .slow: machines[index].disk.isSlow = true
    case .release:
      machines[index].disk.latency = .zero
      machines[index].disk.isSlow = false
      releaseDisk(index)
    case .fill: machines[index].disk.isFull = true
    case .free: machines[index].disk.isFull = false
    case .corrupt: machines[index].disk.corrupt()
    case .loseUnsynced: kill(index, keeping: 0)
    case .tearTail: kill(index)
    }
  }

  private mutating func setDrift(_ drift: Int, of index: Int) {
    machines[index].clock.set(drift: drift, at: now)
    machines[index].wake = .never
    arm(index)
  }

  // MARK: Services

  private mutating func injectEngineFault(_ index: Int, _ fault: EngineFault) {
    disturbedAt = now
    switch fault {
    case .down: machines[index].containers.isDown = true
    case .up: machines[index].containers.isDown = false
    case .slow(let time): machines[index].containers.extraTime = time
    case .slowStart(let time): machines[index].containers.startTime = time
    case .failing: machines[index].containers.isFailing = true
    case .halfDone: machines[index].containers.isHalfDone = true
    case .answersTwice: machines[index].containers.answersTwice = true
    case .full: machines[index].containers.isFull = true
    case .noLogin: machines[index].containers.images.registry = .refusing
    case .stalledPulls: machines[index].containers.images.registry = .stalled
    case .prune:
      // A manager takes note of its containers only once it has heard a leader.
      let isCurrent =
        machines[index].manager?.view(at: machines[index].clock.local(at: now)).isCurrent == true
      let observed = isCurrent ? machines[index].lastObservations.containers ?? nil : nil
      machines[index].containers.prune(among: observed ?? [])
    case .healthy:
      for (task, health) in machines[index].containers.endSlowStarts() {
        schedule(.health(machine: index, task, health), after: ContainerModel.usualStartTime)
      }
      machines[index].containers.extraTime = .zero
      machines[index].containers.isFailing = false
      machines[index].containers.isHalfDone = false
      machines[index].containers.answersTwice = false
      machines[index].containers.isFull = false
      machines[index].containers.images.registry = .working
    }
    changed(index)
  }

  private mutating func injectServerFault(_ index: Int, _ fault: ServerFault) {
    for name in machines[index].databases.keys {
      switch fault {
      case .crash: crashServer(name, on: index)
      case .freeze, .hang:
        if fault == .freeze { machines[index].databases[name]?.isFrozen = true }
        let since = machines[index].databases[name]?.unresponsiveSince ?? now
        machines[index].databases[name]?.unresponsiveSince = since
      case .overload: machines[index].databases[name]?.isOverloaded = true
      case .fill:
        machines[index].databases[name]?.isDiskFull = true
        crashServer(name, on: index)
      case .override: machines[index].databases[name]?.hasOverride = true
      case .raiseLimit: machines[index].databases[name]?.limits.configured += 1
      case .damage
      where isDrawn && (newestDatabases?[name]?.completeCopies.count != 2 || hasOnlyCopy(of: name, index)):
        grant(.onlyCopy, for: .convergence)
      case .damage: machines[index].databases[name]?.isDamaged = true
      case .corruptPage: machines[index].databases[name]?.hasCorruptPage = true
      case .unpromotable: machines[index].databases[name]?.isUnpromotable = true
      case .stallReplay: machines[index].databases[name]?.isReplayStalled = true
      case .unobserved: machines[index].databases[name]?.isUnobserved = true
      case .thaw:
        machines[index].databases[name]?.unresponsiveSince = nil
        machines[index].databases[name]?.isFrozen = false
        resumeLog(of: name, on: index)
      case .slow: machines[index].databases[name]?.isSlow = true
      case .failing: machines[index].databases[name]?.isFailing = true
      case .halfDone: machines[index].databases[name]?.isHalfDone = true
      case .healthy:
        machines[index].databases[name]?.hasCorruptPage = false
        machines[index].databases[name]?.isUnpromotable = false
        machines[index].databases[name]?.isUnobserved = false
        machines[index].databases[name]?.isOverloaded = false
        machines[index].databases[name]?.isDiskFull = false
        machines[index].databases[name]?.isSlow = false
        machines[index].databases[name]?.isFailing = false
        machines[index].databases[name]?.isHalfDone = false
        resumeReplay(of: name, on: index)
      }
    }
    changed(index)
  }

  private mutating func injectCacheFault(_ index: Int, _ fault: CacheFault) {
    switch fault {
    case .unreachable: machines[index].cache.isReachable = false
    case .reachable: machines[index].cache.isReachable = true
    case .restart: machines[index].cache.restart()
    case .slow: machines[index].cache.isSlow = true
    case .halfDone: machines[index].cache.isHalfDone = true
    case .answersTwice: machines[index].cache.answersTwice = true
    case .healthy:
      machines[index].cache.isSlow = false
      machines[index].cache.isHalfDone = false
      machines[index].cache.answersTwice = false
    }
    changed(index)
  }

  private mutating func injectBalancerFault(_ index: Int, _ fault: BalancerFault) {
    disturbedAt = now
    switch fault {
    case .down: machines[index].balancer.end()
    case .up: if machines[index].balancer.isDown { machines[index].balancer.start(at: now) }
    case .slow: machines[index].balancer.isSlow = true
    case .failing: machines[index].balancer.isFailing = true
    case .halfDone: machines[index].balancer.isHalfDone = true
    case .healthy:
      // Unanswered actions still delay the following ones.
      if machines[index].balancer.isSlow { disturbedAt = now + BalancerModel.slowness }
      machines[index].balancer.isSlow = false
      machines[index].balancer.isFailing = false
      machines[index].balancer.isHalfDone = false
    }
    changed(index)
  }
}

extension Machine {
  /// Whether the machine's manager has halted, which ends the process.
  var hasHalted: Bool { process?.read { $0.haltReason != nil } == true }

  /// Whether the fault would change the disk or end the manager.
  fileprivate func isAffected(by fault: DiskFault) -> Bool {
    switch fault {
    case .stall: !disk.isStalled
    case .slow: !disk.isSlow
    case .release: disk.isStalled || disk.isSlow || disk.latency > .zero
    case .fill: !disk.isFull
    case .free: disk.isFull
    case .corrupt: !disk.isDamaged
    case .loseUnsynced, .tearTail: process != nil
    }
  }
}
