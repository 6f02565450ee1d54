import Raft
public import WireFormat

extension HoldReport: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.repeated(1, stops)
    writer.repeated(2, holds)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init()
    while let field = try reader.next() {
      switch field {
      case 1: stops.append(try reader.record())
      case 2: holds.append(try reader.record())
      default: try reader.skip()
      }
    }
  }
}

extension HoldReport.Hold: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, stop)
    writer.repeated(2, services)
    if let running { writer.present(3, running) }
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(stop: PlannedStop.ID(database: "", epoch: 0), services: [], running: nil)
    while let field = try reader.next() {
      switch field {
      case 1: stop = try reader.record()
      case 2: services.append(try reader.record())
      case 3: running = try reader.int()
      default: try reader.skip()
      }
    }
  }
}

extension PlannedStop: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, id)
    writer.field(2, phase.rawValue)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(id: ID(database: "", epoch: 0), phase: .preparing)
    while let field = try reader.next() {
      switch field {
      case 1: id = try reader.record()
      case 2: phase = Phase(rawValue: try reader.uint()) ?? .stopping
      default: try reader.skip()
      }
    }
  }
}

extension PlannedStop.ID: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, database)
    writer.field(2, epoch)
    writer.field(3, request)
    writer.field(4, isPrimary)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(database: "", epoch: 0, isPrimary: false)
    while let field = try reader.next() {
      switch field {
      case 1: database = try reader.string()
      case 2: epoch = try reader.uint()
      case 3: request = try reader.uint()
      case 4: isPrimary = try reader.bool()
      default: try reader.skip()
      }
    }
  }
}
