import Cluster
import Control

// MARK: Events

extension DatabaseSearch {
  typealias Event = DatabaseSearchEvent

  /// The things that the cluster does next by itself, the quickest first; with `firstOnly`, at most one.
  mutating func activities(in state: DatabaseSearchState, firstOnly: Bool) -> [Event] {
    if state.leader != dueLeader(in: state) { return [.elect] }
    var events: [Event] = []
    for activity in DatabaseSearchState.Activity.allCases {
      for node in 0..<3 where !state.isDelayed(activity, on: node) && isDue(activity, on: node, in: state) {
        events.append(.act(activity, node: UInt8(node)))
        if firstOnly { return events }
      }
    }
    if let decision = decision(in: state),
      decision.state != state.state || decision.leader != state.controllers || decision.failedAssertion != nil
    {
      events.append(.decide)
    }
    return events.isEmpty && state.truth.due != 0 ? [.rest] : events
  }

  /// A leader stays while it has a quorum. The witness is preferred.
  private func dueLeader(in state: DatabaseSearchState) -> UInt8? {
    func hasQuorum(_ node: UInt8) -> Bool {
      (0..<3).contains { $0 != node && state.areInTouch(Int(node), $0) }
    }
    if let leader = state.leader, hasQuorum(leader) { return leader }
    return hasQuorum(2) ? 2 : hasQuorum(0) ? 0 : nil
  }

  private mutating func isDue(
    _ activity: DatabaseSearchState.Activity, on node: Int, in state: DatabaseSearchState
  ) -> Bool {
    let own = state.nodes[node]
    switch activity {
    case .report:
      guard own.process != 0 else { return false }
      let news = CoreSteps.Heard(report: core.report(of: own.process))
      return (0..<3).contains {
        $0 != node && state.areInTouch(node, $0)
          && (state.nodes[$0].heard[node] != news || state.unheard(by: $0, from: node) != 0)
      }
    case .apply:
      return own.state != state.state && state.leader.map { state.areInTouch(node, Int($0)) } == true
    case .observe: return node < 2 && own.state != 0 && own.view != core.handle(of: state.view(of: node))
    case .stream:
      guard node < 2, let name = state.streamName(of: node) else { return false }
      let source = state.nodes[1 - node].server
      return own.server.wal != source.wal || source.waiting != 0 && source.waits(for: name)
    case .step: return own.process != 0 && core.hasStep(own.process)
    }
  }

  mutating func decision(in state: DatabaseSearchState) -> CoreSteps.Decision? {
    guard let leader = state.leader else { return nil }
    var heard = state.nodes[Int(leader)].heard
    heard[Int(leader)] = .init(report: core.report(of: state.nodes[Int(leader)].process))
    return core.decide(.init(leader: state.controllers, node: leader, state: state.state, heard: heard))
  }

  /// The commands that the status names.
  func remedies(in state: DatabaseSearchState) -> [Event] {
    let problems = problems(in: state)
    let nodes = problems.flatMap(\.namedTakeovers)
    return [0, 1].filter { nodes.contains(CoreSteps.names[Int($0)]) }.map { .takeOver(node: $0) }
      + (problems.contains(where: \.advisesRelaxing) ? [.relax] : [])
  }

  func problems(in state: DatabaseSearchState) -> [Problem] {
    state.leader == nil ? [] : core.leaders[state.controllers].controllers.problems
  }

  /// Everything that can happen next within the bounds.
  mutating func choices(in state: DatabaseSearchState) -> [Event] {
    let own = activities(in: state, firstOnly: !bounds.triesEveryOrder)
    var events = own
    let budget = state.budget
    for case .act(let activity, let node) in own {
      if budget.delays > 0 { events.append(.delay(activity, node: node)) }
      if budget.failures > 0, activity == .step {
        events += [.fail(node: node, hasEffect: false), .fail(node: node, hasEffect: true)]
      }
    }
    if let next = own.first, isInstant(next, in: state) { return events }
    for node: UInt8 in 0..<3 { addFaults(on: node, in: state, to: &events) }
    if budget.cuts > 0 { events += (1...6).filter { $0 & state.cuts == 0 }.map { .cut(links: $0) } }
    if budget.switchovers > 0, state.leader != nil, case .sync = core.database(in: state.state).mode {
      events.append(.switchover)
    }
    // The check for dead ends tries the end of all faults at the other points.
    return own.isEmpty ? events + choicesAtRest(in: state) : events
  }

  /// Whether nothing comes before an event unless it is delayed: it passes on knowledge, and changes neither a disk nor
  /// the log.
  private mutating func isInstant(_ event: Event, in state: DatabaseSearchState) -> Bool {
    switch event {
    case .elect, .rest, .act(.report, _), .act(.apply, _): true
    case .decide: decision(in: state)?.state == state.state
    default: false
    }
  }

  /// Only a delay lets time pass, or a fault end, while the cluster has something to do.
  private func choicesAtRest(in state: DatabaseSearchState) -> [Event] {
    var events: [Event] = bounds.jumps.map { .jump(level: $0) }
    for node: UInt8 in 0..<3 {
      let own = state.nodes[Int(node)]
      if own.process == 0 { events.append(.start(node: node)) }
      for activity in DatabaseSearchState.Activity.allCases where own.delayed & activity.bit != 0 {
        events.append(.resume(activity, node: node))
      }
    }
    if state.cuts != 0 { events.append(.heal) }
    return state.budget.remedies > 0 ? events + remedies(in: state) : events
  }

  private func addFaults(on node: UInt8, in state: DatabaseSearchState, to events: inout [Event]) {
    let own = state.nodes[Int(node)]
    let budget = state.budget
    if budget.crashes > 0, own.isOn { events.append(.crash(node: node)) }
    if budget.kills > 0, own.process != 0 { events.append(.killManager(node: node)) }
    guard node < 2 else { return }
    if budget.kills > 0, own.server.process != .stopped { events.append(.killServer(node: node)) }
    if budget.commits > 0, own.server.isPrimary { events.append(.commit(node: node)) }
    if budget.reverts > 0, own.snapshot == nil, own.isOn { events.append(.snapshot(node: node)) }
    if !own.isOn, let snapshot = own.snapshot, snapshot != own.server.directory {
      events.append(.revert(node: node))
    }
  }

  /// The state after an event. `violation` is set if that breaks a rule.
  mutating func apply(_ event: Event, to before: DatabaseSearchState) -> DatabaseSearchState {
    var state = before
    switch event {
    case .act(let activity, let node): act(activity, on: Int(node), &state)
    case .elect:
      state.leader = dueLeader(in: state)
      state.controllers = state.leader == nil ? 0 : core.newLeader
      state.truth.due = 0
    case .decide:
      guard let decision = decision(in: state) else { break }
      state.state = decision.state
      state.controllers = decision.leader
      if let failed = decision.failedAssertion { violate(.assertionsHold, "this is false: \(failed)") }
    case .rest: state.noteRest()
    case .jump(let level): jump(level, &state)
    case .start(let node): start(Int(node), &state)
    case .heal: state.cuts = 0
    case .resume(let activity, let node): state.nodes[Int(node)].delayed &= ~activity.bit
    case .endFaults:
      state.cuts = 0
      state.budget = .init()
      state.budget.remedies = 1
      for node in 0..<3 {
        state.nodes[node].delayed = 0
        state.nodes[node].snapshot = nil
        if state.nodes[node].process == 0 { start(node, &state) }
      }
    default: spend(event, &state)
    }
    state.dropUselessSnapshots()
    check(&state)
    return state
  }

  /// The events that the budget limits.
  private mutating func spend(_ event: Event, _ state: inout DatabaseSearchState) {
    switch event {
    case .commit(let node):
      let number = bounds.budget.commits - state.budget.commits
      state.budget.commits -= 1
      state.commit(number, on: Int(node))
    case .crash(let node):
      state.budget.crashes -= 1
      state.endManager(on: Int(node))
      state.nodes[Int(node)].server.crash()
      state.nodes[Int(node)].isOn = false
      state.nodes[Int(node)].delayed = 0
    case .killManager(let node):
      state.budget.kills -= 1
      state.endManager(on: Int(node))
    case .killServer(let node):
      state.budget.kills -= 1
      state.nodes[Int(node)].server.crash()
    case .cut(let links):
      state.budget.cuts -= 1
      state.cuts |= links
    case .snapshot(let node):
      state.budget.reverts -= 1
      state.nodes[Int(node)].snapshot = state.nodes[Int(node)].server.directory
    case .revert(let node): state.revert(Int(node))
    case .switchover:
      state.budget.switchovers -= 1
      state.state = core.submit(.promote(database: CoreSteps.database), to: state.state) ?? state.state
    case .takeOver(let node):
      state.budget.remedies -= 1
      let intent = Intent.takeOver(database: CoreSteps.database, on: CoreSteps.names[Int(node)])
      guard let next = core.submit(intent, to: state.state) else { break }
      state.state = next
      state.noteTakeover(on: Int(node))
    case .relax:
      state.budget.remedies -= 1
      state.state = core.submit(CoreSteps.deployment(relaxes: true), to: state.state) ?? state.state
    case .fail(let node, let hasEffect):
      state.budget.failures -= 1
      if hasEffect { _ = performStep(on: Int(node), isProven: false, &state) }
      finishStep(.failed, on: Int(node), &state)
    case .delay(let activity, let node):
      state.budget.delays -= 1
      state.nodes[Int(node)].delayed |= activity.bit
    default: preconditionFailure("\(event) has no budget")
    }
  }

  private mutating func act(
    _ activity: DatabaseSearchState.Activity, on node: Int, _ state: inout DatabaseSearchState
  ) {
    switch activity {
    case .report:
      for other in 0..<3 where other != node && state.areInTouch(node, other) {
        state.nodes[other].heard[node] = .init(report: core.report(of: state.nodes[node].process))
        state.nodes[other].truth.heard |= state.unheard(by: other, from: node)
        stimulate(other, .none, &state)
      }
    case .apply:
      state.nodes[node].state = state.state
      stimulate(node, .none, &state)
    case .observe: stimulate(node, .observed(view: observe(node, &state)), &state)
    case .stream: stream(to: node, &state)
    case .step: finishStep(performStep(on: node, isProven: true, &state), on: node, &state)
    }
  }

  private mutating func finishStep(
    _ result: CoreSteps.StepResult, on node: Int, _ state: inout DatabaseSearchState
  ) {
    stimulate(node, .finished(result, view: observe(node, &state)), &state)
  }

  private mutating func observe(_ node: Int, _ state: inout DatabaseSearchState) -> Handle {
    state.noteObservation(on: node)
    state.nodes[node].view = core.handle(of: state.view(of: node))
    return state.nodes[node].view
  }

  private mutating func stimulate(
    _ node: Int, _ stimulus: CoreSteps.Stimulus, _ state: inout DatabaseSearchState
  ) {
    let own = state.nodes[node]
    state.nodes[node].process = core.step(
      .init(process: own.process, state: own.state, heard: own.heard, stimulus: stimulus))
  }

  func start(_ node: Int, _ state: inout DatabaseSearchState) {
    state.nodes[node].isOn = true
    state.nodes[node].process = core.newProcesses[node]
  }

  private mutating func jump(_ level: UInt8, _ state: inout DatabaseSearchState) {
    state.noteJump(level)
    if state.leader != nil { state.controllers = core.leader(state.controllers, afterJump: level) }
    for node in 0..<3 where state.nodes[node].process != 0 {
      for other in 0..<3 where !state.hears(node, other) {
        // Only a leader tells a long silence from a longer one.
        let silence = state.leader == UInt8(node) ? level : min(level, 2)
        state.nodes[node].heard[other].silence = max(state.nodes[node].heard[other].silence, silence)
      }
      stimulate(node, .jump(level: level), &state)
    }
  }
}

extension DatabaseSearchState {
  fileprivate mutating func endManager(on node: Int) {
    nodes[node].process = 0
    nodes[node].state = 0
    nodes[node].view = 0
    nodes[node].heard = Trio(repeating: .init())
    nodes[node].truth.observed = 0
    nodes[node].truth.heard = 0
  }

  /// A snapshot of a node that can no longer lose its power would only tell equal states apart.
  fileprivate mutating func dropUselessSnapshots() {
    guard budget.crashes == 0 else { return }
    budget.reverts = 0
    for node in 0..<2 where nodes[node].isOn { nodes[node].snapshot = nil }
  }
}
