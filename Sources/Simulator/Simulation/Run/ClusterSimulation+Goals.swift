import Cluster
import Manager
import Raft

// MARK: Goals

extension ClusterSimulation {
  /// Whether a goal is met now. `ScenarioRun` checks the goals that need a fresh request.
  func meets(_ goal: Scenario.Goal) -> Bool {
    switch goal {
    case .allApplied: hasAllApplied
    case .oneLeader: hasOneLeader
    case .onePrimary: hasOnePrimary
    case .primaryReachable: hasReachablePrimary
    case .desiredIsActual: operationShortfall == nil && runsDesiredState
    case .allPurged: cacheShortfall == nil
    case .levelRaised: newestState?.featureLevel == understoodByAll
    case .networkReady: networkShortfall == nil
    case .freshIntent, .freshRow: true
    }
  }

  /// For how long a node is avoided after it could not start a task, according to `services.md`.
  private static let nodeAvoidedFor = Duration.seconds(120)

  /// The longest pause between two replacements of a cache's task, according to `purging.md`.
  private static let longestReplacementPause = Duration.seconds(160)

  /// Whether an intended wait holds the cluster up, and has not exceeded its length: a provider's rate limit, the
  /// retention of an orphan, the avoidance of a node, the delay after a failed fill, backup or order, the pause
  /// between replacements of a cache, or a new version's wait for a port that it has given up.
  ///
  /// - Parameter lastEntry: the end of the log when the faults and the operator's requests had ended.
  mutating func waitsByDesign(for goals: [Scenario.Goal], since start: Instant, lastEntry: Index) -> Bool {
    let isRetained =
      now - start < .seconds(300) && hasActiveNetwork && hasIrreplaceableOrphan
      && goals.allSatisfy { $0 == .networkReady || meets($0) }
    let isAvoided =
      now - start < Self.nodeAvoidedFor
      && ["docker full", "mount missing", "mount failing"].contains { faults[$0] != nil }
      && reportedProblems.contains { $0.code == .nodeFailing }
    let isPaced =
      now - start < Self.longestReplacementPause && hasPurger
      && goals.allSatisfy { $0 == .allPurged || meets($0) }
      && reportedProblems.contains { $0.code == .cacheBehind }
    let lacksBackup =
      fillAwaitsRetry(ofBackupBegunBy: lastEntry) && goals.allSatisfy { $0 == .desiredIsActual || meets($0) }
    let lacksCertificate =
      hostAwaitsRetry(ofOrderEndedBy: lastEntry) && goals.allSatisfy { $0 == .desiredIsActual || meets($0) }
    return isExcused(
      .convergence,
      by: [
        .rateLimit: now - start < rateLimitWait && isRateLimited, .retainedOrphan: isRetained,
        .avoidedNode: isAvoided, .fillRetry: now - start < .seconds(300) && awaitsFillRetry,
        .replacementPause: isPaced, .portWait: now - start < .seconds(300) && awaitsAbandonedPort,
        .backupRetry: lacksBackup, .orderRetry: now - start < .seconds(300) && lacksCertificate,
      ])
  }

  private var hasAllApplied: Bool {
    let applied = taken.map { machines[$0].process?.read { $0.state.appliedIndex } }
    return applied.allSatisfy { $0 != nil && $0 == applied[0] }
  }

  private var hasOneLeader: Bool {
    guard let leader else { return false }
    let id = machines[leader].id
    return taken.allSatisfy { machines[$0].process?.read { $0.raft.leader == id } == true }
      && hasRightVoters(leader)
  }

  /// Three or more managers all vote. Of two only one does, and that has the most primaries unless a node is drained.
  private func hasRightVoters(_ leader: Int) -> Bool {
    guard let state = newestState,
      let membership = machines[leader].process?.read({ $0.raft.membership })
    else { return true }
    let members = taken.filter { membership.isMember(machines[$0].id) }
    guard members.count == membership.members.count else { return true }
    guard members.count == 2 else { return membership.learners.isEmpty }
    func primaries(_ index: Int) -> Int {
      state.databases.values.count { $0.primary == machines[index].name }
    }
    return membership.voters.count == 1
      && (hasDrained || members.allSatisfy { primaries($0) <= primaries(leader) })
  }

  /// All machines but those whose disk was lost, which wait for an operator to set up a new manager, and those whose
  /// managers were removed.
  var taken: [Int] {
    let removed = removedManagers
    return machines.indices.filter { isTaken($0, despite: removed) }
  }

  var removedManagers: [NodeID] { newest { $0.state.managers.removed } ?? [] }

  func isTaken(_ index: Int, despite removed: [NodeID]) -> Bool {
    !machines[index].disk.isLost && !removed.contains(machines[index].id)
  }

  private var hasOnePrimary: Bool {
    guard let databases = newestDatabases?.values else { return false }
    return databases.allSatisfy { database in
      let name = database.specification.name
      // It must be the primary that the log names: nothing would supervise another one.
      return isReplicated(database) && database.primary != nil
        && machines.indices.allSatisfy {
          (machines[$0].databases[name]?.server == .primary) == (machines[$0].name == database.primary)
        }
    }
  }

  /// Whether the database is replicated both in the log and in fact: the leader takes a while to drop a
  /// secondary that cannot follow.
  private func isReplicated(_ database: Database) -> Bool {
    let removed = removedManagers
    let zones = database.specification.zones.count { zone in
      machines.contains { $0.zone == zone && !removed.contains($0.id) }
    }
    guard zones > 1 else { return isOnlyInItsZone(database) }
    // A damaged primary is about to be replaced.
    guard case .sync(let primary, let secondary) = database.mode,
      machine(named: primary).flatMap({ machines[$0].databases[database.specification.name] })?.isDamaged
        != true
    else { return false }
    return machines.indices.contains {
      let model = machines[$0].databases[database.specification.name]
      return machines[$0].name == secondary && source(of: database.specification.name, standby: $0) != nil
        && model?.isReplayPaused == false && model?.isDamaged == false
    }
  }

  /// No other server runs under a manager, and no WAL is kept for one.
  private func isOnlyInItsZone(_ database: Database) -> Bool {
    database.members.count == 1
      && taken.allSatisfy { index in
        guard let model = machines[index].databases[database.specification.name] else { return true }
        let isInZone = database.specification.zones.contains(machines[index].zone)
        return model.server == .primary ? isInZone && !model.hasSlot : isInZone || model.server == .stopped
      }
  }

  private var runsDesiredState: Bool {
    guard let state = newestState, eventShortfall == nil, updateCommandShortfall == nil else { return false }
    guard hostShortfall == nil, exportShortfall == nil, nodesHoldImages(state) else { return false }
    guard keepsFewAnonymousVolumes(state) else { return false }
    // `volumeShortfall` judges the services that may have to wait for an operator.
    let skipsStore = isStoreRefused(in: state)
    let servers = state.services.filter { name, _ in
      name != ExampleStack.work && !name.isOfLayout
        && !(skipsStore && name == ExampleStack.store)
    }
    let desired = servers.reduce(0) { $0 + state.desiredTasks(of: $1.1) }
    // Ignore job containers that the state still has, finished or not.
    let containers = machines.indices.map { index in
      machines[index].containers.running.filter { !$0.isOfLayout && !(skipsStore && $0.isOfStore) }.filter {
        !$0.isOfWork && !$0.isOfCron && !$0.isOfRepair && !$0.isOfRoute && !$0.isOfUpdateCommand
          && !$0.isOf(ExampleStack.awaitedJob)
          || !state.tasks.has($0.task)
      }
    }
    let running = containers.reduce(0) { $0 + $1.count { $0.isHealthy } }
    let present = containers.reduce(0) { $0 + $1.count }
    let isServing = machines.indices.allSatisfy { index in
      let own = containers[index].count {
        $0.isHealthy && !$0.isOfHandover && !$0.isOfBackground && !$0.isOfTeam
      }
      return own == 0 || serving(at: index).count >= own
    }
    return running == desired && present == desired && isServing && misconfigured == nil && hasDoneWork(state)
      && followsSchedule(state) && ingressShortfall(state) == nil
      && servers.allSatisfy { $0.1.rollout?.isMoving != true }
      && isSpread(
        containers.map {
          $0.count {
            !$0.isOfStore && !$0.isOfSiteStack && !$0.isOfHandover && !$0.isOfBackground && !$0.isOfTeam
          }
        })
      && volumeShortfall(state) == nil
  }

  /// A machine whose server is configured differently from its database's specification; nil if there is
  /// none.
  private var misconfigured: String? {
    for (name, database) in newestState?.databases ?? SortedMap() {
      let machine = machines.first { machine in
        machine.name == database.primary
          && machine.databases[name]?.configuration != database.effectiveSpecification
          || database.members.contains(machine.name) && machine.databases[name]?.hasOverride == true
      }
      if let machine { return machine.name }
    }
    return nil
  }

  /// No zone has two tasks more than another, unless a node of it is drained.
  private func isSpread(_ counts: [Int]) -> Bool {
    let isDrained = newestState?.nodes.values.contains { $0.availability == .drained } ?? false
    guard !isDrained else { return true }
    let zones = dataZones.map { zone in
      machines.indices.filter { machines[$0].zone == zone }.reduce(0) { $0 + counts[$1] }
    }
    return (zones.max() ?? 0) - (zones.min() ?? 0) <= 1
  }

  private var understoodByAll: FeatureLevel? { taken.map { machines[$0].configuration.featureLevel }.min() }

  /// A page that some cache still holds though its purge was acknowledged; nil if there is none.
  var stalePage: (path: String, machine: String)? {
    for edit in edits where isAccepted(edit) {
      for machine in machines where machine.node.cache != nil {
        let own = edit.way == .stackHeader ? [] : [machine.cache]
        let contained =
          edit.way == .header
          ? [] : machine.contained.keys.filter { !mayStayStale($0) }.compactMap(machine.cache(named:))
        let versions = (own + contained).compactMap { $0.version(of: edit.path) }
        if versions.contains(where: { $0 < edit.edition }) { return (edit.path, machine.name) }
      }
    }
    return nil
  }

  private func isAccepted(_ edit: Edit) -> Bool {
    if edit.way == .flush, case .applied(let applied) = answer(to: edit.token) {
      return applied.outcome == .accepted
    }
    return answer(to: edit.token) == .purged
  }

  /// The problems that the leader reports.
  var problems: [String] { reportedProblems.map(\.message.encoded) }

  var reportedProblems: [Problem] {
    guard let leader, let manager = machines[leader].manager else { return [] }
    return manager.view(at: machines[leader].clock.local(at: now)).reports.flatMap(\.report.problems)
  }

  private func describe(_ database: Database) -> String {
    let name = database.specification.name
    let servers = machines.map { "\($0.name) \($0.databases[name]?.server ?? .stopped)" }.joined(
      separator: ", ")
    return
      "database \(name) \(database.mode.summary), servers \(servers), replicated in fact: \(isReplicated(database))"
  }

  /// Describes why a goal is not met.
  func shortfall(of goal: Scenario.Goal) -> String {
    switch goal {
    case .allApplied:
      "applied: "
        + machines.map { "\($0.name) \($0.manager.map { "\($0.state.appliedIndex)" } ?? "down")" }
        .joined(separator: ", ")
    case .oneLeader:
      "leaders: "
        + machines.map { machine in
          let leader = machine.process?.manager.raft.leader.map { "\($0)" } ?? "none"
          return "\(machine.name) follows \(leader)"
        }.joined(separator: ", ")
        + "; voters: \(leader.flatMap { machines[$0].manager?.raft.membership.voters } ?? [])"
    case .onePrimary:
      (newestDatabases?.values ?? []).map(describe).joined(separator: "; ") + ", problems \(problems)"
    case .desiredIsActual where operationShortfall != nil: "\(operationShortfall ?? ""), problems \(problems)"
    case .desiredIsActual where hostShortfall != nil: "\(hostShortfall ?? ""), problems \(problems)"
    case .desiredIsActual where exportShortfall != nil: "\(exportShortfall ?? ""), problems \(problems)"
    case .desiredIsActual where eventShortfall != nil: eventShortfall ?? ""
    case .desiredIsActual where updateCommandShortfall != nil: updateCommandShortfall ?? ""
    case .desiredIsActual where newestState.flatMap(ingressShortfall) != nil:
      newestState.flatMap(ingressShortfall) ?? ""
    case .desiredIsActual where newestState.flatMap(volumeShortfall) != nil:
      "\(newestState.flatMap(volumeShortfall) ?? ""), problems \(problems)"
    case .desiredIsActual:
      "containers "
        + machines.indices.map { index in
          let running = machines[index].containers.running
          return
            "\(machines[index].name) \(running.count { $0.isHealthy })/\(running.count) serving \(serving(at: index).count)"
        }.joined(separator: ", ")
        + ", desired \(newestState.map { state in state.services.values.map { state.desiredTasks(of: $0) } } ?? [])"
        + ", rollouts \(newestState?.services.values.compactMap(\.rollout?.phase) ?? []), server not as deployed: \(misconfigured ?? "none"), "
        + (newestState.map(followsSchedule) == false ? "the cron job is behind, " : "")
        + "work \(newestState.map(hasDoneWork) == false ? "not done" : "done"), problems \(problems)"
    case .allPurged: "\(cacheShortfall ?? ""), problems \(problems)"
    case .levelRaised:
      "feature level \(newestState?.featureLevel.rawValue ?? 0), understood by all \(understoodByAll?.rawValue ?? 0)"
    case .primaryReachable: "no primary takes writes in a zone that visitors can reach"
    case .networkReady: networkShortfall ?? ""
    case .freshIntent, .freshRow: "\(goal.rawValue)"
    }
  }
}
