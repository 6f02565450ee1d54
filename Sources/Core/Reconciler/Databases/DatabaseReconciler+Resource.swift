import Cluster
import Timing

extension DatabaseReconciler: ResourceReconciler {
  var problems: [Problem] {
    databaseMemories.compactMap { name, memory in
      if let primary = memory.joining.unheardSource {
        return Problem(
          .databaseReplicationStalled,
          "database \(name): the data on \(node) is not rewound or copied while its manager does not hear \(primary); "
            + "check the link between the two", subject: name)
      }
      return memory.joining.failedCopies.map {
        Problem(
          .databaseCopyFailed,
          "database \(name): the copy from the primary has failed \($0.count == 1 ? "once" : "\($0.count) times") "
            + "and is retried after \(DurationText($0.delay)): \($0.reason)"
            + ($0.isRequested ? ". To keep the old data: `tercet db reinit \(name) \(node) --cancel`" : ""),
          subject: name)
      }
    }
  }

  func share(_ facts: inout LocalFacts) { facts.databases = databases.values }

  func configure(_ settings: inout DriverSettings, _ state: State) {
    settings.databases = state.databases.keys
    settings.movingDatabases = state.databases.compactMap { name, database in
      // A switchover may wait seconds for requests. The driver polls fast by itself once it stops the server.
      database.isMoving && !(database.isSwitching && state.hasActiveNetwork) ? name : nil
    }
  }

  mutating func take(_ observation: Observation, at now: Instant) -> Bool {
    switch observation {
    case .database(let seen):
      let isChange = observe(seen)
      return outages.sees("databases") || isChange
    case .unavailable(.databases, let reason):
      databases = SortedMap()
      outages.begin(.databases, reason: reason)
      return true
    default:
      return false
    }
  }

  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    planReplay(pass, state, &desired)
    planStops(pass, state, &desired)
    reconcileDatabases(state, excerpt: pass.excerpt, others: pass.others, at: pass.now, &desired)
    planBackups(pass, in: state, into: &desired)
  }

  /// A database's step of a later epoch ends an earlier one.
  static func supersedes(_ action: Action, _ underWay: Action) -> Bool {
    guard case .database(let new) = action, case .database(let old) = underWay else { return false }
    return new.epoch > old.epoch && new.step.background == nil
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {
    switch action {
    case .database(let action):
      if case .maintain(let step) = action.step { return didEnd(step, action, result, at: now) }
      didEnd(action, result, at: now)
    case .validateParameters(let specification, let change):
      if case .failed = result { return }
      var memory = databaseMemories[specification.name] ?? DatabaseMemory()
      memory.verdict = ParameterVerdict(change: change, rejection: result.failure)
      databaseMemories[specification.name] = memory
    case .backups(let plan):
      if result == .done { backupPlan = plan }
    default:
      preconditionFailure("the database reconciler started another resource's action")
    }
  }
}

extension Attempts {
  /// Whether a database's server is being stopped by a decision of an earlier epoch.
  func isStopping(_ database: String, before epoch: UInt64) -> Bool {
    guard case .database(let action)? = self.action(on: .database(database)) else { return false }
    return action.step == .stop && action.epoch < epoch
  }
}

extension Action {
  /// A former primary learns by a refusal that it needs a rewind. That is a failure only if it is repeated.
  var expectsRefusal: Bool {
    if case .database(let action) = self, case .follow = action.step { true } else { false }
  }
}

extension DatabaseAction {
  var retryKey: Action.RetryKey {
    let name = specification.name
    return Action.RetryKey(target: step.background?.target(of: name) ?? .database(name), word: step.word)
  }
}

extension DatabaseAction.Step {
  fileprivate var word: String {
    switch self {
    case .initialize: "initialize"
    case .startPrimary: "start"
    case .clone: "clone"
    case .follow: "follow"
    case .admit: "admit"
    case .synchronize: "synchronize"
    case .configure: "configure"
    case .stop: "stop"
    case .promote: "promote"
    case .maintain(let step): step.description
    case .retire: "retire"
    }
  }
}
