import Cluster
import Timing

extension RandomValues {
  mutating func job() -> Job {
    var job = Job(
      schedule: optional { $0.schedule() }, runsOnDeploy: bool(), skipsRunning: bool(),
      startDeadline: duration())
    job.timeLimit = optional { $0.duration() }
    job.runsAfterIngressMove = optional { $0.bool() }
    job.runsAfterOutageOf = optional { [$0.text(), $0.text()] }
    job.isAwaited = optional { $0.bool() }
    return job
  }

  mutating func schedule() -> Schedule {
    let zone = TimeZoneRules(name: "Europe/Berlin", rule: "CET-1CEST,M3.5.0,M10.5.0/3")!
    let text = ["0 4 * * *", "*/5 * * * * *", "@daily", "@every 90s"][below(4)]
    return try! Schedule(text, defaultZone: bool() ? zone : .utc)
  }

  mutating func jobChange() -> JobChange {
    switch below(10) {
    case 0: .run
    case 1: .stop
    case 2: .advance(to: int64())
    case 3: .coverNewNodes
    case 4: .wait(run: int(), reason: .restoring(failure()), isHeld: bool())
    case 5: .start(run: int(), list { $0.assignment() })
    case 6: .endTask(taskID(), raw(5), message: failure())
    case 7: .observe(service: text(), servers: list { $0.text() })
    case 8: .repeatElsewhere(run: int())
    default: .finish(run: int(), raw(8), reason: .restoring(failure()))
    }
  }
}
