public import WireFormat

extension DesiredTask: WireRecord {
  public static let blank = Self(id: TaskID(0), service: .blank, slot: 0, node: "", revision: 0, attempt: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id, required: "a task's identity")
    coder.field(2, &service, required: "a task's service")
    coder.field(3, &slot)
    coder.field(4, &node, required: "a task's node")
    coder.field(5, &revision)
    coder.field(6, &attempt)
    coder.field(7, &isDone)
    coder.field(8, &hasFailed)
    coder.field(9, &followsUncountedFailure)
  }
}

extension Assignment: WireRecord {
  public static let blank = Self(service: .blank, slot: 0, node: "", revision: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service, required: "an assignment's service")
    coder.field(2, &slot)
    coder.field(3, &node, required: "an assignment's node")
    coder.field(4, &revision)
    coder.field(5, &attempt)
    coder.field(6, &followsUncountedFailure)
  }
}

extension ServiceState: WireRecord {
  public static let blank = Self(specification: .blank, revision: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &specification, required: "a service's specification")
    coder.field(2, &revision)
    coder.field(3, &previousRevision)
    coder.field(4, &revisions)
    coder.field(5, &rollout)
    coder.field(40, &rollbackRevision)
    coder.field(45, &stoppedAt)
    coder.field(50, &gate)
    coder.field(51, &updatedService)
    coder.field(70, &keptRoutes)
    coder.field(71, &isLeaving)
    coder.field(80, &wait)
    coder.field(90, &fallback)
    coder.field(91, &createdAt)
    coder.field(92, &slotData)
    coder.field(100, &replicaPlacement)
    coder.field(110, &unflushedUpdate)
    if coder.isReading { revisions.sort { $0.number < $1.number } }
  }
}

extension Fallback: WireRecord {
  public static let blank = Self(revision: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &revision)
    coder.field(2, &predatesMigration)
    coder.field(3, &isUnproven)
  }
}

extension UpdateGate: WireRepresentable {}

extension UpdateWait: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &services)
    coder.field(2, &deployment)
  }
}

extension ServiceState.Revision: WireRecord {
  public static let blank = Self(number: 0, template: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &number)
    coder.field(2, &template, required: "a revision's template")
    coder.field(10, &routes)
  }
}

extension Rollout: WireRecord {
  public static let blank = Self(from: 0, to: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &from)
    coder.field(2, &to)
    coder.field(3, &phase, required: "a rollout's phase")
    coder.field(4, &failures)
    coder.field(5, &isFinished)
  }
}

extension Rollout.Phase: WireRecord {
  public static let blank = updating

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a rollout's phase") {
      $0.add(1, .updating)
      $0.add(2, Self.paused) { if case .paused(let reason) = $0 { reason } else { nil } }
      $0.add(3, .completed)
      $0.add(4, Self.rollingBack) { if case .rollingBack(let cause) = $0 { cause } else { nil } }
      $0.add(5, Self.rolledBack) { if case .rolledBack(let reason) = $0 { reason } else { nil } }
    }
  }
}

// These words are the released encoding.
extension Rollout.Cause: WireRepresentable {
  public var stored: FailureText {
    if case .failure(let text) = self { text } else { "requested by an operator" }
  }

  public static func restoring(_ stored: FailureText) -> Self {
    stored == requested.stored ? .requested : .failure(stored)
  }
}

extension RolloutEvent: WireRecord {
  public static let blank = completed

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a rollout's event") {
      $0.add(1, Self.failed) { if case .failed(let count) = $0 { count } else { nil } }
      $0.add(2, .completed)
      $0.add(3, Self.paused) { if case .paused(let reason) = $0 { reason } else { nil } }
      $0.add(4, Self.rollBack) { if case .rollBack(let reason) = $0 { reason } else { nil } }
      $0.add(5, .formerVersionFails)
    }
  }
}
