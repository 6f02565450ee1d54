import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Drain: ClusterCommand {
  /// The output with `--json`: the keys of other changes, and the verdict.
  private struct Report: Encodable {
    /// The log index; missing, like `outcome`, if the wait has ended while volumes were moving.
    var index: UInt64?
    var outcome: IntentReply.Outcome?
    var result = "done"
    var warnings: [String]?
    var mayReboot = false
  }

  static let configuration = CommandConfiguration(
    commandName: "drain",
    abstract: "Moves all work off a node, for a planned reboot.",
    discussion: """
      Tasks move start-first, databases switch over, and another manager becomes the leader. Waits until \
      that is done and running jobs have ended. A service that is pinned to the node stays, unless you add \
      --move-volumes. A task that must not run twice stops before its replacement starts; the command names these \
      tasks first.

      The exit code is 4 if some work cannot move, or after a timeout. The last line then says whether you may \
      reboot the node, and so does `mayReboot` in --json. The command also warns if the reboot would cost the quorum.

      Example:
        tercet node drain a && ssh a reboot
        tercet node activate a                 # when it is back
      """)

  @Argument(help: "The node's name.", completion: .names(.node))
  var node: String

  @Flag(help: "First move the node's pinned services with their data, as `tercet move` does.")
  var moveVolumes = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if moveVolumes, waiting.detach {
      throw ValidationError("--move-volumes cannot be combined with --detach")
    }
  }

  var submittedNames: [(kind: NameKind, name: String?)] { [(.node, node)] }

  func run(with client: OperatorClient) async throws {
    let tasks = await InterruptedTask.announce(on: node, client)
    var report = Report()
    let index: UInt64
    do {
      index = try await begin(client, &report)
    } catch let failure as CommandFailure {
      return try conclude(.unfinished(failure), report)
    }
    guard !waiting.detach else {
      report.result = "detached"
      return cluster.show(report, or: "accepted at index \(index); the cluster continues")
    }
    let goal = DrainGoal(index: index, node: node, managers: client.managers.map(\.name), interrupted: tasks)
    let verdict: DrainVerdict
    do {
      let wait = Waiting(client: client, options: waiting, isSilent: cluster.json)
      verdict = try await goal.verdict(after: wait)
    } catch {
      verdict = .unfinished(Change.failure(error, after: index))
    }
    let obstacle = verdict.mayReboot ? await quorumObstacle(client) : nil
    try conclude(verdict, report, despite: obstacle)
  }

  /// Why the other managers may not go on without the node; nil if they will.
  private func quorumObstacle(_ client: OperatorClient) async -> String? {
    guard let status = try? await client.status(isCurrent: true) else {
      return "no manager confirms that the others have a quorum"
    }
    let voters = status.managers.filter { $0.part != .learner }
    // A sole voter's reboot always interrupts the log, and waiting would not change that.
    guard voters.count > 1, voters.count(where: { $0.name != node && $0.reachable }) * 2 <= voters.count
    else {
      return nil
    }
    let away = voters.filter { $0.name != node && !$0.reachable }.map(\.name)
    guard !away.isEmpty else { return nil }
    return "the cluster would lose its quorum, because it does not reach \(away.joined(separator: " and "))"
  }

  /// Moves the volumes if that is asked for, and returns the index at which the node is drained.
  private func begin(_ client: OperatorClient, _ report: inout Report) async throws -> UInt64 {
    let interrupted = "\(node) is still draining; `tercet node activate \(node)` takes it back"
    if moveVolumes, try await hasData(client) {
      let watch = BatchWatch(client: client, isSilent: cluster.json, timeout: waiting.timeout)
      let end = try await watch.run(.evacuate(node: node), interrupted: interrupted)
      report.index = end.index
      report.outcome = .accepted
      if let failure = end.failure { throw failure }
      return end.index
    }
    let change = Change(client: client, cluster: cluster, waiting: waiting)
    let reply = try await change.submit(.drain(node: node), interrupted: interrupted)
    report.index = reply.index
    report.outcome = reply.outcome
    if let warnings = reply.warnings, !warnings.isEmpty { report.warnings = warnings }
    return reply.index
  }

  private func conclude(_ verdict: DrainVerdict, _ report: Report, despite obstacle: String? = nil) throws {
    var report = report
    report.mayReboot = verdict.mayReboot && obstacle == nil
    let warning = obstacle.map { "Do not reboot \(node) yet: \($0)." }
    if let warning { report.warnings = (report.warnings ?? []) + [warning] }
    let failure: CommandFailure
    switch verdict {
    case .finished:
      cluster.show(report, or: report.outcome == .unchanged ? "done; nothing had to change" : "done")
      if let warning { StandardError.line("tercet: warning: \(warning)") }
      return
    case .downtime(let reason):
      let advice = warning ?? "You may reboot \(node) if you accept this downtime."
      failure = CommandFailure(.unfinished, "\(reason)\n\(advice)")
    case .unfinished(let cause):
      failure = CommandFailure(
        cause.code, "\(cause.message ?? "failed")\nDo not reboot \(node) yet: its drain has not finished.")
    }
    report.result = failure.code.word
    if cluster.json { Terminal.standardOutput.line(JSON.text(report)) }
    throw failure
  }

  private func hasData(_ client: OperatorClient) async throws -> Bool {
    let status = try await client.status(isCurrent: true)
    return status.services.contains { $0.pin?.nodes.contains(node) == true }
      || status.moves?.contains { [$0.from, $0.to].contains(node) } == true
  }
}

struct Activate: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "activate",
    abstract: "Lets a drained node take tasks again.",
    discussion: """
      Waits for the tasks that only this node can run. Other services are rebalanced later.

      Example:
        tercet node activate a
      """)

  @Argument(help: "The node's name.", completion: .names(.node))
  var node: String

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  var submittedNames: [(kind: NameKind, name: String?)] { [(.node, node)] }

  func run(with client: OperatorClient) async throws {
    var change = Change(client: client, cluster: cluster, waiting: waiting)
    change.sideEffects = await SideEffects(node: node, client)
    change.announcement = { [node] _ in "\(node) takes tasks again; services are rebalanced after a while" }
    try await change.make(.activate(node: node), interrupted: "\(node) takes tasks again; see `tercet ps`") {
      AppliedGoal(index: $0.index)
    }
  }
}

struct Forget: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "forget",
    abstract: "Forgets a permanently lost node and its cache.",
    discussion: """
      Until then, purges are kept for its cache. Refused while the node is up, or while no other node can \
      take one of its tasks or databases. If it returns, it registers again. Its manager is not removed: see \
      `tercet manager remove` and `tercet manager replace`.

      Example:
        tercet node forget d
      """)

  @Argument(help: "The node's name.", completion: .names(.node))
  var node: String

  @OptionGroup var cluster: ClusterOptions

  var submittedNames: [(kind: NameKind, name: String?)] { [(.node, node)] }

  func run(with client: OperatorClient) async throws {
    let reply = try await client.submit(.forget(node: node))
    cluster.show(
      reply, or: reply.outcome == .unchanged ? "no node is called \(node)" : "\(node) is forgotten")
  }
}
