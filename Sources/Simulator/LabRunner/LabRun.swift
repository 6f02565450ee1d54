import Cluster
import Foundation
import Raft
import Simulation
import Synchronization

/// One scenario on a running lab: the counterpart of `ScenarioRun`.
final class LabRun {
  let scenario: Scenario
  let lab: Lab
  let workload: any Workload
  let goals: Goals
  let observer: Observer
  let faults: Faults
  let clients: Clients
  private let seed: UInt64
  private let progress: (Trace.Line) -> Void
  private var linesShown = 0
  private var lastStep = 0.0

  var origin: Double { observer.origin }

  /// Deploys the stack and waits until the cluster has settled.
  init(
    _ scenario: Scenario, seed: UInt64, lab: Lab, workload: any Workload,
    progress: @escaping (Trace.Line) -> Void
  ) throws(Finding) {
    (self.scenario, self.seed, self.lab, self.workload, self.progress) = (
      scenario, seed, lab, workload, progress
    )
    goals = Goals(layout: lab.layout, workload: workload, isCancelled: lab.options.isInterrupted)
    let release = Release(
      replicas: lab.options.isPlone ? 2 : scenario.replicas,
      namesDatabase: scenario.settings.contains(.network))
    var status: Status?
    if scenario.start == .settled {
      var first = release
      first.hasWork = false
      status = try Self.settle(first, of: workload, on: lab, goals)
    } else {
      try lab.resetManagers()
    }
    observer = Observer(layout: lab.layout, database: workload.login.name)
    faults = Faults(lab: lab, observer: observer, nodes: scenario.nodes)
    try faults.prepareLinks(of: scenario)
    goals.faults = faults
    clients = Clients(layout: lab.layout, workload: workload, observer: observer, release: release)
    if let registers = status.map(clients.registers) {
      clients.history.withLock { $0.initialRegisters = registers }
    }
    observer.start(from: status)
  }

  private static func settle(_ release: Release, of workload: any Workload, on lab: Lab, _ goals: Goals)
    throws(Finding) -> Status
  {
    func wait(_ shortfall: () -> String?) throws(Finding) {
      let deadline = uptime + (lab.options.isPlone ? 300 : 90)
      while let reason = shortfall() {
        guard uptime < deadline, !lab.options.isInterrupted() else {
          throw Finding(.convergence, "the cluster did not settle: \(reason)")
        }
        usleep(150_000)
      }
    }
    try wait { goals.currentStatus()?.nodes.count == 3 ? nil : "not all nodes are registered" }
    let deployment = Request.deploy(workload.stack(release), setting: workload.service, to: release.replicas)
    for request in [deployment, CounterStack.deployment(replicas: 0)] {
      try wait { goals.api.submit(request.intent, at: .c).error }
    }
    try wait { goals.shortfall(of: [.onePrimary, .desiredIsActual, .allPurged, .networkReady]) }
    let client = HTTPClient(isCancelled: lab.options.isInterrupted)
    workload.prepare(client)
    try wait { Zone.data.compactMap { workload.visit($0, with: client) }.first }
    try wait {
      let table =
        "DROP TABLE IF EXISTS \(Clients.table); CREATE TABLE \(Clients.table) (id bigint PRIMARY KEY)"
      let primary = goals.currentStatus()?.database(workload.login.name)?.primary
      return primary.flatMap { goals.query(table, at: $0, seconds: 10) } == nil
        ? "no table can be created" : nil
    }
    if let command = lab.options.afterSetUp {
      try lab.run(program: ["/bin/sh", "-c", command], seconds: 300)
    }
    var status: Status?
    // The simulator's witness leads by the time that its stack has settled.
    try wait {
      status = goals.currentStatus()
      return status?.leader?.name == .c ? nil : "the witness does not lead"
    }
    guard let status else { preconditionFailure("the wait ends only with a status") }
    return status
  }

  func play() -> LabOutcome {
    var findings: [Finding] = []
    var hasConverged = false
    do {
      if scenario.start == .settled {
        try startJobs()
        clients.startProbes()
      }
      let steps = scenario.start == .cold ? try startCold() : scenario.steps
      clients.startLoad(scenario.load, seed: seed)
      for step in steps { try take(step) }
      try pass(until: scenario.load.until.inSeconds)
      try converge()
      hasConverged = true
    } catch {
      findings.append(error)
    }
    var outcome = LabOutcome()
    outcome.availability = observer.read { state in
      var availability = state.availability
      (availability.failovers, availability.switchovers) = (
        state.counters[.failovers], state.counters[.switchovers]
      )
      (availability.mode, availability.primary) = (state.mode, state.primary?.index)
      return availability
    }
    if hasConverged { findings += awaitFreshPages() }
    clients.crew.stop()
    if hasConverged { findings += checkStoredData() + checkCronJob() + checkExpectations() }
    if !hasConverged { findings += checkRowsOfPrimary() }
    outcome.isIntact = hasConverged && isIntact
    do {
      try faults.finishTransitions()
      try faults.resetLinks()
    } catch {
      findings.append(error)
    }
    observer.stop()
    let checks = checks
    outcome.findings = checks.findings + observer.read { $0.findings } + findings
    for finding in outcome.findings { observer.note(.violation(finding.description), in: nil) }
    (outcome.history, outcome.summary) = (checks.history, summary(checks))
    (outcome.lines, outcome.seconds) = (observer.read { $0.lines }, observer.now)
    return outcome
  }

  private func startJobs() throws(Finding) {
    for stack in (workload as? ShopWorkload)?.jobs(clients.desired.withLock { $0.release }) ?? [] {
      guard let error = goals.api.submit(["deploy": stack].json, at: .c).error else { continue }
      throw Finding(.convergence, "the stack \(stack.name) cannot be deployed: \(error)")
    }
  }

  // MARK: Time

  /// Lets time pass. Returns true as soon as the condition holds, which is tested at least once.
  @discardableResult
  func pass(until end: Double, every interval: Double = 0.02, stopWhen condition: () -> Bool = { false })
    throws(Finding) -> Bool
  {
    var nextTest = 0.0
    while true {
      guard !lab.options.isInterrupted() else { throw Finding(.lab, "interrupted") }
      try faults.advance()
      let shown = linesShown
      for line in observer.read({ Array($0.lines[shown...]) }) {
        linesShown += 1
        progress(line)
      }
      if observer.now >= min(nextTest, end) {
        if condition() { return true }
        nextTest = observer.now + interval
      }
      guard observer.now < end else { return false }
      usleep(UInt32(max(0, min(0.02, end - observer.now)) * 1e6))
    }
  }

  // MARK: Steps

  private func take(_ step: Scenario.Step) throws(Finding) {
    switch step.trigger {
    case .at(let time): try pass(until: time.inSeconds)
    case .then(let delay): try pass(until: lastStep + delay.inSeconds)
    case .when(let condition, let limit):
      guard
        try pass(
          until: observer.now + limit.inSeconds, every: condition.interval, stopWhen: { meets(condition) })
      else {
        guard !scenario.allowsMisses else { return }
        var reason = ""
        if case .goal(let goal) = condition, let shortfall = goals.shortfall(of: [goal]) {
          reason = " (\(shortfall))"
        }
        throw Finding(
          .convergence,
          "line \(step.line): `\(condition.text)` did not hold within \(limit.milliseconds) ms\(reason)")
      }
    }
    observer.noteStep()
    for incident in step.incidents {
      observer.note(.befell(incident), in: nil)
      if case .operate(let operation, let target) = incident {
        operate(operation, via: target)
        continue
      }
      let hadTarget =
        if case .revert(let target, let scope) = incident {
          try revert(target, scope)
        } else {
          try faults.carryOut(incident)
        }
      if hadTarget, incident.isFault { observer.count(.faults) }
      guard hadTarget || scenario.allowsMisses else {
        throw Finding(.convergence, "line \(step.line): `\(incident.text)` has no target")
      }
    }
    lastStep = observer.now
  }

  private func meets(_ condition: Scenario.Condition) -> Bool {
    switch condition {
    case .bound(let bound): bound.holds(for: value(of: bound.measure))
    // A mode can be over before the runner hears of it. But `sync` is waited for in order to act in it.
    case .mode(_, let mode): observer.read { mode == .sync ? $0.mode == mode : $0.recentModes.contains(mode) }
    case .leader(nil): observer.leader == nil
    case .leader(let target?): observer.leader.map(faults.zones(target).contains) ?? false
    case .problem(let code):
      goals.currentStatus()?.problemDetails?.contains { $0.code == code.rawValue } ?? false
    case .operation, .served: false
    case .goal(let goal): goals.shortfall(of: [goal]) == nil
    case .status(let status): statusMeets(status)
    }
  }

  func value(of measure: Scenario.Measure) -> UInt64 {
    switch measure {
    case .counter(.starts): UInt64(taskEvents.count { $0.event == "start" && $0.time >= 0 })
    case .counter(.cronStarts): UInt64(cronEvents.count { $0.event == "start" })
    case .counter(.cronMissed): dueTimes(that: "missed")
    case .counter(.cronSkipped): dueTimes(that: "skipped")
    case .counter(let counter): observer.read { $0.counters[counter] }
    default: goals.value(of: measure)
    }
  }

  /// Like the simulator, it does not wait for the answer; but long enough to keep requests in their order.
  private func operate(_ operation: Simulation.Operation, via target: Target?) {
    guard let zone = faults.zones(target ?? .all).first(where: faults.runsManager) else { return }
    let requests = requests(for: operation)
    let answered = DispatchSemaphore(value: 0)
    clients.crew.start { [clients] in
      let api = OperatorAPI(clients.layout) { clients.crew.isStopping }
      if case .purge(let path, let pages) = operation {
        clients.purge(path, pages: pages, at: zone, with: api)
      }
      for request in requests { clients.submit(request, at: zone, with: api) }
      answered.signal()
    }
    _ = answered.wait(timeout: .now() + .milliseconds(500))
  }

  private func requests(for operation: Simulation.Operation) -> [Request] {
    let database = ["database": workload.login.name]
    switch operation {
    case .deploy(let image, let order):
      return [clients.deployment { ($0.image, $0.order, $0.isMisconfigured) = (image, order, false) }]
    case .scale(let replicas): return [clients.scaling(to: replicas)]
    case .promote: return [clients.promotion]
    case .takeOver(let target): return faults.zones(target).map { .takeOver(workload.login.name, on: $0) }
    case .drain(let target): return faults.zones(target).map { .setDrained(true, $0) }
    case .activate(let target): return faults.zones(target).map { .setDrained(false, $0) }
    case .forget(let target): return faults.zones(target).map(Request.forget)
    case .database(.restart, _): return [Request("restartDatabase", database, disruption: .database)]
    case .database(.reinit, _):
      let node = ["node": observer.databaseMembers.last?.rawValue ?? ""]
      return [Request("reinitDatabase", database.merging(node) { $1 }, disruption: .failover)]
    case .database(.pause, _): return [Request("pauseDatabase", database, disruption: .pause)]
    case .database(.resume, _): return [Request("resumeDatabase", database, disruption: .resume)]
    case .database(.misconfigure, _): return [clients.deployment { $0.isMisconfigured = true }]
    case .release:
      guard let node = goals.currentStatus()?.service(ExampleStack.store)?.pin?.node else { return [] }
      return [Request("release", ["service": ExampleStack.store.description, "node": node.rawValue])]
    case .network(.enable):
      clients.desired.withLock { $0.release.namesDatabase = true }
      return [.enableNetwork]
    case .network(.join): return [Request("joinNetwork")]
    // A purge goes to the zone endpoint, and the others are refused before the run.
    default: return []
    }
  }
}

extension Scenario.Condition {
  /// Seconds between two tests: some of them ask the managers or the engines.
  fileprivate var interval: Double {
    switch self {
    case .status: 1
    case .mode, .leader: 0.02
    case .bound: 0.1
    case .goal, .served, .problem, .operation: 0.25
    }
  }
}
