import Timing

extension State {
  /// Limits the wait for the next step. Nil while a step runs, which has its own limits.
  public func deadline(of batch: DataBatch) -> ClusterOperation.Deadline? {
    guard batch.step == nil, batch.outcome == nil else { return nil }
    return deadline("batch-\(batch.id)", limit: .seconds(86_400))
  }

  /// The batches' steps are listed too, and claim the data.
  var batchOperations: [ClusterOperation] {
    batches.running.map { batch in
      let (kind, node): (ClusterOperation.Kind, String?) =
        switch batch.goal {
        case .recover: (.recovery, nil)
        case .restore(_, let request): (.restoreBatch, request.node)
        case .gather(_, let node): (.moveBatch, node)
        case .evacuate(let node): (.evacuation, node)
        }
      var operation = ClusterOperation(
        id: .init(kind, batch.goal.subjects.joined(separator: ","), batch.id),
        phase: batch.step?.summary ?? "waiting",
        claims: batch.heldStacks.map { .stack($0) }, nodes: node.map { [$0] } ?? [])
      operation.owner = batch.origin
      operation.deadline = deadline(of: batch)
      operation.heldStacks = batch.heldStacks
      operation.stopsServices = !batch.heldStacks.isEmpty || kind == .restoreBatch && !batch.finished.isEmpty
      return operation
    }
  }
}
