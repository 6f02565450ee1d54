import Raft
public import WireFormat

/// One flat record: field 2 says which change it is, and the others are those that the change has.
extension Intent {
  static func encode(job name: ServiceName, _ change: JobChange, into writer: inout WireWriter) {
    writer.field(1, name)
    switch change {
    case .run: writer.field(2, 1)
    case .stop: writer.field(2, 2)
    case .coverNewNodes: writer.field(2, 3)
    case .advance(let time):
      writer.field(2, 4)
      writer.field(3, time)
    case .wait(let run, let reason, let isHeld):
      writer.field(2, 5)
      writer.field(4, run)
      writer.field(5, reason)
      writer.field(6, isHeld)
    case .start(let run, let assignments):
      writer.field(2, 6)
      writer.field(4, run)
      writer.repeated(7, assignments)
    case .endTask(let task, let phase, let message):
      writer.field(2, 7)
      writer.field(5, message)
      writer.field(8, task)
      writer.field(9, phase)
    case .finish(let run, let phase, let reason):
      writer.field(2, 8)
      writer.field(4, run)
      writer.field(5, reason)
      writer.field(10, phase)
    case .observe(let service, let servers):
      writer.field(2, 9)
      writer.field(5, service)
      writer.repeated(115, servers)
    case .repeatElsewhere(let run):
      writer.field(2, 10)
      writer.field(4, run)
    }
  }

  static func job(reading reader: consuming WireReader) throws(WireError) -> Intent {
    var name: ServiceName?
    var (kind, time, run, text, isHeld, task) = (0, Int64(0), 0, "", false, UInt64(0))
    var (assignments, taskPhase, runPhase) = ([Assignment](), JobTask.Phase.running, JobRun.Phase.waiting)
    var servers: [String] = []
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.record()
      case 2: kind = try reader.int()
      case 3: time = try reader.int64()
      case 4: run = try reader.int()
      case 5: text = try reader.string()
      case 6: isHeld = try reader.bool()
      case 7: assignments.append(try reader.record())
      case 8: task = try reader.uint()
      case 9: taskPhase = try reader.enumeration()
      case 10: runPhase = try reader.enumeration()
      case 115: servers.append(try reader.string())
      default: throw reader.unknown(field)
      }
    }
    let change: JobChange
    switch kind {
    case 1: change = .run
    case 2: change = .stop
    case 3: change = .coverNewNodes
    case 4: change = .advance(to: time)
    case 5: change = .wait(run: run, reason: text, isHeld: isHeld)
    case 6: change = .start(run: run, assignments)
    case 7: change = .endTask(try TaskID(reading: task), taskPhase, message: text)
    case 8: change = .finish(run: run, runPhase, reason: text)
    case 9: change = .observe(service: text, servers: servers)
    case 10: change = .repeatElsewhere(run: run)
    default: throw .unknownKind(UInt64(kind.magnitude))
    }
    return .job(try name.required("a job's name"), change)
  }
}

extension JobState: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.repeated(1, runs)
    writer.field(2, lastNumber)
    writer.field(3, revision)
    writer.repeated(4, coveredNodes)
    writer.field(5, schedule)
    writer.field(6, anchor)
    writer.field(7, cursor)
    writer.repeated(8, gaps)
    writer.field(9, isAfterRecovery)
    writer.field(115, ingressGeneration)
    writer.repeated(116, observed)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    while let field = try reader.next() {
      switch field {
      case 1: runs.append(try reader.record())
      case 2: lastNumber = try reader.int()
      case 3: revision = try reader.uint()
      case 4: coveredNodes.append(try reader.string())
      case 5: schedule = try reader.record()
      case 6: anchor = try reader.int64()
      case 7: cursor = try reader.int64()
      case 8: gaps.append(try reader.record())
      case 9: isAfterRecovery = try reader.bool()
      case 115: ingressGeneration = try reader.uint()
      case 116: observed.append(try reader.record())
      default: throw reader.unknown(field)
      }
    }
  }
}

extension JobState.ObservedService: WireCodable {
  func encode(into writer: inout WireWriter) {
    writer.field(1, name)
    writer.repeated(2, servers)
  }

  init(from reader: inout WireReader) throws(WireError) {
    self.init(name: "", servers: [])
    while let field = try reader.next() {
      switch field {
      case 1: name = try reader.string()
      case 2: servers.append(try reader.string())
      default: throw reader.unknown(field)
      }
    }
  }
}

extension JobState.Gap: WireCodable {
  func encode(into writer: inout WireWriter) {
    writer.field(1, after)
    writer.field(2, through)
    writer.field(3, run)
  }

  init(from reader: inout WireReader) throws(WireError) {
    self.init(after: 0, through: 0, run: 0)
    while let field = try reader.next() {
      switch field {
      case 1: after = try reader.int64()
      case 2: through = try reader.int64()
      case 3: run = try reader.int()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension JobRun: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, number)
    writer.field(2, trigger)
    writer.field(3, due)
    writer.field(4, lastDue)
    writer.field(5, count)
    writer.field(6, phase)
    writer.field(7, reason)
    writer.field(8, wasHeld)
    writer.field(9, revision)
    writer.field(10, replicas)
    writer.field(11, startedMilliseconds)
    writer.field(12, endedMilliseconds)
    writer.repeated(13, tasks)
    writer.field(14, index)
    writer.field(115, cause)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(number: 0, trigger: .schedule, due: 0, phase: .waiting)
    count = 0
    while let field = try reader.next() {
      switch field {
      case 1: number = try reader.int()
      case 2: trigger = try reader.enumeration()
      case 3: due = try reader.int64()
      case 4: lastDue = try reader.int64()
      case 5: count = try reader.int()
      case 6: phase = try reader.enumeration()
      case 7: reason = try reader.string()
      case 8: wasHeld = try reader.bool()
      case 9: revision = try reader.uint()
      case 10: replicas = try reader.int()
      case 11: startedMilliseconds = try reader.int64()
      case 12: endedMilliseconds = try reader.int64()
      case 13: tasks.append(try reader.record())
      case 14: index = try reader.uint()
      case 115: cause = try reader.string()
      default: throw reader.unknown(field)
      }
    }
  }
}

extension JobTask: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, id)
    writer.field(2, slot)
    writer.field(3, node)
    writer.field(4, attempt)
    writer.field(5, phase)
    writer.field(6, message)
    writer.field(115, startedMilliseconds)
  }

  public init(from reader: inout WireReader) throws(WireError) {
    guard try reader.next() == 1 else { throw .malformed("a job's task without its identity") }
    self.init(id: try TaskID(reading: reader.uint()), slot: 0, node: "", attempt: 0)
    while let field = try reader.next() {
      switch field {
      case 2: slot = try reader.int()
      case 3: node = try reader.string()
      case 4: attempt = try reader.int()
      case 5: phase = try reader.enumeration()
      case 6: message = try reader.string()
      case 115: startedMilliseconds = try reader.int64()
      default: throw reader.unknown(field)
      }
    }
  }
}
