public import WireFormat

// A step or a symptom of a newer release is left out.

extension DataPathReport: WireCodable {
  public func encode(into writer: inout WireWriter) {
    for step in passed { writer.record(1) { step.write(to: &$0) } }
    for fault in faults {
      writer.record(2) {
        fault.step.write(to: &$0)
        $0.field(5, fault.symptom)
      }
    }
    writer.optional(3, error)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init()
    while let field = try reader.next() {
      switch field {
      case 1:
        if let step = try Self.result(reader.nested()).step { passed.append(step) }
      case 2:
        if case (let step?, let symptom?) = try Self.result(reader.nested()) {
          faults.append(Fault(step, symptom))
        }
      case 3: error = try reader.string()
      default: try reader.skip()
      }
    }
  }

  private static func result(_ reader: consuming WireReader) throws(WireError) -> (
    step: DataPathStep?, symptom: Symptom?
  ) {
    var step: DataPathStep?
    var symptom: Symptom?
    while let field = try reader.next() {
      switch field {
      case 1: step = try reader.bare(.name)
      case 2: step = try reader.bare(.service)
      case 3: step = .database(try reader.string())
      case 4: step = .peer(try reader.string())
      case 5: symptom = Symptom(rawValue: try reader.uint())
      default: try reader.skip()
      }
    }
    return (step, symptom)
  }
}

extension DataPathStep {
  fileprivate func write(to writer: inout WireWriter) {
    switch self {
    case .name: writer.bare(1)
    case .service: writer.bare(2)
    case .database(let name): writer.present(3, name)
    case .peer(let name): writer.present(4, name)
    }
  }
}
