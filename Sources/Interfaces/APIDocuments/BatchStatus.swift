public import Cluster

/// The intent `{"batch": {…}}`, with one of these keys: see `DataBatch.Goal`.
public enum BatchOrder: Hashable, Codable, Sendable {
  case recover(stacks: [String])
  /// The action of `first` is `restoreInPlace`.
  case restore(first: BackupOrder, others: [String])
  case gather(service: String, node: String)
  case evacuate(node: String)

  /// The state refuses another action, and a service that does not exist.
  public var goal: DataBatch.Goal {
    switch self {
    case .recover(let stacks): return .recover(stacks: stacks)
    case .restore(let first, let others):
      let request = if case .begin(let request) = first.change { request } else { BackupRequest(.backup) }
      return .restore(volumes: [first.database] + others, request)
    case .gather(let service, let node): return .gather(MoveOrder(service: service).name, on: node)
    case .evacuate(let node): return .evacuate(node: node)
    }
  }
}

/// A running or a recent `DataBatch`. Property names are the JSON keys.
public struct BatchStatus: Hashable, Codable, Sendable {
  public struct Step: Hashable, Codable, Sendable {
    /// That of the restore or the move.
    public var id: UInt64
    /// A database, `stack/volume` or `stack/service`.
    public var subject: String
    public var summary: String
  }

  /// The index of the entry that began it.
  public var id: UInt64
  /// The key of its `BatchOrder`.
  public var kind: String
  /// Stacks, volumes, a service or a node.
  public var subjects: [String]
  /// The steps that have succeeded.
  public var finished: [Step]
  /// The step that runs, or that has failed.
  public var step: Step?
  /// For people: why it waits, or has failed.
  public var message: String?
  /// It may wait until an operator acts.
  public var blocked = false
  public var warnings: [String]
  /// The databases and volumes of a recovery that go on with the data on their node; missing if there are none.
  public var adopted: [String]?
  /// Missing while it runs.
  public var succeeded: Bool?

  package init(_ batch: DataBatch, in state: State) {
    func status(of step: DataBatch.Step) -> Step {
      Step(id: step.id, subject: step.subject, summary: step.summary)
    }
    id = batch.id
    kind = batch.goal.kind
    subjects = batch.goal.subjects
    warnings = batch.warnings.map(\.encoded)
    finished = batch.finished.map(status)
    step = batch.step.map(status)
    if case .recover(let stacks) = batch.goal {
      let data =
        state.databases.map { ($0, $1.stack, $1.backups) } + state.volumes.map { ($0, $1.stack, $1.backups) }
      let names = data.filter { _, stack, backups in stacks.contains(stack) && backups.adoptedAt > 0 }.map(
        \.0)
      if !names.isEmpty { adopted = names }
    }
    succeeded = batch.outcome.map { $0.verdict == .succeeded }
    if succeeded == false { message = batch.outcome?.message.encoded }
    guard succeeded == nil, step == nil else { return }
    switch state.next(in: batch) {
    case .wait(let reason): message = reason
    case .blocked(let reason):
      message = reason
      blocked = true
    case .begin, .fail, .finish: break
    }
  }

  public func has(_ goal: DataBatch.Goal) -> Bool { kind == goal.kind && subjects == goal.subjects }
}

extension DataBatch.Goal {
  fileprivate var kind: String {
    switch self {
    case .recover: "recover"
    case .restore: "restore"
    case .gather: "gather"
    case .evacuate: "evacuate"
    }
  }
}
