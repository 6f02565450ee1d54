import Raft

extension State {
  mutating func change(database name: String, _ change: DatabaseChange) -> Outcome {
    guard let before = databases[name] else { return .refused(reason: "there is no database \(name)") }
    var database = before
    let refusal: String?
    switch change {
    case .restart(let nodes): refusal = database.restart(nodes, at: appliedIndex)
    case .reinit(let node): refusal = refusalToReinit(database) ?? database.reinit(node, at: appliedIndex)
    case .cancelReinit: refusal = database.cancelReinit()
    case .failed(let epoch): refusal = database.change(in: epoch) { $0.condition = .failed }
    case .conflict(let epoch, let node):
      refusal = database.change(in: epoch) { $0.condition = .conflict(with: node) }
    case .recovered:
      database.condition = .normal
      refusal = nil
    case .acknowledged(let epoch, let position):
      refusal = database.change(in: epoch) { $0.lineage.acknowledge(position) }
    case .pause: refusal = database.pause()
    case .resume:
      database.isPaused = false
      refusal = nil
    case .maintenance(let change): refusal = database.take(change, at: appliedIndex)
    case .validated(let verdict): refusal = database.take(verdict)
    case .completed(let id, let node):
      refusal = database.complete(id, on: node)
      if let request = before.request, refusal == nil { record(request, of: database, endedOn: node) }
    case .remove:
      if let volume = sharedVolumes.inDatabase(name).first(where: { !$0.isDeleted }) {
        return SharingRefusal(.inDatabase, volume: volume.source, subject: name).outcome
      }
      sharedVolumes.removeAll { $1.specification.database == name }
      databases[name] = nil
      removedDatabases[name] = RemovedDatabase(epoch: database.epoch + 1)
      allocateAddresses()
      return .accepted
    }
    if let refusal { return .refused(reason: "database \(name): \(refusal)") }
    if database.systemIdentifier != before.systemIdentifier, featureLevel >= .recordsCommitPositions {
      database.lineage.begin(at: database.epoch)
      if database.upgrade?.phase == .rolledBack {
        database.lineage.acknowledged = database.upgrade?.oldPosition
      } else if featureLevel >= .checksKeptData {
        database.upgrade?.oldPosition = before.lineage.acknowledged
      }
    }
    databases[name] = database
    return database == before ? .unchanged : .accepted
  }

  /// The leader also passes over a node that has gone, and does not copy one that has become the primary. The request
  /// goes on with the next node then, but does not succeed.
  private mutating func record(_ request: DatabaseRequest, of database: Database, endedOn node: String) {
    guard featureLevel >= .listsOperations else { return }
    let id = ClusterOperation.ID(request.operationKind, database.specification.name, request.id)
    let passedOver = "\(id.series):passed-over"
    if !database.members.contains(node) || nodes[node]?.health != .ready
      || request.kind == .reinit && database.primary == node
    {
      completions[passedOver] = id.number
    }
    guard database.request == nil else { return }
    if completions[passedOver] != id.number { record(id) }
    completions[passedOver] = nil
  }

  /// The secondary may then hold the only complete copy.
  private func refusalToReinit(_ database: Database) -> String? {
    if case .conflict = database.condition {
      return "its copies conflict; `tercet status` shows how to choose one"
    }
    guard let primary = database.primary, nodes[primary]?.health != .ready else { return nil }
    return "the primary's node \(primary) is lost; there is nothing to copy from"
  }
}

extension Database {
  /// Why an operator cannot act on the database; nil unless it is paused.
  var refusalWhilePaused: String? {
    isPaused ? "it is paused; run `tercet db resume \(specification.name)` first" : nil
  }

  // Each of the following returns the reason for a refusal, or nil after it has made the change.

  fileprivate mutating func restart(_ nodes: [String], at index: Index) -> String? {
    if let refusalWhilePaused { return refusalWhilePaused }
    guard primary != nil else { return "it is \(mode.summary); try again when it has a primary" }
    if let unknown = nodes.first(where: { !members.contains($0) }) {
      return "it has no server on \(unknown); it is \(mode.summary)"
    }
    let order = members.reversed().filter { nodes.isEmpty || nodes.contains($0) }
    request = DatabaseRequest(id: index, kind: .restart, nodes: order)
    return nil
  }

  fileprivate mutating func reinit(_ node: String, at index: Index) -> String? {
    if let refusalWhilePaused { return refusalWhilePaused }
    guard let primary else { return "it is \(mode.summary); try again when it has a primary" }
    guard primary != node else { return "\(node) is the primary; only a secondary can be reinitialized" }
    guard members.contains(node) else { return "\(node) is not its secondary; it is \(mode.summary)" }
    epoch += 1
    incarnation = epoch
    mode = .syncing(primary: primary, secondary: node)
    request = DatabaseRequest(id: index, kind: .reinit, nodes: [node])
    return nil
  }

  fileprivate mutating func cancelReinit() -> String? {
    guard request?.kind == .reinit else { return "no reinitialization is in progress" }
    request = nil
    // A step of the new epoch ends the copy. The standby's name stays, and with it the slot that keeps its WAL.
    if case .syncing = mode { epoch += 1 }
    return nil
  }

  fileprivate mutating func change(in epoch: UInt64, _ change: (inout Database) -> Void) -> String? {
    guard epoch == self.epoch else { return "it is at epoch \(self.epoch), not \(epoch)" }
    change(&self)
    return nil
  }

  fileprivate mutating func pause() -> String? {
    guard primary != nil else { return "it is \(mode.summary); try again when it has a primary" }
    // A restart whose server does not come up would never end.
    if request?.kind == .restart { request = nil }
    isPaused = true
    return nil
  }

  fileprivate mutating func take(_ verdict: ParameterVerdict) -> String? {
    guard let change = parameterChange, change.id == verdict.change, change.rejection == nil else {
      return "its parameters have changed again"
    }
    if let rejection = verdict.rejection {
      parameterChange?.rejection = rejection
    } else {
      specification.parameters = change.parameters
      parameterChange = nil
    }
    return nil
  }

  fileprivate mutating func complete(_ id: Index, on node: String) -> String? {
    guard request?.id == id else { return "request \(id) has ended" }
    request?.nodes.removeAll { $0 == node }
    if request?.nodes.isEmpty == true { request = nil }
    return nil
  }
}
