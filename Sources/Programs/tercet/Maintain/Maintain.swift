import APIClient
import APIDocuments
import ArgumentParser
import Foundation

struct Maintain: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "maintain",
    abstract:
      "Drains each node in turn, runs your command, and reactivates the node.",
    discussion: """
      The command runs on this machine in /bin/sh, with TERCET_NODE, TERCET_ZONE and TERCET_ADDRESS set. Afterwards the \
      node restarts the programs whose files were replaced. The next node waits until the whole cluster is healthy. \
      Workers go first, and nodes with a primary database last. The first failure ends the run; --resume continues it.

      Examples:
        tercet maintain --reboot --run \\
          'ssh root@$TERCET_NODE.example.org "apt-get -y --with-new-pkgs upgrade && reboot"'
        tercet maintain --pending
        tercet maintain --resume
      """)

  @Option(name: .customLong("run"), help: ArgumentHelp("The command for each node.", valueName: "command"))
  var command: String?

  @Option(
    name: .customLong("node"), help: ArgumentHelp("Only this node; may be repeated.", valueName: "name"),
    completion: .names(.node))
  var nodes: [String] = []

  @Flag(help: "Only the nodes on which a restart is due. --run is optional then.")
  var pending = false

  @Flag(help: "The command reboots the machine: wait for a new boot, and accept ssh's exit code 255.")
  var reboot = false

  @Flag(help: "Continue even if a task or a database cannot move, and is down with its node.")
  var allowDowntime = false

  @Option(
    help: ArgumentHelp(
      "The time for load balancers to see that a node is drained or back.", valueName: "time"))
  var settle = TimeLimit(duration: .seconds(10), description: "10s")

  @Option(help: ArgumentHelp("The limit of each wait; the command has none.", valueName: "time"))
  var timeout = TimeLimit(duration: .seconds(900), description: "15m")

  @Flag(help: "Continue the run that has stopped. A command that failed runs again; --run replaces it.")
  var resume = false

  @Flag(help: "With --resume: you have finished the current node by hand, so its command does not run again.")
  var skip = false

  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    guard resume || command?.isEmpty == false || pending && !reboot else {
      throw ValidationError("give a command with --run\(reboot ? "" : ", or --pending"), or --resume")
    }
    guard resume || !skip else { throw ValidationError("--skip goes with --resume") }
    guard !resume || nodes.isEmpty && !pending else {
      throw ValidationError("--resume continues with the nodes of the stopped run")
    }
  }

  func run(with client: OperatorClient) async throws {
    let file =
      OperatorHome.find(cluster.home).path
      + "/maintain.json"
    var record = try await record(at: file, client)
    record.reboots = record.reboots || reboot
    record.allowsDowntime = record.allowsDowntime || allowDowntime
    var run = MaintenanceRun(
      client: client, record: record, file: file, settle: settle, timeout: timeout, isSilent: cluster.json)
    Interrupt.announce("stopped; a node may be left drained. Continue with `tercet maintain --resume`")
    do {
      try await run.finish()
    } catch {
      let failure = CommandFailure(expected: error) ?? CommandFailure(.error, "\(error)")
      if cluster.json {
        Terminal.standardOutput.line(JSON.text(["done": run.record.done, "remaining": run.record.remaining]))
      }
      let node = run.record.remaining.first ?? ""
      let place = run.record.step.isDrained ? "\(node) stays drained" : "stopped at \(node)"
      throw CommandFailure(
        failure.code, "\(failure.message ?? "failed")\n\(place); continue with `tercet maintain --resume`")
    }
    let done = run.record.done
    let text = done.isEmpty ? "done; no restart is due" : "done: \(done.joined(separator: ", "))"
    cluster.show(["done": done, "remaining": []], or: text)
  }

  private func record(at file: String, _ client: OperatorClient) async throws -> MaintenanceRecord {
    let status = try await client.status()
    let saved = try MaintenanceRecord.read(file)
    guard !resume else {
      guard var record = saved, record.cluster == status.cluster else {
        throw CommandFailure(.error, "there is no stopped run in \(file); start one with --run")
      }
      record.command = command ?? record.command
      let isDrained = status.nodes.contains {
        $0.name == record.remaining.first && $0.availability == .drained
      }
      if record.step == .drain, !isDrained { record.step = .check }
      if skip, record.step == .command {
        record.step = .recover
        record.boot = nil
      }
      return record
    }
    if let saved {
      throw CommandFailure(
        .error,
        "a run has stopped at \(saved.remaining.first ?? "its end"); continue it with --resume, or delete \(file)"
      )
    }
    for node in nodes { try status.require(.node, named: node) }
    var order = status.maintenanceOrder.filter { nodes.isEmpty || nodes.contains($0) }
    if pending { order = try await client.nodesDueForRestart(among: order, status) }
    return MaintenanceRecord(cluster: status.cluster, command: command ?? "", remaining: order)
  }
}
