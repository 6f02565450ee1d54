import Timing

/// Everything that the log needs to know about one intent.
struct IntentRule {
  /// The part of the cluster that it changes, which decides who may submit it: see `Policy`.
  enum Scope {
    case stack(String)
    case secret(SecretID)
    /// Reads one database of the cluster, and replaces another's data.
    case copy(of: String, into: String)
    case cluster
  }

  /// The history's text, without secrets. It is stored, so a release's log replays to that release's snapshot
  /// only while the wording stays.
  let summary: () -> String
  let scope: Scope
  let apply: (inout State, Proposal) -> Outcome

  fileprivate init(
    _ summary: @escaping @autoclosure () -> String, in scope: Scope = .cluster,
    apply: @escaping (inout State, Proposal) -> Outcome
  ) {
    self.summary = summary
    self.scope = scope
    self.apply = apply
  }
}

extension Intent {
  /// The switch has no `default`, so that a new intent does not compile without a rule.
  var rule: IntentRule {
    switch self {
    // MARK: Stacks and services
    case .deploy(let stack):
      IntentRule("deploy \(stack.summary)", in: .stack(stack.name)) {
        let outcome = $0.deployWithHandovers(stack, time: $1.wallClockMilliseconds)
        if !outcome.isRefused { $0.recordDeploy(of: stack.name, since: $0.appliedIndex) }
        return outcome
      }
    case .remove(let stack):
      IntentRule("remove \(stack)", in: .stack(stack)) { state, _ in state.remove(stack: stack)
      }
    case .scale(let service, let replicas):
      IntentRule("scale \(service) to \(replicas)", in: .stack(service.stack)) { state, _ in
        state.workloads.scale(service, to: replicas)
      }
    case .rollBack(let service):
      IntentRule("roll back \(service)", in: .stack(service.stack)) { state, _ in
        state.rollBack(service)
      }
    case .rollBackStack(let stack):
      IntentRule("roll back stack \(stack)", in: .stack(stack)) { state, _ in
        state.rollBack(stack: stack)
      }
    case .restart(let service):
      IntentRule("restart \(service)", in: .stack(service.stack)) { state, _ in
        state.workloads.restart(service)
      }
    case .handOver(let service, let routes):
      IntentRule(
        "\(service) \(routes.allSatisfy(\.isDraining) ? "has handed" : "hands") over its former routes"
      ) { state, _ in state.handOver(routes, of: service) }
    case .endDeployment(let deployment, let stack):
      IntentRule("all services of \(stack) have arrived", in: .stack(stack)) {
        state, _ in
        state.workloads.end(deployment: deployment, of: stack, records: state.objectRecords)
      }
    case .release(let service, let node):
      IntentRule("release \(service) from its data on \(node)") { state, _ in
        state.release(service, from: node)
      }
    case .volume(let change):
      IntentRule(change.summary, in: change.scope) { $0.change(change, $1) }
    case .adoption(let change):
      IntentRule(change.summary) {
        $0.change(change, time: $1.wallClockMilliseconds)
      }
    case .oneOff(let change):
      IntentRule(change.summary) { state, _ in state.change(change) }
    case .edit(let edit):
      IntentRule(edit.summary) {
        $0.perform(edit: edit, time: $1.wallClockMilliseconds)
      }
    case .assign(let remove, let add):
      IntentRule(Self.summary(removing: remove, adding: add)) { state, _ in
        state.assign(remove: remove, add: add)
      }
    case .done(let tasks):
      IntentRule("done: " + tasks.list(\.description)) { state, _ in
        state.workloads.finish(tasks, hasFailed: false)
      }
    case .failed(let tasks):
      IntentRule("failed for good: " + tasks.list(\.description)) { state, _ in
        state.workloads.finish(tasks, hasFailed: true)
      }
    case .slotData(let task, let formerNode):
      IntentRule("task \(task) has its slot's anonymous volumes") { state, _ in
        state.workloads.recordSlotData(of: task, formerNode: formerNode)
      }
    case .rollout(let service, let revision, let event):
      IntentRule(
        "rollout of \(service) to \(revision): \(event.summary)"
      ) { state, _ in
        state.advance(service, revision: revision, event)
      }
    case .completeRollouts(let revisions):
      IntentRule("rollouts completed: " + revisions.list { "\($0.service) to \($0.number)" }) { state, _ in
        state.completeRollouts(to: revisions)
      }
    case .advanceJobs(let names, let time):
      IntentRule("jobs \(names.list(\.description)): \(JobChange.advance(to: time).summary)") {
        $0.advance(jobs: names, to: time, proposedAt: $1.wallClockMilliseconds)
      }
    case .job(let name, let change):
      IntentRule(
        "job \(name): \(change.summary)", in: change.isRequest ? .stack(name.stack) : .cluster
      ) { $0.change(job: name, change, proposedAt: $1.wallClockMilliseconds) }
    case .secret(let change):
      IntentRule(change.summary, in: change.scope) {
        $0.change(change, time: $1.wallClockMilliseconds)
      }
    case .certificate(let name, let change):
      IntentRule(
        "certificate \(name): \(change.summary)",
        in: change == .renew ? .stack(String(name.prefix { $0 != "/" })) : .cluster
      ) { $0.tls.change(certificate: name, change, time: $1.wallClockMilliseconds) }
    case .prepareCertificates(let keys):
      IntentRule("create the accounts and self-signed certificates of \(keys.count) hosts") {
        $0.tls.prepare(keys, time: $1.wallClockMilliseconds)
      }
    case .ingress(let stack, let change):
      IntentRule(
        "ingress \(stack): \(change.summary)", in: change.isRequest ? .stack(stack) : .cluster
      ) { $0.change(ingress: stack, change, proposedAt: $1.wallClockMilliseconds) }

    // MARK: Databases and caches
    case .promote(let database):
      IntentRule("promote database \(database)") { state, _ in
        state.databases.promote(database, at: state.featureLevel)
      }
    case .takeOver(let database, let node):
      IntentRule("database \(database): \(node) takes over with what it holds") {
        state, _ in state.databases.takeOver(database, on: node, among: state.nodes, at: state.featureLevel)
      }
    case .database(let step):
      IntentRule("database \(step.database): \(step.mode.summary)") { state, _ in
        state.databases.take(step, at: state.featureLevel)
      }
    case .databaseChange(let database, let change):
      IntentRule("database \(database): \(change.summary)") { state, proposal in
        let outcome = state.change(database: database, change)
        if case .maintenance(.rolledBack) = change, outcome == .accepted {
          state.dropNewerContent(of: database, time: proposal.wallClockMilliseconds)
        }
        return outcome
      }
    case .backup(let database, let change):
      IntentRule(
        "database \(database): \(change.summary)", in: change.scope(for: database)
      ) {
        $0.change(backupsOf: database, change, $1)
      }
    case .purge(let purges):
      IntentRule("purge \(Self.summary(of: purges))") {
        $0.purge(purges, of: $1)
      }
    case .cachePositions(let positions):
      IntentRule("caches: " + positions.list { "\($0.cache) at \($0.position)" }) { state, _ in
        state.acknowledge(positions)
      }
    case .flushCache(let name):
      IntentRule("flush cache \(name) after an update") {
        $0.beginAwaitedFlush(of: name, proposedAt: $1.wallClockMilliseconds)
      }

    // MARK: Nodes and the cluster
    case .register(let node):
      IntentRule(
        "register node \(node.name) in zone \(node.zone)"
      ) { state, _ in
        state.register(node)
      }
    case .health(let node, let health):
      IntentRule("node \(node) is \(health == .ready ? "back" : "lost")") { state, _ in
        state.nodes.setHealth(node, health)
      }
    case .shutdown(let node, let isShuttingDown):
      IntentRule(
        "node \(node) \(isShuttingDown ? "is shutting down" : "has started again")"
      ) { state, _ in state.nodes.setShutdown(node, isShuttingDown) }
    case .drain(let node, allowsDowntime: true):
      IntentRule("drain \(node), accepting downtime") { state, _ in
        state.nodes.drainAcceptingDowntime(node)
      }
    case .drain(let node, allowsDowntime: false):
      IntentRule("drain \(node)") { state, _ in state.nodes.setAvailability(node, .drained) }
    case .activate(let node):
      IntentRule("activate \(node)") { $0.activate(node, time: $1.wallClockMilliseconds) }
    case .forget(let node):
      IntentRule("forget node \(node)") { state, _ in state.forget(node: node) }
    case .label(let change):
      IntentRule(change.summary) { state, _ in state.nodes.change(change) }
    case .managers(let change):
      IntentRule(change.summary) { state, _ in
        state.managers.begin(change, beside: state.access, in: state.log)
      }
    case .managerStep(let step):
      IntentRule(step.summary) { state, _ in state.take(step) }
    case .recovery(let recovery):
      IntentRule(recovery.summary) { state, _ in state.recover(recovery) }
    case .network(let change):
      IntentRule(change.summary) { state, _ in state.change(change) }
    case .access(let change):
      IntentRule(change.summary) {
        $0.change(change, time: $1.wallClockMilliseconds)
      }
    case .settings(let change):
      IntentRule(change.summary) {
        $0.change(change, time: $1.wallClockMilliseconds)
      }
    case .clusterBackup(let change):
      IntentRule(change.summary) { state, proposal in
        let context = ClusterBackup.Context(state, time: proposal.wallClockMilliseconds)
        return state.clusterBackup.apply(change, context)
      }
    case .elapsed(let key, let time):
      IntentRule("\(key) has taken \(time.milliseconds / 1_000) s") { state, _ in
        state.record(elapsed: time, of: key)
      }
    case .raise(let level):
      IntentRule("all managers understand feature level \(level.rawValue)") { state, _ in
        state.raise(to: level)
      }
    }
  }
}

extension SecretChange {
  fileprivate var scope: IntentRule.Scope {
    switch self {
    case .stage(let secret), .withdraw(let secret): .secret(secret.id)
    case .create, .remove, .withhold: .cluster
    }
  }
}

extension BackupChange {
  /// Another cluster's repository is a path of the host or any server, so only an admin names one.
  fileprivate func scope(for database: String) -> IntentRule.Scope {
    guard case .begin(let request) = self, let source = request.source, source.repository == nil,
      request.node == nil
    else { return .cluster }
    return .copy(of: source.database, into: database)
  }
}
