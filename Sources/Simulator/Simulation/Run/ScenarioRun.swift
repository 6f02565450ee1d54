import Cluster
import Control
import Manager
public import Timing

/// Runs a scenario with one seed.
public struct ScenarioRun: Sendable {
  public let scenario: Scenario
  public let seed: UInt64
  public internal(set) var simulation: ClusterSimulation
  var load: LoadGenerator
  /// The scenario's time zero.
  var origin = Instant.origin
  var atOrigin = Counters()
  var lastStep = Instant.origin
  var isMeasured = false
  private var recorder = CoverageRecorder()
  /// The requests of the setup that were sent again.
  var repeated: Set<UInt64> = []

  /// - Parameter trace: records the run's events, unless nil.
  public init(_ scenario: Scenario, seed: UInt64, trace: Trace? = nil) {
    self.scenario = scenario
    self.seed = seed
    simulation = ClusterSimulation(seed: seed, participants: scenario.nodes) { $0.adopt(scenario.settings) }
    simulation.trace = trace
    simulation.watched = scenario.always
    if !scenario.allowsMisses { simulation.invariants.comparisonInterval = 1 }
    simulation.isDrawn = scenario.allowsMisses
    simulation.hasPurger = scenario.settings.contains(.purger)
    simulation.hasAgents = scenario.settings.contains(.agents) || simulation.hasPurger
    simulation.jobs = scenario.jobs
    for index in simulation.machines.indices where scenario.settings.contains(.tightMemory) {
      simulation.machines[index].containers.memoryLimitBytes = ExampleStack.memoryLimitBytes
    }
    if scenario.settings.contains(.latePorts) {
      simulation.latePorts = ExampleStack.backgroundStack(for: scenario.settings).map { .init(stack: $0) }
    }
    for case .scheduler(let kind) in scenario.settings { simulation.lifecycle.scheduler = kind }
    for case .anonymousVolumes(let kind) in scenario.settings {
      simulation.anonymous = AnonymousVolumeModel()
      simulation.hasDisposableVolumes = kind == .disposable
    }
    if scenario.settings.contains(.deployers) {
      simulation.invariants.teams = TeamRule(cluster: simulation.machines[0].configuration.cluster)
    }
    simulation.hasPloneCheck = scenario.settings.contains(.ploneCheck)
    // The steps of files without a tolerance are timed for links that are heard at once.
    for case .tolerance in scenario.settings { simulation.network.reconnectsWithin = .milliseconds(300) }
    simulation.databaseNames += scenario.stacks.map(\.name.rawValue)
    for case .cron(let overlap) in scenario.settings { simulation.cronSkipsRunning = overlap == .skipRunning }
    simulation.sharing.isActive = scenario.settings.contains { $0.key == .sharing }
    simulation.hasStore =
      scenario.settings.contains(.volume) || scenario.settings.contains(.events)
      || simulation.sharing.isActive
    let hasLayout = scenario.steps.flatMap(\.incidents).contains {
      switch $0 {
      case .operate(.stack, _), .operate(.database(.copy, _), _): true
      case .operate(.cluster(let request, _), _): request == .recover || request == .adopt
      default: false
      }
    }
    let hasExports = scenario.steps.flatMap(\.incidents).contains {
      if case .operate(.exports, _) = $0 { true } else { false }
    }
    if simulation.hasStore || hasLayout || hasExports {
      simulation.volumes.hosts = scenario.nodes.map { _ in VolumeHost() }
    }
    if scenario.settings.contains(.events) { simulation.eventJob = EventJobModel() }
    simulation.hasProxy = scenario.settings.contains(.proxy)
    for case .provider(let duration) in scenario.settings {
      simulation.hasProxy = true
      simulation.provider = ProviderModel(duration: duration)
    }
    if scenario.settings.contains(.commands) { simulation.updateCommands = UpdateCommandModel() }
    if scenario.settings.contains(.routes) { simulation.addRoutes() }
    simulation.updateCommands?.hasDependent = scenario.settings.contains(.dependent)
    simulation.updateCommands?.hasAwaitedJob = scenario.settings.contains(.awaited)
    simulation.probesOutside = scenario.settings.contains(.probe)
    simulation.hasUpgrades = scenario.steps.flatMap(\.incidents).contains {
      if case .operate(.database(let operation, _), _) = $0 {
        [.upgrade, .checkUpgrade].contains(operation)
      } else {
        false
      }
    }
    simulation.losses.isActive = scenario.steps.flatMap(\.incidents).contains {
      switch $0 {
      case .revert, .postgres(_, .damage), .operate(.takeOver, _): true
      // Its operator may have to choose between two histories.
      case .recover: scenario.allowsMisses
      default: false
      }
    }
    load = LoadGenerator(scenario.load, chance: Chance(seed))
  }

  /// The result of a run.
  public struct Outcome: Sendable {
    public var scenario: String
    public var seed: UInt64
    /// The violated invariant or missed goal; nil if the run passed.
    public var failure: Violation?
    public var counters: Counters
    /// How often each kind of fault was injected.
    public var faults: [String: Int]
    /// The simulated time.
    public var time: Duration
    public var events: UInt64
    /// The hash is equal for equal runs.
    public var traceHash: UInt64
    public var coverage: Coverage
  }

  /// Runs the whole scenario, or until a simulated time.
  public mutating func run(until end: Instant = .never) -> Outcome {
    simulation.standsStillAt = end
    let failure = live()
    return Outcome(
      scenario: scenario.name, seed: seed, failure: failure, counters: simulation.counters - atOrigin,
      faults: simulation.faults, time: simulation.now - .origin, events: simulation.events,
      traceHash: simulation.traceHash, coverage: recorder.coverage(of: simulation))
  }

  /// Runs the scenario with a probe that writes to the database. The probe's rows count as `rows`, so there
  /// is no verdict.
  package mutating func measure() -> Availability {
    isMeasured = true
    // A lab run does not wait out a drawn scenario's quiet period, and ordinary runs compare the managers' states.
    simulation.isDrawn = false
    simulation.invariants.comparisonInterval = .max
    let counters = run().counters
    var availability = simulation.availability ?? Availability()
    availability.failovers = counters[.failovers]
    availability.switchovers = counters[.switchovers]
    return availability
  }

  private mutating func live() -> Violation? {
    begin()
    for step in scenario.steps {
      if let failure = take(step) { return failure }
    }
    pass(until: max(simulation.now, origin + scenario.load.until)) { _ in false }
    if let eventually = scenario.eventually { converge(eventually) }
    if simulation.isGoingOn { checkHistory() }
    if simulation.isGoingOn { checkReach() }
    if simulation.isGoingOn, scenario.eventually?.goals.contains(.desiredIsActual) == true {
      simulation.checkOperationsEnd()
    }
    if simulation.isGoingOn, simulation.isDrawn,
      !simulation.isExcused(.convergence, by: [.lastingFault: !FaultLedger(scenario).lasting.isEmpty])
    {
      simulation.checkDrainFinishes(seed: seed)
    }
    return simulation.violation
  }

  mutating func fail(_ invariant: Invariant, _ text: String) { simulation.violate(invariant, text) }

  // MARK: Steps

  private mutating func take(_ step: Scenario.Step) -> Violation? {
    switch step.trigger {
    case .at(let time): pass(until: origin + time) { _ in false }
    case .then(let delay): pass(until: lastStep + delay) { _ in false }
    case .when(let condition, let limit):
      let start = atOrigin
      if !pass(until: simulation.now + limit, stopWhen: { $0.meets(condition, since: start) }) {
        guard simulation.isGoingOn, !scenario.allowsMisses else { return simulation.violation }
        fail(.convergence, "line \(step.line): the condition was not met within \(limit.milliseconds) ms")
      }
    }
    guard simulation.isGoingOn else { return simulation.violation }
    lastStep = simulation.now
    simulation.availability?.steps.append(lastStep)
    for incident in step.incidents {
      if case .operate(let operation, let target) = incident {
        simulation.trace?.note(simulation.now, nil, .befell(incident))
        let tokens = simulation.operate(operation, via: target)
        load.note(tokens)
        recorder.note(incident, tokens: tokens)
        continue
      }
      if !recorder.inject(incident, into: &simulation), !scenario.allowsMisses {
        fail(.convergence, "line \(step.line): `\(incident.text)` has nothing to act on")
      }
    }
    return simulation.violation
  }

  /// Lets time pass under load.
  @discardableResult
  private mutating func pass(until end: Instant, stopWhen condition: (ClusterSimulation) -> Bool) -> Bool {
    while simulation.isGoingOn {
      let pause = min(end, load.next)
      if pause > simulation.now, simulation.run(within: pause - simulation.now, until: condition) {
        return true
      }
      if pause <= simulation.now, condition(simulation) { return true }
      guard load.next <= end else { return false }
      load.request(&simulation)
    }
    return false
  }

  // MARK: The end

  private mutating func converge(_ eventually: Scenario.Eventually) {
    var lastRequest: Instant?
    if scenario.allowsMisses {
      lastRequest = actAsOperator()
    } else if scenario.load.mix.contains(where: { $0.kind == .drain }) {
      simulation.run(for: Self.requestLifetime)
      activateAll()
    }
    let start = lastRequest ?? simulation.now
    let lastEntry = simulation.newestState?.appliedIndex ?? 0
    var end = start + eventually.within
    let goals = eventually.goals
    while !goals.allSatisfy({ simulation.meets($0) }), simulation.isGoingOn {
      if simulation.isDrawn, simulation.waitsByDesign(for: goals, since: start, lastEntry: lastEntry) {
        end = simulation.now + eventually.within
      }
      guard simulation.now < end else {
        let missing = goals.filter { !simulation.meets($0) }.map { simulation.shortfall(of: $0) }
        fail(
          .convergence,
          "not converged \(eventually.within.milliseconds / 1_000) s after the faults ended: "
            + missing.joined(separator: "; "))
        return
      }
      simulation.run(for: .milliseconds(100))
    }
    stayHealthy()
    guard simulation.isGoingOn else { return }
    if goals.contains(.freshIntent) { askEverywhere() }
    if goals.contains(.freshRow) { insertOne() }
    if goals.contains(.allPurged), let stale = simulation.stalePage {
      fail(.noStalePage, "\(stale.machine) serves \(stale.path) though its purge was acknowledged")
    }
  }

  /// Checks that the cluster stays converged, since a flapping one also meets the goals at times. One
  /// election is allowed, for a leadership transfer to a better zone.
  private mutating func stayHealthy() {
    let first = simulation.counters
    // The long one outlasts the timers of switchovers and of flap damping.
    let quiet = simulation.chance.below(10, .setting, 2) == 0 ? 45 : 6
    simulation.run(for: .seconds(simulation.isDrawn ? quiet : 3))
    let since = simulation.counters - first
    let moves = since[.failovers] + since[.switchovers] + since[.clones]
    if since[.elections] > 1 || moves > 0 {
      // `tercet-sim shrink` recognizes this failure by its first three words.
      fail(
        .convergence,
        "the cluster converged after the faults ended, then there were \(since[.elections]) elections, and \(moves) times "
          + "the database moved or was copied")
    }
  }

  /// A request made during the faults may still enter the log until it times out.
  private static let requestLifetime = Duration.seconds(6)

  /// Does what the design leaves to an operator, once the last requests and faults have had their effects.
  ///
  /// - Returns: the time of the last request.
  private mutating func actAsOperator() -> Instant {
    let unanswered = simulation.calls.values.filter { $0.intent != nil && $0.answer == nil }.map(\.called)
      .max()
    let calm = max(lastStep + .seconds(2), (unanswered ?? .origin) + Self.requestLifetime)
    if calm > simulation.now { simulation.run(for: calm - simulation.now) }
    let before = simulation.now
    simulation.replaceUnrecognizedManagers()
    // A machine that has only just joined has its databases to copy.
    if simulation.now > before { simulation.run(within: .seconds(6)) { $0.meets(.onePrimary) } }
    if simulation.hasDrained { activateAll() }
    clearLabels()
    simulation.followAdvice()
    let lastDecision = simulation.finishOperations()
    // A drain that moves volumes takes effect at its end.
    guard simulation.checksDrains else { return lastDecision }
    activateAll()
    return simulation.now
  }

  /// Lets the scheduler run on every node again.
  private mutating func clearLabels() {
    for attempt in 0..<10 {
      guard let node = simulation.newestState.flatMap({ ExampleStack.excludedNodes(in: $0).first }) else {
        return
      }
      let token = simulation.submit(
        ExampleStack.labelling(node, isExcluded: false), to: attempt % simulation.machines.count)
      simulation.run(within: .seconds(6)) { $0.answer(to: token) != nil }
    }
  }

  /// Ends all drains, retrying as an operator would.
  private mutating func activateAll() {
    for machine in simulation.machines {
      for attempt in 0..<10 {
        let token = simulation.submit(.activate(node: machine.name), to: attempt % simulation.machines.count)
        load.note([token])
        simulation.run(within: .seconds(6)) { $0.answer(to: token) != nil }
        if case .applied? = simulation.answer(to: token) { break }
      }
    }
  }

  private mutating func askEverywhere() {
    for index in simulation.taken {
      let tokens = [
        simulation.submit(.scale(ExampleStack.web, replicas: 3 + index % 2), to: index),
        simulation.barrier(at: index),
      ]
      load.note(tokens)
      simulation.run(within: .seconds(6)) { simulation in
        tokens.allSatisfy { simulation.answer(to: $0) != nil }
      }
      for token in tokens {
        switch simulation.answer(to: token) {
        case .applied, .current: continue
        default:
          fail(
            .convergence,
            "after the faults ended a request at \(simulation.machines[index].name) is not answered")
          return
        }
      }
    }
  }

  private mutating func insertOne() {
    for (place, database) in simulation.databaseNames.enumerated() {
      insert(.max - UInt64(place), into: database)
    }
  }

  mutating func insert(_ row: UInt64, into database: String) {
    guard
      let primary = simulation.machines.indices.first(where: {
        simulation.insert(row, into: database, at: $0)
      })
    else {
      return fail(.convergence, "after the faults ended no server of \(database) takes writes")
    }
    if !simulation.run(within: .seconds(3), until: { $0.lastAcknowledgedRow == row }) {
      fail(.convergence, "after the faults ended \(simulation.machines[primary].name) acknowledges no row")
    }
  }

  // MARK: The whole history

  private mutating func checkHistory() {
    for expectation in scenario.expect {
      switch expectation {
      case .linearizable: checkLinearizability()
      case .noRestart:
        let started = (simulation.counters - atOrigin)[.starts]
        if started > 0 { fail(.convergence, "\(started) containers were started") }
      case .noHalt:
        if (simulation.counters - atOrigin)[.halts] > 0 { fail(.noHalt, "a manager halted") }
      }
    }
  }

  private mutating func checkLinearizability() {
    if !simulation.forgottenNodes.isEmpty { simulation.grant(.forgottenNode, for: .linearizable) }
    for (register, history) in load.histories(of: simulation, initial: scenario.replicas) {
      // The leader has written this register too, which the clients' history does not show.
      if case .drained(let node) = register, simulation.shutDownNodes.contains(node) { continue }
      switch history.verdict() {
      case .linearizable: continue
      case .impossible(let instant):
        fail(
          .linearizable,
          "no order of the requests about \(register) explains what clients saw that had their answers by "
            + "\(instant.milliseconds) ms")
      case .unknown:
        fail(
          .linearizable, "the history of \(register) is too large to be checked: make the load smaller")
      }
    }
  }

  private mutating func checkReach() {
    for bound in scenario.reach {
      let actual = simulation.value(of: bound.measure, since: atOrigin)
      if !bound.holds(for: actual) {
        fail(
          .convergence,
          "reach: \(bound.measure.text) is \(actual), not \(bound.relation.rawValue)\(bound.value)")
      }
    }
  }
}

extension Instant {
  var milliseconds: Int64 { nanoseconds / 1_000_000 }
}
