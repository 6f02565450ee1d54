import Timing

extension DataBatch {
  /// How a batch without a running step goes on.
  public enum Next: Hashable, Sendable {
    case begin(Intent, subject: String, summary: String)
    /// The obstacle ends by itself.
    case wait(String)
    /// The obstacle may need an operator.
    case blocked(String)
    case fail(String)
    case finish

    public var summary: String {
      switch self {
      case .begin(_, _, let summary): summary
      case .wait(let reason), .blocked(let reason): "waiting: \(reason)"
      case .fail(let reason): "failed: \(reason)"
      case .finish: "done"
      }
    }
  }
}

extension State {
  /// This state accepts the intent of a `begin`.
  public func next(in batch: DataBatch) -> DataBatch.Next {
    let next: DataBatch.Next =
      switch batch.goal {
      case .recover(let stacks): stacks.compactMap { nextRestore(ofStack: $0, in: batch) }.first ?? .finish
      case .restore(let names, let request): nextRestore(of: names, request, in: batch)
      case .gather(let service, let node): nextMove(of: service, to: node, in: batch)
      case .evacuate(let node): nextMove(off: node)
      }
    guard case .begin(let intent, let subject, _) = next else { return next }
    var trial = self
    trial.appliedIndex += 1
    switch trial.perform(intent, for: batch, time: 0) {
    case .accepted: return next
    case .unchanged: return .fail("\(subject) has no data that could move")
    case .refused(let refusal):
      let reason = refusal.description
      if awaitsNode(batch) { return .blocked(reason) }
      return obstacle(to: intent) == nil ? .fail(reason) : .wait(reason)
    }
  }

  /// The batch's next step, with its deadline considered. Nil while the batch waits.
  public func due(in batch: DataBatch) -> DataBatch.Next? {
    guard let deadline = deadline(of: batch) else { return nil }
    switch next(in: batch) {
    case .wait(let reason), .blocked(let reason):
      return deadline.remaining > .zero ? nil : .fail("it has waited for a day: \(reason)")
    case let next: return next
    }
  }

  /// Services that wait for a restore gain nothing from its failure, so it outlasts a node's absence.
  private func awaitsNode(_ batch: DataBatch) -> Bool {
    switch batch.goal {
    case .recover: nodes.values.contains { $0.description.runsContainers && !$0.takesTasks }
    case .restore(_, let request): request.node.flatMap { nodes[$0] }?.health == .lost
    case .gather, .evacuate: false
    }
  }

  // MARK: Restores

  /// The stack's next restore, or nil if the stack has all its data. A database is restored with the last of
  /// its volumes, and so matches all of them.
  private func nextRestore(ofStack stack: String, in batch: DataBatch) -> DataBatch.Next? {
    guard !batch.skipped.contains(stack) else { return nil }
    let ownVolumes = volumes.values.filter { $0.stack == stack }
    let ownDatabases = databases.values.filter { $0.stack == stack && $0.specification.backup != nil }
    let runs = ownVolumes.compactMap(\.backups.run) + ownDatabases.compactMap(\.backups.run)
    if runs.contains(where: { $0.request.kind == .restore || $0.request.startsOver }) {
      return .wait("data of stack \(stack) is being restored, or starts over")
    }
    if let volume = ownVolumes.first(where: { $0.awaitsRestore && $0.expected != nil }) {
      return .wait("node \(volume.expected?.node ?? "") looks for the data of volume \(volume.name)")
    }
    // A database without backups counts too: its stack would start before its data is adopted.
    for (name, database) in databases where database.stack == stack && database.expected != nil {
      guard case .initializing(let node) = database.mode else { continue }
      return .wait("node \(node) adopts or creates database \(name); if that lasts, see `tercet status`")
    }
    let awaited = ownVolumes.filter { $0.awaitsRestore && !batch.hasFinished($0.name) }
    let empty = ownDatabases.filter { database in
      database.awaitsRecovery && !batch.finished.contains { $0.id == database.backups.lastRestore?.id }
    }
    func lastVolume(of database: Database) -> String? {
      awaited.last { $0.specification.procedure.database == database.specification.name }?.name
    }
    var request = BackupRequest(.restore)
    let joined = empty.compactMap(lastVolume)
    if let volume = awaited.first(where: { !joined.contains($0.name) }) {
      return restoreStep(of: volume.name, request)
    }
    guard let database = empty.first else { return nil }
    let name = database.specification.name
    guard batch.heldStacks.contains(stack) else {
      return .fail(
        "stack \(stack) was running before, so its database may have new data; "
          + "`tercet backup restore \(name) --in-place` replaces that")
    }
    if database.mode == .waiting {
      return .blocked("database \(name) has no node; see `tercet db status \(name)`")
    }
    guard database.primary != nil else { return .wait("database \(name) is \(database.mode.summary)") }
    if let volume = lastVolume(of: database) {
      request.isJoint = true
      return restoreStep(of: volume, request)
    }
    request.isJoint = backups.volumes(matching: database).contains { $0.backups.restoredFrom != nil }
    return .begin(.backup(name, .begin(request)), subject: name, summary: "restoring database \(name)")
  }

  private func nextRestore(of names: [String], _ request: BackupRequest, in batch: DataBatch)
    -> DataBatch.Next
  {
    guard let name = names.first else { return .finish }
    guard batch.hasFinished(name), let first = volumes[name] else { return restoreStep(of: name, request) }
    // A step names its node, so it would take the place of an operator's restore that is opening.
    if let busy = names.first(where: { volumes[$0]?.backups.run?.request.isInPlace == true }) {
      return .wait("volume \(busy) is being restored")
    }
    let due = names.compactMap { volumes[$0] }.first {
      !batch.hasFinished($0.name) && !batch.skipped.contains($0.name) && $0.awaitsRestore
    }
    guard let due else { return .finish }
    var own = request
    own.label = nil
    own.history = nil
    own.node = storage.holder(of: first) ?? request.node
    if due.specification.procedure.database != first.specification.procedure.database { own.isJoint = false }
    return restoreStep(of: due.name, own)
  }

  private func restoreStep(of volume: String, _ request: BackupRequest) -> DataBatch.Next {
    let database = request.isJoint ? volumes[volume]?.specification.procedure.database : nil
    return .begin(
      .volume(.backup(volume, .begin(request))), subject: volume,
      summary: "restoring \(database.map { "database \($0) with " } ?? "")volume \(volume)")
  }

  // MARK: Moves

  private func nextMove(of service: ServiceName, to node: String, in batch: DataBatch) -> DataBatch.Next {
    let pinned = pins.pinningNodes(of: service)
    // A fill may have shared the volumes that the batch has moved.
    let sharedSources = services[service]?.specification.template.sharedSources ?? []
    let isFreed = pinned.isEmpty && !batch.finished.isEmpty && !sharedSources.isEmpty
    return pinned == [node] || isFreed ? .finish : moveStep(of: service, to: node)
  }

  private func nextMove(off node: String) -> DataBatch.Next {
    guard nodes.has(node) else { return .fail("there is no node \(node.prefix(63))") }
    if let (name, move) = volumeMoves.first(where: { $1.phase != .ended && [$1.from, $1.to].contains(node) })
    {
      return .wait("\(name) is moving to node \(move.to)")
    }
    let pinned = services.keys.filter {
      services.updatedService(of: $0) == nil && pins.pinningNodes(of: $0).contains(node)
    }
    // The volumes of a split service join its others.
    guard let service = pinned.first(where: { pins.pinningNodes(of: $0).count > 1 }) ?? pinned.first else {
      return .finish
    }
    let target =
      pins.pinningNodes(of: service).first { $0 != node && batches.evacuation(of: $0) == nil }
      ?? storage.newNode(for: pins.pinGroup(of: service, on: node), besides: node)
    return target.map { moveStep(of: service, to: $0) } ?? .fail("no other node can take \(service)")
  }

  private func moveStep(of service: ServiceName, to node: String) -> DataBatch.Next {
    .begin(
      .volume(.move(service, to: node)), subject: "\(service)", summary: "moving \(service) to node \(node)")
  }
}
