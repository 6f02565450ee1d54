import APIClient
import APIDocuments
import Cluster
import Foundation
import Subprocess
import Support
import SystemPackage

/// Carries the steps of `tercet maintain` out. Each may be repeated.
struct MaintenanceRun {
  let client: OperatorClient
  private(set) var record: MaintenanceRecord
  let file: String
  let settle: TimeLimit
  let timeout: TimeLimit
  let isSilent: Bool

  mutating func finish() async throws {
    try record.save(to: file)
    try await acceptDowntimeOfDrainedNode()
    while let node = record.remaining.first {
      switch record.step {
      case .check:
        try await wait("the cluster is healthy") { try await client.status().obstaclesToMaintenance }
        record.step = .drain
      case .drain:
        try await drain(node)
        record.step = .command
      case .command:
        // The check also runs after a pause, in which somebody may have activated the node or another node
        // may have failed.
        try await checkOthers(besides: node)
        if record.reboots { record.boot = try await boot(of: node) }
        if !record.command.isEmpty { try await runCommand(on: node) }
        record.step = .recover
      case .recover:
        try await awaitReturn(of: node)
        try await restartReplacedPrograms(on: node)
        record.step = .activate
      case .activate:
        say("\(node): activating")
        _ = try await client.submit(.activate(node: node))
        try await wait("the cluster is healthy", for: settle.duration) {
          try await client.status().obstaclesToMaintenance
        }
        record.done.append(record.remaining.removeFirst())
        record.step = .check
        record.boot = nil
      }
      try record.save(to: file)
    }
  }

  /// A run may be resumed with `--allow-downtime` after its drain.
  private func acceptDowntimeOfDrainedNode() async throws {
    guard record.allowsDowntime, record.step.isDrained, let node = record.remaining.first,
      try await client.status().nodes.contains(where: { $0.name == node && $0.availability == .drained })
    else { return }
    _ = try await client.submit(drainIntent(for: node))
  }

  private mutating func drain(_ node: String) async throws {
    say("\(node): draining")
    let tasks = await InterruptedTask.announce(on: node, client)
    let goal = DrainGoal(
      index: try await client.submit(drainIntent(for: node)).index, node: node,
      managers: try await client.status().managers.map(\.name), interrupted: tasks)
    let waiting = Waiting(client: client, options: .until(timeout), isSilent: isSilent)
    switch try await goal.verdict(after: waiting) {
    case .finished:
      break
    case .downtime(let reason) where record.allowsDowntime:
      StandardError.line("tercet: warning: \(reason)")
    case .downtime(let reason):
      try await undoDrain(of: node)
      throw CommandFailure(.unfinished, reason + "; add --allow-downtime to accept that")
    case .unfinished(let failure):
      try await undoDrain(of: node)
      throw failure
    }
    try await Task.sleep(for: settle.duration)
  }

  /// Nothing was done to the machine yet.
  private mutating func undoDrain(of node: String) async throws {
    _ = try await client.submit(.activate(node: node))
    record.step = .check
    try record.save(to: file)
  }

  /// The cluster holds back the alerts of an outage only if it knows that the operator accepts it.
  private func drainIntent(for node: String) -> OperatorIntent {
    .drain(node: node, allowsDowntime: record.allowsDowntime)
  }

  private func checkOthers(besides node: String) async throws {
    let status = try await client.status(isCurrent: true)
    guard status.nodes.contains(where: { $0.name == node && $0.availability == .drained }) else {
      throw CommandFailure(
        .error, "\(node) is not drained any more; run `tercet node drain \(node)`, or resume with --skip")
    }
    var others = status.nodes.filter { $0.name != node }.flatMap { status.obstacles(toUsing: $0.name) }
    if !record.allowsDowntime { others += status.shortServices }
    others += try await unfinishedDrain(of: node, status)
    guard others.isEmpty else { throw CommandFailure(.unfinished, others.joined(separator: "; ")) }
  }

  /// Describes the work that has not left a drained node, or has moved back.
  private func unfinishedDrain(of node: String, _ status: ClusterStatus) async throws -> [String] {
    let report = try await Waiting(client: client, options: .until(timeout), isSilent: true)
      .wait(for: AppliedGoal(index: status.appliedIndex))
    var input = report.drainInput(of: node, managers: status.managers.map(\.name))
    // A backup may begin on a drained node, and is repeated if it fails.
    input.operations.removeAll { !$0.stopsServices && ClusterOperation.ID($0.id)?.kind.isRoutine == true }
    let drain = DrainStatus(input)
    guard drain.phase != .notDrained else { return ["\(node) was activated meanwhile"] }
    return drain.obstacles.filter { $0.phase != .blocked || !record.allowsDowntime }.map(\.description)
  }

  private func runCommand(on name: String) async throws {
    guard let node = try await client.status().nodes.first(where: { $0.name == name }) else {
      throw CommandFailure(.error, "there is no node \(name) any more")
    }
    say("\(name): running the command")
    let environment = Environment.inherit.updating([
      "TERCET_NODE": node.name, "TERCET_ZONE": node.zone, "TERCET_ADDRESS": node.address,
    ])
    let result = try await Subprocess.run(
      .path("/bin/sh"), arguments: ["-c", record.command], environment: environment,
      input: .fileDescriptor(.standardInput, closeAfterSpawningProcess: false),
      // Standard output is for the result.
      output: .fileDescriptor(isSilent ? .standardError : .standardOutput, closeAfterSpawningProcess: false),
      error: .fileDescriptor(.standardError, closeAfterSpawningProcess: false))
    switch result.terminationStatus {
    case .exited(0): break
    // The reboot may end the connection first. A command that never ran shows in the missing reboot.
    case .exited(255) where record.reboots:
      say("\(name): status 255; either the reboot has ended the connection, or ssh could not log in")
    case let other: throw CommandFailure(.error, "the command failed for \(name): \(other)")
    }
  }

  private mutating func awaitReturn(of node: String) async throws {
    if let old = record.boot {
      do {
        try await wait("\(node) has rebooted") {
          try await boot(of: node) == old ? ["it has not gone down yet"] : []
        }
      } catch {
        // The node never went down, so the command has to run again.
        if (try? await boot(of: node)) == old { record.step = .command }
        try record.save(to: file)
        throw error
      }
    }
    try await wait("\(node) is back", for: settle.duration) {
      try await client.status().obstacles(toUsing: node)
    }
  }

  private func boot(of name: String) async throws -> String {
    // The status also tells the client where the workers are.
    _ = try await client.status()
    return try await client.inspect(client.endpoint(of: name), probes: false).boot
  }

  func wait(_ goal: String, for steady: Duration = .zero, _ obstacles: () async throws -> [String])
    async throws
  {
    try await ObstacleWait(timeout: timeout, isSilent: isSilent).until(goal, for: steady, obstacles)
  }

  func say(_ text: String) { if !isSilent { Terminal.standardOutput.line(text) } }
}
