public import WireFormat

// A step or a symptom of a newer release is left out.

extension DataPathReport: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    let steps = coder.value(1, passed.map { StepResult(step: $0) })
    let failures = coder.value(2, faults.map { StepResult(step: $0.step, symptom: $0.symptom.rawValue) })
    coder.field(3, &error)
    coder.skipUnknownFields()
    guard coder.isReading else { return }
    passed = steps.compactMap(\.step)
    faults = failures.compactMap { failure in
      failure.step.flatMap { step in Symptom(rawValue: failure.symptom).map { Fault(step, $0) } }
    }
  }
}

private struct StepResult: WireRecord {
  static let blank = Self()

  var step: DataPathStep?
  var symptom: UInt64 = 0

  mutating func describe(to coder: inout WireCoder) {
    coder.anyOf(&step) {
      $0.add(1, .name)
      $0.add(2, .service)
      $0.add(3, DataPathStep.database) { if case .database(let name) = $0 { name } else { nil } }
      $0.add(4, DataPathStep.peer) { if case .peer(let name) = $0 { name } else { nil } }
    }
    coder.field(5, &symptom)
    coder.skipUnknownFields()
  }
}
