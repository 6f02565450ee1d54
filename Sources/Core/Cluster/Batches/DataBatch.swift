public import Raft
public import WireFormat

/// The restores or moves that one command needs. The leader begins them one after the other, so none depends on the command.
///
/// Only the goal is stored. Each step follows from the state: see `State.next(in:)`.
public struct DataBatch: Hashable, Sendable {
  public enum Goal: Hashable, Sendable {
    /// Restores the data that imported stacks lack, and then ends their holds. Any other end leaves them stopped, because
    /// they would take writes on empty data.
    case recover(stacks: [String])
    /// Restores the first volume in place, and then the others that have followed it to its node.
    case restore(volumes: [String], BackupRequest)
    /// Moves all volumes of a service to one node.
    case gather(ServiceName, on: String)
    /// Moves the node's pinned services away. It drains the node last, because a service whose move fails starts there again.
    case evacuate(node: String)
  }

  /// A restore or a move.
  public struct Step: Hashable, Sendable {
    /// That of the run or the move.
    public var id: Index
    /// A database, `stack/volume` or `stack/service`.
    public var subject: String
    public var summary: String
  }

  /// The index of the entry that began it.
  public var id: Index
  public var goal: Goal
  public var origin: String
  /// The stacks that a recovery keeps stopped.
  public var heldStacks: [String] = []
  /// The stacks that were resumed or removed meanwhile, or the volumes whose restore has failed. The others go on.
  var skipped: [String] = []
  /// The step that runs, or that has ended the batch.
  public var step: Step?
  /// The steps that have succeeded.
  public var finished: [Step] = []
  /// The number of restores that were interrupted, and then repeated.
  var repeats = 0
  public var warnings: [FailureText] = []
  /// Nil while it runs.
  public var outcome: BackupOutcome?

  static let maximumRepeats = 3
  /// The state keeps the results of so many.
  static let keptResults = 16

  func hasFinished(_ subject: String) -> Bool { finished.contains { $0.subject == subject } }
}

extension DataBatch.Goal {
  /// Stacks, volumes, a service or a node.
  public var subjects: [String] {
    switch self {
    case .recover(let names), .restore(let names, _): names
    case .gather(let service, _): [service.description]
    case .evacuate(let node): [node]
    }
  }

  public var summary: String {
    let names = subjects.list { String($0.prefix(127)) }
    return switch self {
    case .recover: "recover the data of \(names)"
    case .restore: "restore \(names) in place"
    case .gather(_, let node): "move \(names) with all its data to \(node.prefix(63))"
    case .evacuate: "move the data off \(names), and drain it"
    }
  }
}

// MARK: Encoding

extension DataBatch: WireRecord {
  public static let blank = Self(id: 0, goal: .blank, origin: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &goal)
    coder.field(3, &origin)
    coder.field(4, &heldStacks)
    coder.field(5, &step)
    coder.field(6, &finished)
    coder.field(7, &repeats)
    coder.field(8, &warnings)
    coder.field(9, &outcome)
    coder.field(10, &skipped)
  }
}

extension DataBatch.Step: WireRecord {
  public static let blank = Self(id: 0, subject: "", summary: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &subject)
    coder.field(3, &summary)
  }
}

extension DataBatch.Goal: WireRecord {
  public static let blank = evacuate(node: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a batch's goal") {
      $0.add(1, at: 1, Self.recover) { if case .recover(let stacks) = $0 { stacks } else { nil } }
      $0.add(2, at: 1, 2, Self.restore) {
        if case .restore(let volumes, let request) = $0 { (volumes, request) } else { nil }
      }
      $0.add(3, at: 1, 2, Self.gather) {
        if case .gather(let service, let node) = $0 { (service, node) } else { nil }
      }
      $0.add(4, Self.evacuate) { if case .evacuate(let node) = $0 { node } else { nil } }
    }
  }
}

extension [DataBatch] {
  public var running: [DataBatch] { filter { $0.outcome == nil } }

  /// The running batch that keeps the stack stopped.
  public func recovery(of stack: String) -> DataBatch? {
    running.first { $0.heldStacks.contains(stack) }
  }

  /// The running batch that takes the data off the node.
  public func evacuation(of node: String) -> DataBatch? {
    running.first { $0.goal == .evacuate(node: node) }
  }
}
