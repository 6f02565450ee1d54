import Cluster
import Manager
import Raft

// MARK: `Invariant.databaseHasWayOut`

/// Since when each database has taken no writes, under one leader that reaches an intact copy.
struct DatabaseOutage: Sendable {
  var nextCheck = Instant.origin
  var began = SmallMap<String, (at: Instant, term: Term)>()
}

extension ClusterSimulation {
  /// A promotion, its abandonment and the wait before a takeover is offered may take 30 s each.
  private static let wayOutWithin = Duration.seconds(100)

  mutating func checkWayOut() {
    outage.nextCheck = now + .seconds(1)
    for name in databaseNames { checkWayOut(of: name) }
  }

  private mutating func checkWayOut(of name: String) {
    guard !machines.indices.contains(where: { takesWrites(name, on: $0) }), let leader,
      let state = machines[leader].process?.manager.state, isInForce(.databaseHasWayOut),
      let database = state.databases[name], database.systemIdentifier != nil,
      !isExcused(.databaseHasWayOut, by: [.noCompleteZone: !reachesIntactCopy(of: database, from: leader)])
    else {
      outage.began[name] = nil
      return
    }
    let term = machines[leader].status.term
    guard let began = outage.began[name], !isExcused(.databaseHasWayOut, by: [.newLeader: began.term != term])
    else {
      outage.began[name] = (now, term)
      return
    }
    guard now - began.at > Self.wayOutWithin else { return }
    if remedies(for: database, in: state).contains(where: { isAccepted($0, by: state) }) { return }
    violate(
      .databaseHasWayOut,
      "\(name) is \(database.mode.summary) and takes no writes; no accepted command is among \(problems)")
  }

  func takesWrites(_ name: String, on index: Int) -> Bool {
    guard !machines[index].isFrozen, let model = machines[index].databases[name], model.takesClients else {
      return false
    }
    return model.synchronousStandby == nil
      || machines.indices.contains { source(of: name, standby: $0) == index }
  }

  private func reachesIntactCopy(of database: Database, from leader: Int) -> Bool {
    machines.indices.contains { hasIntactCopy(of: database, on: $0) && isReachable($0, from: leader) }
  }

  private func hasIntactCopy(of database: Database, on index: Int) -> Bool {
    guard let model = machines[index].databases[database.specification.name],
      let identifier = model.identifier
    else { return false }
    let faults = [
      model.isDamaged, model.isDiskFull, model.isFailing, model.isHalfDone, model.isUnpromotable,
      model.isOverloaded,
      model.unresponsiveSince != nil,
    ]
    return identifier == database.systemIdentifier && !faults.contains(true)
  }

  /// Whether a machine's manager runs, and is neither paused nor halted.
  func isAwake(_ index: Int) -> Bool {
    !machines[index].isPaused && machines[index].process?.read { $0.haltReason == nil } == true
  }

  private func isReachable(_ index: Int, from leader: Int) -> Bool {
    isAwake(index) && network.connects(index, leader)
  }

  func hasQuorum(_ leader: Int) -> Bool {
    let removed = removedManagers
    var members = 0
    var reached = 0
    for index in machines.indices where isTaken(index, despite: removed) {
      members += 1
      if isReachable(index, from: leader) { reached += 1 }
    }
    return (reached * 2 > members || votesAlone(leader)) && isReachable(leader, from: leader)
  }

  /// Acts as an operator after a loss of data, once all faults have ended: for each database that keeps waiting, runs
  /// one of the commands that the status names.
  mutating func followAdvice() {
    // The status offers a takeover only after 30 s, and one command may lead to the next.
    for _ in 0..<3 where losses.isActive && !run(within: .seconds(30), until: { $0.meets(.onePrimary) }) {
      runNamedCommands()
    }
  }

  private mutating func runNamedCommands() {
    guard let leader, let state = machines[leader].manager?.state else { return }
    for (name, database) in state.databases {
      var named = remedies(for: database, in: state)
      // The status adds this one to a secondary's finding.
      let damaged = machines.filter { $0.databases[name]?.isDamaged == true }.map(\.name)
      if let primary = database.primary, let secondary = database.members.dropFirst().first,
        damaged.contains(secondary), !damaged.contains(primary)
      {
        named.append(.databaseChange(name, .reinit(node: secondary)))
      }
      guard !named.isEmpty else { continue }
      let intent = named[Int(chance.below(UInt64(named.count), .setting, 1))]
      trace?.note(now, leader, .said("an operator follows the status: \(intent.summary)"))
      submit(intent, to: leader)
    }
  }

  /// The commands that `tercet status` names for the database.
  private func remedies(for database: Database, in state: State) -> [Intent] {
    let name = database.specification.name
    let problems = reportedProblems.filter { $0.subject ?? name == name }
    var intents = problems.flatMap(\.namedTakeovers).map { Intent.takeOver(database: name, on: $0) }
    // The status derives this one from the state, not from the leader's notes.
    if database.isPaused { intents.append(.databaseChange(name, .resume)) }
    if problems.contains(where: \.advisesRelaxing) {
      intents.append(
        state.deployment(ofStack: database.stack) {
          for place in $0.databases.indices { $0.databases[place].relaxAfter = .seconds(5) }
        })
    }
    return intents
  }

  private func isAccepted(_ intent: Intent, by state: State) -> Bool {
    var state = state
    let proposal = Proposal(request: nil, origin: "operator/check", wallClockMilliseconds: 0, intent: intent)
    return state.apply(proposal, at: state.appliedIndex + 1).outcome == .accepted
  }
}
