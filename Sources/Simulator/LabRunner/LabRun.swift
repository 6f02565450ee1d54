import APIDocuments
import Cluster
import Foundation
import Simulation
import Synchronization
import Timing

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
  private let firstIngressGeneration: UInt64
  private var linesShown = 0
  private var lastStep = 0.0

  var origin: Double { observer.origin }

  /// Deploys the stack and waits until the cluster has settled.
  init(
    _ scenario: Scenario, seed: UInt64, lab: Lab, workload: any Workload,
    progress: @escaping (Trace.Line) -> Void
  ) throws(Finding) {
    self.scenario = scenario
    self.seed = seed
    self.lab = lab
    self.workload = workload
    self.progress = progress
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
    firstIngressGeneration = status?.ingresses?.first?.generation ?? 0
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
    let stacks = workload.site(release) + ((workload as? ShopWorkload)?.staging ?? [])
    for request in stacks.map({ Request(.deploy($0)) }) + [CounterStack.deployment(replicas: 0)] {
      try wait { goals.api.submit(request.intent, at: .c).error }
    }
    try wait { goals.shortfall(of: [.onePrimary, .desiredIsActual, .allPurged, .networkReady]) }
    let client = HTTPClient(isCancelled: lab.options.isInterrupted)
    workload.prepare(client)
    try wait { Zone.data.compactMap { workload.visit($0, with: client) }.first }
    let table = "DROP TABLE IF EXISTS \(Clients.table); CREATE TABLE \(Clients.table) (id bigint PRIMARY KEY)"
    for name in stacks.flatMap(\.databases).map(\.name) {
      try wait {
        let primary = goals.currentStatus()?.database(name)?.primary
        return primary.flatMap { goals.query(table, in: name, at: $0, seconds: 10) } == nil
          ? "no table can be created in \(name)" : nil
      }
    }
    // As in the simulator, the first machine holds the ingress.
    try wait {
      guard let ingress = goals.currentStatus()?.ingresses?.first,
        ingress.holder != Zone.a.rawValue || !ingress.held || ingress.handoverFrom != nil
      else { return nil }
      _ = goals.api.submit(.moveIngress(stack: ingress.stack, node: Zone.a.rawValue), at: .c)
      return "the ingress is \(ingress.summary)"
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
      availability.failovers = state.counters[.failovers]
      availability.switchovers = state.counters[.switchovers]
      let roles = state.databases[workload.login.name]
      availability.mode = roles?.mode
      availability.primary = roles?.primary?.index
      return availability
    }
    if hasConverged { findings += awaitFreshPages() }
    clients.crew.stop()
    if hasConverged { findings += checkStoredData() + checkCronJob() + checkExpectations() }
    if !hasConverged { findings += checkRowsOfPrimary() }
    findings += collectFiles(isAtRest: clients.history.withLock { $0.converged != nil })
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
    outcome.history = checks.history
    outcome.summary = summary(checks)
    outcome.lines = observer.read { $0.lines }
    outcome.seconds = observer.now
    return outcome
  }

  private func startJobs() throws(Finding) {
    for stack in (workload as? ShopWorkload)?.jobs(clients.desired.withLock { $0.release }) ?? [] {
      guard let error = goals.api.submit(.deploy(stack), at: .c).error else { continue }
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
    case .mode(let name, .sync): observer.roles(of: observer.database(named: name)).mode == .sync
    case .mode(let name, let mode):
      observer.roles(of: observer.database(named: name)).recentModes.contains(mode)
    case .leader(nil): observer.leader == nil
    case .leader(let target?): observer.leader.map(faults.zones(target).contains) ?? false
    case .problem(let code):
      goals.currentStatus()?.problemDetails?.contains { $0.code == code } ?? false
    case .operation(nil): goals.currentStatus().map { ($0.operations ?? []).isEmpty } ?? false
    case .operation(let kind?): goals.currentStatus()?.operations?.contains { $0.kind == kind } ?? false
    case .served(let target): faults.zones(target).contains { isServed(in: $0, since: lastStep) }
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
    case .counter(.waitingServices):
      goals.currentStatus().map { UInt64(goals.waitingServices($0).count) } ?? .max
    case .counter(.ingressMoves):
      (goals.currentStatus()?.ingresses?.first?.generation).map { $0 - firstIngressGeneration } ?? 0
    case .counter(let counter):
      observer.read { $0.log.counters[counter].map(UInt64.init) ?? $0.counters[counter] }
    default: goals.value(of: measure)
    }
  }
}

extension Scenario.Condition {
  /// The seconds between two tests: some of them ask the managers or the engines.
  fileprivate var interval: Double {
    switch self {
    case .status: 1
    case .mode, .leader: 0.02
    case .bound: 0.1
    case .goal, .served, .problem, .operation: 0.25
    }
  }
}
