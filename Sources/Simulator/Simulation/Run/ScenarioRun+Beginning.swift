import Cluster
import Control
import Manager
import Timing

// MARK: The cluster at time zero

extension ScenarioRun {
  mutating func begin() {
    for rule in scenario.links { simulation.setUsual(rule) }
    if scenario.start == .settled { settle() }
    origin = simulation.now
    // The requests of the setup have been answered.
    simulation.harm.excuses = [:]
    simulation.lifecycle.begin()
    simulation.excused = ExcuseTally()
    simulation.harm.origin = origin
    lastStep = origin
    atOrigin = simulation.counters
    load.begin(at: origin)
    if isMeasured {
      simulation.availability = Availability()
      simulation.sampleAvailability()
    }
  }

  private mutating func settle() {
    let limit = Duration.seconds(60)
    // Nodes are registered only after the first raise of the feature level.
    simulation.run(within: limit) { simulation in
      simulation.leader != nil && simulation.newestState?.nodes.count == simulation.machines.count
    }
    let needsNetwork = simulation.hasRoutes || simulation.sharing.isActive || simulation.hasPurger
    if scenario.settings.contains(.network) || scenario.settings.contains(.latePorts) || needsNetwork {
      enableNetwork(within: limit)
    }
    if scenario.settings.contains(.rehearsal) { beginRehearsal(within: limit) }
    deploy(jobs: 0)
    deploySiteStacks(within: limit)
    deployBackground(within: limit)
    if scenario.settings.contains(.deployers) { deployTeams(within: limit) }
    let goals: [Scenario.Goal] = [.oneLeader, .onePrimary, .desiredIsActual]
    for _ in 0..<600 where simulation.isGoingOn {
      if simulation.newestState?.services.isEmpty == false, goals.allSatisfy({ simulation.meets($0) }) {
        if scenario.settings.contains(.ingress) { deployIngress(within: limit) }
        // Do not wait for the jobs: the faults are meant to hit them while they run.
        if simulation.jobs > 0 { deploy(jobs: simulation.jobs) }
        for case .certificate(let lifetime) in scenario.settings {
          var issuer = IssuerModel(lifetime: lifetime)
          // The first order fails, and the faults meet the arrival.
          issuer.domainsArriveAt = simulation.now + Duration.seconds(6)
          simulation.issuer = issuer
          simulation.submit(.deploy(ExampleStack.certificateStack), to: 0)
        }
        if let skips = simulation.cronSkipsRunning {
          load.note([simulation.submit(.deploy(ExampleStack.cronStack(skipsRunning: skips)), to: 0)])
        }
        return
      }
      repeatLostRequests()
      simulation.run(for: .milliseconds(100))
    }
    guard simulation.isGoingOn else { return }
    let missing = goals.filter { !simulation.meets($0) }.map { simulation.shortfall(of: $0) }
    fail(.convergence, "the cluster did not settle: \(missing.joined(separator: "; "))")
  }

  private mutating func awaitSetup(within limit: Duration, until condition: (ClusterSimulation) -> Bool)
    -> Bool
  {
    let end = simulation.now + limit
    while !simulation.run(within: .seconds(1), until: condition) {
      guard simulation.isGoingOn, simulation.now < end else { return false }
      repeatLostRequests()
    }
    return true
  }

  /// A request of the setup may meet a lossy link or a full backlog. The command would send it again.
  private mutating func repeatLostRequests() {
    for token in simulation.calls.keys.sorted()
    where [.noQuorum, .overloaded].contains(simulation.answer(to: token)) {
      if repeated.insert(token).inserted { simulation.submitAgain(token, to: 0) }
    }
  }

  private mutating func deploySiteStacks(within limit: Duration) {
    for further in scenario.stacks {
      let stack = further.stack(
        dataZones: simulation.dataZones, relaxAfter: scenario.relaxAfter,
        namesDatabase: simulation.hasActiveNetwork)
      simulation.submit(.deploy(stack), to: 0)
      if !awaitSetup(within: limit, until: { $0.newestDatabases?.has(stack.name) == true }),
        simulation.isGoingOn
      {
        fail(.convergence, "stack \(stack.name) was not deployed")
      }
    }
  }

  private mutating func deployBackground(within limit: Duration) {
    guard let stack = ExampleStack.backgroundStack(for: scenario.settings) else { return }
    simulation.submit(.deploy(stack), to: 0)
    let isDeployed = awaitSetup(within: limit) {
      $0.newestState?.services.keys.contains { $0.stack == stack.name } == true
    }
    if !isDeployed, simulation.isGoingOn { fail(.convergence, "stack \(stack.name) was not deployed") }
  }

  private mutating func deployTeams(within limit: Duration) {
    for team in Team.allCases {
      simulation.submit(.access(.grant(operator: team.deployer, team.grant, key: nil)), to: 0)
      simulation.submit(.deploy(team.firstStack), to: 0)
      let isDeployed = awaitSetup(within: limit) { simulation in
        guard let state = simulation.newestState else { return false }
        return state.services.has(team.service) && state.access.operators.has(team.deployer)
      }
      if !isDeployed, simulation.isGoingOn { fail(.convergence, "stack \(team.rawValue) was not deployed") }
    }
  }

  private mutating func beginRehearsal(within limit: Duration) {
    simulation.submit(.settings(.recovery(.rehearsal)), to: 0)
    simulation.desk.isRehearsing = true
    _ = awaitSetup(within: limit) { $0.newestState?.isRehearsal == true }
  }

  private mutating func enableNetwork(within limit: Duration) {
    load.note(simulation.operate(.network(.enable), via: nil))
    if !awaitSetup(within: limit, until: \.hasActiveNetwork), simulation.isGoingOn {
      fail(.convergence, "the cluster network did not become active")
    }
  }

  private mutating func deployIngress(within limit: Duration) {
    for case .addressInUse(let duration) in scenario.settings {
      simulation.ingress.inUseUntil = simulation.now + duration
    }
    simulation.ingress.hasMortalGuards = scenario.settings.contains(.mortalGuards)
    simulation.beginIngress()
    if simulation.hasProxy {
      load.note([simulation.submit(.deploy(simulation.proxyStack), to: 0)])
    } else {
      deploy(jobs: 0)
    }
    guard !simulation.desk.isRehearsing else { return }
    if !awaitSetup(within: limit, until: \.ingress.wasHeld), simulation.isGoingOn {
      fail(.convergence, "no machine took the ingress")
    }
  }

  private mutating func deploy(jobs: Int) {
    var stack = ExampleStack.stack(
      replicas: scenario.replicas, zones: simulation.dataZones, relaxAfter: scenario.relaxAfter,
      hasAgents: simulation.hasAgents, agentsAreCaches: simulation.agentsAreCaches, jobs: jobs,
      hasStore: simulation.hasStore, namesDatabase: simulation.hasActiveNetwork)
    if scenario.settings.contains(.sharing(.fromStart)) {
      stack.shareStore(secret: "first")
      simulation.desk.files[stack.name] = stack
    }
    load.note([simulation.submit(.deploy(simulation.addingExtras(to: stack)), to: 0)])
  }
}
