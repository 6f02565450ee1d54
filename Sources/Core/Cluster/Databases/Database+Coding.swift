import Timing
public import WireFormat

extension Database: WireRecord {
  public static let blank = Self(specification: .blank, stack: "", epoch: 0, mode: .waiting)

  public mutating func describe(to coder: inout WireCoder) {
    // Setting the epoch resets the condition.
    let current = condition
    coder.field(1, &specification, required: "a database's specification")
    coder.field(2, &stack, required: "a database's stack")
    coder.field(3, &epoch)
    coder.field(4, &mode, required: "a database's mode")
    coder.field(5, &incarnation)
    coder.field(6, &systemIdentifier)
    let lacksCommits = coder.value(7, lineage.completeness != .complete)
    let formerCopies = coder.value(8, lineage.formerCopies)
    coder.field(9, &isPaused)
    coder.field(10, &parameterChange)
    coder.field(11, &request)
    coder.field(12, &transitions)
    let failedEpoch = coder.value(13, current == .failed ? epoch : nil)
    var rival = if case .conflict(let node) = current { node } else { "" }
    coder.field(14, &rival)
    coder.field(15, &lineage.acknowledged)
    coder.field(16, &lineage.since)
    coder.field(17, &lineage.uncompared)
    coder.field(70, &expected)
    coder.field(58, &majorVersion)
    coder.field(59, &upgrade)
    coder.field(60, &vacuum)
    coder.field(52, &backups, unless: .blank)
    guard coder.isReading else { return }
    lineage.completeness =
      lacksCommits && formerCopies.isEmpty ? .inDoubt : .init(lackingCommitsOf: formerCopies)
    condition = !rival.isEmpty ? .conflict(with: rival) : failedEpoch == epoch ? .failed : .normal
    if let last = transitions.last, last.epoch == epoch { mode = mode.stored(with: last.reason) }
  }
}

extension Database.Mode: WireRecord {
  public static let blank = waiting

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a database's mode") {
      $0.add(1, .waiting)
      $0.add(2, Self.initializing) { if case .initializing(let primary) = $0 { primary } else { nil } }
      $0.add(3, Self.solo) { if case .solo(let primary) = $0 { primary } else { nil } }
      $0.add(4, at: 1, 2, Self.syncing) {
        if case .syncing(let primary, let secondary) = $0 { (primary, secondary) } else { nil }
      }
      $0.add(5, at: 1, 2, Self.sync) {
        if case .sync(let primary, let secondary) = $0 { (primary, secondary) } else { nil }
      }
      $0.add(6, at: 1, 2, Self.switching) {
        if case .switching(let from, let to) = $0 { (from, to) } else { nil }
      }
      $0.add(7, at: 1, 2, 3, Self.stopped) {
        if case .stopped(let from, let to, let position) = $0 { (from, to, position) } else { nil }
      }
      $0.add(8, at: 1, 2, Self.promoting) {
        switch $0 {
        case .promoting(let primary, let from), .abandoning(let primary, let from): (primary, from)
        default: nil
        }
      }
    }
    coder.require(namesItsNodes, "a database's mode lacks a node")
  }

  /// The mode that this decoded one stands for beside the reason of its step.
  func stored(with reason: DatabaseTransition.Reason?) -> Self {
    guard case .promoting(let primary, let from) = self, reason == .promotionAbandoned else { return self }
    return .abandoning(primary: primary, from: from)
  }

  private var namesItsNodes: Bool {
    switch self {
    case .waiting: true
    case .initializing(let one), .solo(let one): !one.isEmpty
    case .syncing(let one, let other), .sync(let one, let other), .switching(let one, let other),
      .stopped(let one, let other, _), .promoting(let one, let other), .abandoning(let one, let other):
      !one.isEmpty && !other.isEmpty
    }
  }
}

extension DatabaseStep: WireRecord {
  public static let blank = Self(database: "", expectedEpoch: 0, mode: .waiting)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &database, required: "a step's database")
    coder.field(2, &expectedEpoch)
    coder.field(3, &mode, required: "a step's mode")
    coder.field(4, &systemIdentifier)
    coder.field(5, &reason)
    coder.field(6, &acknowledged)
    coder.field(7, &uncompared)
    mode = mode.stored(with: reason)
  }
}
