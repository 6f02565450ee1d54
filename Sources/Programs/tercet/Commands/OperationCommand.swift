import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct OperationCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "operation", abstract: "Lists, awaits or cancels the work that is under way.",
    subcommands: [List.self, Wait.self, Cancel.self], defaultSubcommand: List.self)

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the operations under way.",
      discussion: """
        These are rollouts, job runs, backups, restores, moves, switchovers, upgrades, drains and the like. The time \
        that is left is that until the cluster gives the phase up.

        Examples:
          tercet operation
          tercet operation ls --json
        """)

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let status = try await client.status()
      AgeWarning.show(status.freshness)
      let operations = status.operations ?? []
      let terminal = Terminal.standardOutput
      guard !cluster.json else { return terminal.line(JSON.text(operations)) }
      terminal.write(operations.isEmpty ? "No operation is under way.\n" : operations.table(withOwners: true))
    }
  }

  struct Wait: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "wait",
      abstract: "Waits for operations to end.",
      discussion: """
        The exit code is 0 if all have succeeded, 1 if one has failed or was cancelled, and 4 if the time is over or \
        a result is no longer recorded. An ID also works after its operation has ended.

        Examples:
          tercet operation wait
          tercet operation wait shop/zeo --timeout 1h
          tercet operation wait volume-move:shop/zeo:812
        """)

    @Argument(help: "An ID, a kind or a subject; by default all that are under way, except holds and drains.")
    var operation: String?
    @Option(help: ArgumentHelp("How long to wait, such as 90s, 10m or 1h.", valueName: "time"))
    var timeout = TimeLimit.tenMinutes
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let status = try await client.status(isCurrent: true)
      let ids = try awaited(among: status.operations ?? [])
      Interrupt.announce("the cluster continues; see `tercet operation ls`")
      let goal = OperationsGoal(index: status.appliedIndex, ids: ids, managers: status.managers.map(\.name))
      _ = try await Waiting(
        client: client, options: .until(timeout), isSilent: cluster.json, followUp: "tercet operation ls"
      ).wait(for: goal)
      var results: [OperationList.Ended] = []
      for id in ids {
        let ended = try await client.operations(withResultOf: id).ended
        results.append(ended ?? .init(id: id, succeeded: nil, message: "\(id) has begun again"))
      }
      if cluster.json { Terminal.standardOutput.line(JSON.text(results)) }
      let others = results.filter { $0.succeeded != true }
      guard others.isEmpty else {
        throw CommandFailure(
          others.contains { $0.succeeded == false } ? .error : .unfinished,
          others.map(\.message).joined(separator: "\n"))
      }
      if !cluster.json { Terminal.standardOutput.line(ids.isEmpty ? "done; nothing was under way" : "done") }
    }

    private func awaited(among listed: [OperationStatus]) throws -> [String] {
      guard let operation else {
        return listed.filter { ![.stackHold, .drain].contains($0.knownKind) }.map(\.id)
      }
      let found = listed.matching(operation).map(\.id)
      guard found.isEmpty, ClusterOperation.Kind(rawValue: operation) == nil else { return found }
      guard ClusterOperation.ID(operation) != nil else { throw CommandFailure.noOperation(operation) }
      return [operation]
    }
  }

  struct Cancel: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "cancel",
      abstract: "Ends an operation early.",
      discussion: """
        It needs the role of the operation's own command. A restore or a move cannot be cancelled once its data is \
        in place. Services that the operation has stopped start again, unless they still await a restore.

        Examples:
          tercet operation cancel shop/zeo
          tercet operation cancel database-drill:plone:977
        """)

    @Argument(help: "Its ID, or its kind or subject if no other operation has that.")
    var operation: String
    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let found = try await client.status(isCurrent: true).operations?.matching(operation) ?? []
      guard let chosen = found.first else { throw CommandFailure.noOperation(operation) }
      guard found.count == 1 else {
        throw CommandFailure(
          .error, "nothing was changed: name one of \(found.map(\.id).joined(separator: ", "))")
      }
      guard chosen.cancellable, let order = ClusterOperation.ID(chosen.id).flatMap(OperationCancellation.init)
      else {
        throw CommandFailure(
          .error,
          "nothing was changed: \(chosen.summary) cannot be cancelled; see `tercet \(chosen.alternative)`")
      }
      var change = Change(client: client, cluster: cluster, waiting: waiting, followUp: "tercet operation ls")
      if chosen.stopsServices { change.sideEffects = await .returning(client) { _ in true } }
      try await change.make(
        .cancelOperation(order), interrupted: "it is being cancelled; see `tercet operation ls`"
      ) {
        OperationsGoal(index: $0.index, ids: [chosen.id], managers: [], isTooLate: $0.outcome == .unchanged)
      }
    }
  }
}

/// Operations that have left the list.
private struct OperationsGoal: Goal {
  let index: UInt64
  let ids: [String]
  let managers: [String]
  /// A cancellation has changed nothing.
  var isTooLate = false

  func progress(in report: ProgressReport) -> Progress {
    if isTooLate { return .failed("it was too late to cancel; see `tercet operation wait \(ids.joined())`") }
    let listed = report.operations ?? []
    // The list knows nothing of a drained node's containers or leadership.
    for id in ids.compactMap({ ClusterOperation.ID($0) })
    where id.kind == .drain && report.drainedNodes.contains(id.subject) {
      let drain = DrainGoal(index: index, node: id.subject, managers: managers).progress(in: report)
      if drain != .done { return drain }
    }
    return listed.contains { ids.contains($0.id) } ? .moving : .done
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    ids.map { id in .init(name: id, text: report.operations?.first { $0.id == id }?.progressText ?? "ended") }
  }
}

extension [OperationStatus] {
  fileprivate func matching(_ name: String) -> Self {
    filter { [$0.id, $0.kind, $0.subject, "\($0.kind):\($0.subject)"].contains(name) }
  }
}

extension OperationStatus {
  /// The command that comes nearest to cancelling it.
  fileprivate var alternative: String {
    switch knownKind {
    case .rollout: "rollback \(subject)"
    case .stackHold: "cluster resume \(subject)"
    case .databaseRestart: "db pause \(subject)"
    case .managerChange: "manager remove --help"
    default: "operation wait \(id)"
    }
  }
}

extension CommandFailure {
  fileprivate static func noOperation(_ name: String) -> Self {
    Self(.error, "no operation \(name) is under way; see `tercet operation ls`")
  }
}
