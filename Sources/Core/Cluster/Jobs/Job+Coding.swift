import Timing
public import WireFormat

/// The payload of `Intent.job`: one flat record with the job's name and the change's fields.
struct JobIntent: WireRecord {
  static let blank = Self(name: .blank, change: .blank)

  var name: ServiceName
  var change: JobChange

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name, required: "a job's name")
    change.describe(to: &coder)
  }
}

extension JobState: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &runs)
    coder.field(2, &lastNumber)
    coder.field(3, &revision)
    coder.field(4, &coveredNodes)
    coder.field(5, &schedule)
    coder.field(6, &anchor)
    coder.field(7, &cursor)
    coder.field(8, &gaps)
    coder.field(9, &isAfterRecovery)
    coder.field(115, &ingressGeneration)
    coder.field(116, &observed)
    coder.field(117, &rollback)
  }
}

extension JobState.SharedRollback: WireRecord {
  static let blank = Self(service: .blank, index: 0)

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service, required: "a service's name")
    coder.field(2, &index)
  }
}

extension JobState.ObservedService: WireRecord {
  static let blank = Self(name: "", servers: [])

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &servers)
  }
}

extension JobState.Gap: WireRecord {
  static let blank = Self(after: 0, through: 0, run: 0)

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &after)
    coder.field(2, &through)
    coder.field(3, &run)
  }
}

extension JobRun: WireRecord {
  public static let blank = Self(number: 0, trigger: .schedule, due: 0, phase: .waiting)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &number)
    coder.field(2, &trigger)
    coder.field(3, &due)
    coder.field(4, &lastDue)
    coder.field(5, &count)
    coder.field(6, &phase)
    coder.field(7, &reason)
    coder.field(8, &wasHeld)
    coder.field(9, &revision)
    coder.field(10, &replicas)
    coder.field(11, &startedMilliseconds)
    coder.field(12, &endedMilliseconds)
    coder.field(13, &tasks)
    coder.field(14, &index)
    coder.field(115, &cause)
  }
}

extension JobTask: WireRecord {
  public static let blank = Self(id: TaskID(0), slot: 0, node: "", attempt: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id, required: "a task's identity")
    coder.field(2, &slot)
    coder.field(3, &node)
    coder.field(4, &attempt)
    coder.field(5, &phase)
    coder.field(6, &message)
    coder.field(115, &startedMilliseconds)
  }
}

extension JobTask.Phase: WireRepresentable {}
extension JobRun.Phase: WireRepresentable {}
extension JobRun.Trigger: WireRepresentable {}

extension JobChange: WireRecord {
  public static let blank = run

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a change of a job", tag: .signed(field: 2)) {
      $0.add(1, .run)
      $0.add(2, .stop)
      $0.add(3, .coverNewNodes)
      $0.add(4, at: 3, Self.advance) { if case .advance(let time) = $0 { time } else { nil } }
      $0.add(5, at: 4, 5, 6, Self.wait) {
        if case .wait(let run, let reason, let isHeld) = $0 { (run, reason, isHeld) } else { nil }
      }
      $0.add(6, at: 4, 7, Self.start) {
        if case .start(let run, let assignments) = $0 { (run, assignments) } else { nil }
      }
      $0.add(7, at: 5, 8, 9, { .endTask($1, $2, message: $0) }) {
        if case .endTask(let task, let phase, let message) = $0 { (message, task, phase) } else { nil }
      }
      $0.add(8, at: 4, 5, 10, { .finish(run: $0, $2, reason: $1) }) {
        if case .finish(let run, let phase, let reason) = $0 { (run, reason, phase) } else { nil }
      }
      $0.add(9, at: 5, 115, Self.observe) {
        if case .observe(let service, let servers) = $0 { (service, servers) } else { nil }
      }
      $0.add(10, at: 4, Self.repeatElsewhere) { if case .repeatElsewhere(let run) = $0 { run } else { nil } }
    }
  }
}
