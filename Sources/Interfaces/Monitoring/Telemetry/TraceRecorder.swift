import APIDocuments
import Cluster
import DequeModule
package import ServerSupport

/// A span with its children. Times are milliseconds since 1970.
package struct Step: Hashable, Sendable {
  package var name: String
  package var start: Int64
  package var end: Int64?
  package var attributes: [String: String] = [:]
  package var error: String?
  package var steps: [Step] = []

  /// Ends it and its open children.
  mutating func finish(at time: Int64) {
    end = end ?? time
    for index in steps.indices { steps[index].finish(at: end ?? time) }
  }

  /// Ends the last child and begins the next.
  mutating func begin(_ name: String, at time: Int64, attributes: [String: String] = [:]) {
    if !steps.isEmpty { steps[steps.count - 1].finish(at: time) }
    steps.append(Step(name: name, start: time, attributes: attributes))
  }
}

/// Turns deploys, failovers and backups into traces. Every manager records them, so one survives a change of leader.
package struct TraceRecorder {
  private struct Deploy {
    var index: UInt64
    var root: Step
    /// By service and task.
    var tasks: [String: [String: Step]] = [:]
  }

  /// A failover's trace does not wait longer for the old primary's return, nor a deploy's for its services.
  private static let failoverLimit: Int64 = 30_000
  private static let deployLimit: Int64 = 3_600_000
  private static let maximumTaskSpans = 200

  /// Entries up to here are recorded; nil before the first view.
  private var appliedIndex: UInt64?
  /// By stack, and by database.
  private var deploys: [String: Deploy] = [:]
  private var failovers: [String: Step] = [:]
  private var backups: [String: (run: UInt64, root: Step)] = [:]

  package init() {}

  /// Takes the next current view, and returns the traces that have ended.
  package mutating func observe(_ reader: ViewReader, at now: Int64) -> [Step] {
    defer { appliedIndex = reader.state.appliedIndex }
    guard let after = appliedIndex else { return [] }
    return followDeploys(reader, after: after, at: now) + followFailovers(reader.state, after: after, at: now)
      + followBackups(reader, at: now)
  }

  private mutating func followDeploys(_ reader: ViewReader, after: UInt64, at now: Int64) -> [Step] {
    var ended: [Step] = []
    for record in reader.state.history.intents.reversed().prefix(while: { $0.index > after }).reversed() {
      guard record.outcome == .accepted, let stack = record.deployedStack else { continue }
      if let earlier = deploys[stack] {
        ended.append(trace(of: earlier, error: "a later deploy replaced it", at: now))
      }
      deploys[stack] = Deploy(
        index: record.index,
        root: Step(
          name: "deploy \(stack)", start: record.wallClockMilliseconds,
          attributes: [
            "tercet.stack": stack, "tercet.origin": record.origin, "tercet.index": String(record.index),
          ]))
    }
    for (stack, var deploy) in deploys {
      let services = reader.services(ofStack: stack)
      for service in services { follow(service, in: &deploy, reader.state, at: now) }
      let failed = services.first {
        [.paused, .rolledBack].contains($0.rollout?.phase)
          && max($0.rollout?.from ?? 0, $0.rollout?.to ?? 0) >= deploy.index
      }
      let isLate = now - deploy.root.start > Self.deployLimit
      guard isLate || services.allSatisfy({ $0.converged || $0.rollout?.phase == .paused }) else {
        deploys[stack] = deploy
        continue
      }
      deploys[stack] = nil
      let error =
        failed.map { "\($0.name): \($0.rollout?.reason ?? "")" } ?? (isLate ? "not done in an hour" : nil)
      ended.append(trace(of: deploy, error: error, at: now))
    }
    return ended
  }

  private func follow(_ service: ServiceStatus, in deploy: inout Deploy, _ state: State, at now: Int64) {
    guard let name = ServiceName(service.name), !state.isJob(name) else { return }
    let new = Set(state.tasks(of: name).filter { $0.id.placedAt > deploy.index }.map(\.id.description))
    var steps = deploy.tasks[service.name] ?? [:]
    for task in service.tasks where new.contains(task.id) {
      guard steps[task.id] != nil || steps.count < Self.maximumTaskSpans else { continue }
      var step =
        steps[task.id]
        ?? Step(
          name: "start \(service.name).\(task.slot)", start: task.placedMilliseconds ?? now,
          attributes: ["tercet.task": task.id, "tercet.node": task.node, "tercet.image": task.image])
      if step.end == nil, [.failed, .unhealthy].contains(task.phase) {
        step.error = task.message ?? "it is unhealthy"
      }
      if [.serving, .completed, .failed, .unhealthy].contains(task.phase) { step.finish(at: now) }
      steps[task.id] = step
    }
    for id in steps.keys where !new.contains(id) && steps[id]?.end == nil {
      steps[id]?.error = "it was replaced before it served"
      steps[id]?.finish(at: now)
    }
    if !steps.isEmpty { deploy.tasks[service.name] = steps }
  }

  private func trace(of deploy: Deploy, error: String?, at now: Int64) -> Step {
    var root = deploy.root
    root.error = error
    root.steps = deploy.tasks.sorted { $0.key < $1.key }.map { service, tasks in
      let steps = tasks.values.sorted { ($0.start, $0.name) < ($1.start, $1.name) }
      return Step(
        name: "roll out \(service)", start: steps.first?.start ?? root.start,
        end: steps.map { $0.end ?? now }.max(), steps: steps)
    }
    root.finish(at: now)
    return root
  }

  private mutating func followFailovers(_ state: State, after: UInt64, at now: Int64) -> [Step] {
    var ended: [Step] = []
    failovers = failovers.filter { state.databases.has($0.key) }
    for (name, database) in state.databases {
      for transition in database.transitions where transition.index > after {
        let time = transition.wallClockMilliseconds
        if failovers[name] == nil, let kind = transition.mode.changeOfPrimary {
          failovers[name] = Step(
            name: "\(kind) \(name)", start: time,
            attributes: ["tercet.database": name, "tercet.reason": transition.reason?.description ?? ""])
        }
        if case .sync = transition.mode, var root = failovers.removeValue(forKey: name) {
          root.finish(at: time)
          ended.append(root)
        }
        failovers[name]?.begin(
          transition.mode.stepName, at: time, attributes: ["tercet.mode": transition.mode.summary])
      }
      guard var root = failovers[name], database.primary != nil, now - root.start > Self.failoverLimit else {
        continue
      }
      failovers[name] = nil
      root.finish(at: now)
      ended.append(root)
    }
    return ended
  }

  private mutating func followBackups(_ reader: ViewReader, at now: Int64) -> [Step] {
    guard !backups.isEmpty || reader.state.databases.values.contains(where: { $0.backups.run != nil }) else {
      return []
    }
    var ended: [Step] = []
    backups = backups.filter { reader.state.databases.has($0.key) }
    for database in reader.status.databases {
      let name = database.name
      let status = database.backup
      if var open = backups[name], open.run != status?.running?.id {
        let results: [BackupStatus.Result?] = [status?.lastBackup, status?.lastDrill, status?.lastRestore]
        let result = results.compactMap(\.self).first { $0.id == open.run }
        open.root.error = result?.hasSucceeded == true ? nil : result?.message ?? "it ended without a result"
        open.root.finish(at: result?.endedMilliseconds ?? now)
        ended.append(open.root)
        backups[name] = nil
      }
      guard let run = status?.running else { continue }
      var root =
        backups[name]?.root
        ?? Step(
          name: "\(run.kind) \(name)", start: run.startedMilliseconds,
          attributes: ["tercet.database": name, "tercet.node": run.node])
      // Without details such as a percentage.
      let step = String(run.progress.prefix { $0 != ":" })
      if root.steps.last?.name != step, root.steps.count < 50 {
        root.begin(step, at: root.steps.isEmpty ? root.start : now)
      }
      backups[name] = (run.id, root)
    }
    return ended
  }
}

extension Database.Mode {
  fileprivate var changeOfPrimary: String? {
    switch self {
    case .promoting, .abandoning: "failover"
    case .switching: "switchover"
    default: nil
    }
  }

  fileprivate var stepName: String {
    switch self {
    case .switching, .stopped: "stop the old primary"
    case .promoting, .abandoning: "promote"
    case .solo: "serve without a secondary"
    case .syncing, .sync: "catch up the secondary"
    case .waiting, .initializing: "initialize"
    }
  }
}
