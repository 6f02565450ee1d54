import APIClient
import APIDocuments

/// Restores in place, for the commands that combine several of them.
struct Restoration {
  let client: OperatorClient
  let cluster: ClusterOptions
  let timeout: TimeLimit

  private var options: WaitOptions { .until(timeout) }

  /// Prints nothing but progress, and waits for a run that an interrupted command has left.
  func restore(_ order: BackupOrder) async throws {
    let reply = try await client.submit(.backup(order))
    try await wait(for: BackupGoal(index: reply.index, database: order.database))
  }

  func wait(for goal: some Goal) async throws {
    _ = try await Waiting(client: client, options: options, isSilent: cluster.json, followUp: "tercet status")
      .wait(for: goal)
  }

  func hold(_ stack: String, _ isHeld: Bool) async throws -> IntentReply {
    try await client.submit(.hold(HoldOrder(stack: stack, held: isHeld)))
  }

  /// The backup that a volume's present data was restored from.
  func restoredBackup(of volume: String) async throws -> BackupList.Backup {
    let origin = try await BackupCommand.status(of: volume, client).backup.restoredFrom
    let list = try await BackupCommand.list(of: volume, client)
    guard let backup = list.backups.first(where: { "\($0.stanza)/\($0.label)" == origin }) else {
      throw CommandFailure(.error, "the repository lacks the backup that volume \(volume) was restored from")
    }
    return backup
  }

  /// Restores a database to the time at which the earliest of these volumes' restored backups began. Every file that
  /// a row of that time refers to is in those backups.
  func restore(database: String, matching volumes: [String]) async throws {
    var order = BackupOrder(database: database, action: .restoreInPlace)
    for volume in volumes {
      let began = try await restoredBackup(of: volume).startedMilliseconds
      order.toMilliseconds = min(began, order.toMilliseconds ?? began)
    }
    do {
      try await restore(order)
    } catch let failure as CommandFailure
      where order.toMilliseconds != nil
      && failure.message?.contains("the archived WAL ends before that time") == true
      && failure.message?.contains("it can be restored again from") != true
    {
      // Nothing was committed after that time, so the latest state is the one that matches.
      order.toMilliseconds = nil
      try await restore(order)
    }
  }

  /// Replaces a volume and its database. The stack stays stopped in between, also if this command is interrupted.
  func restore(_ order: BackupOrder, with database: String, ofStack stack: String) async throws {
    let wasHeld = try await hold(stack, true).outcome == .unchanged
    Interrupt.announce(
      "stack \(stack) stays stopped; repeat the command, or run `tercet cluster resume \(stack)`")
    var order = order
    // The earlier attempt may have restored the volume, whose new history has no backup yet.
    if wasHeld, order.history == nil,
      case let backup = try await BackupCommand.status(of: order.database, client).backup,
      backup.stanza == nil
    {
      order.history = backup.restoredFrom.map { String($0.prefix { $0 != "/" }) }
    }
    do {
      try await restore(order)
    } catch {
      // Unless it may still be running, nothing has changed.
      let hasFailed = (error as? CommandFailure)?.code == .error || (error as? ClientError)?.isRefusal == true
      if hasFailed, !wasHeld { _ = try await hold(stack, false) }
      throw error
    }
    do {
      try await restore(database: database, matching: [order.database])
    } catch {
      throw CommandFailure(
        .unfinished,
        "the volume is restored, but not its database, and stack \(stack) stays stopped: "
          + "\((error as? CommandFailure)?.message ?? "\(error)"). Repeat the command, or run `tercet cluster resume \(stack)`"
      )
    }
    _ = try await hold(stack, false)
  }
}

extension ClientError {
  fileprivate var isRefusal: Bool {
    if case .refused = self { true } else { false }
  }
}
