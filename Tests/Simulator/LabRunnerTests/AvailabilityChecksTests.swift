import Testing

@testable import LabRunner

@Suite("Limits on failed requests, outages and gaps in the writes")
struct AvailabilityChecksTests {
  /// A run of 100 s with a visit, a write and a healthy status each second, except at the given times.
  private struct Run {
    var faults: [Disturbance] = []
    var calls: [ClientHistory.Call] = []
    var failing: Range<Int> = 0..<0
    var hanging: Range<Int> = 0..<0
    var unwritten: Range<Int> = 0..<0
    var unhealthy: Range<Int> = 0..<0
    var serving = Zone.data
    var rolloutEnds: [Double] = []
    var converged: Double?
    var isPlone = false
    var relaxAfter = 5.0

    var failed: [Finding.Check] {
      var history = ClientHistory()
      history.disturbances = faults
      history.calls = calls
      history.rolloutEnds = rolloutEnds
      history.converged = converged
      for second in 0..<100 {
        let time = Double(second)
        if !hanging.contains(second) {
          let error = failing.contains(second) ? "503" : nil
          history.visits += Zone.data.map { .init(zone: $0, began: time, ended: time, error: error) }
        }
        if !unwritten.contains(second) {
          history.writes.append(
            .init(zone: .a, rows: second...second, sent: time, answered: time, timeline: 1))
        }
        let isHealthy = !unhealthy.contains(second)
        history.observations += Zone.allCases.map {
          .init(zone: $0, time: time, isReplicated: isHealthy, hasConverged: isHealthy, serving: serving)
        }
      }
      let limits = ClientChecks.Limits(
        recovery: isPlone ? 60 : 15, taskStart: 10, needsDatabase: isPlone, relaxAfter: relaxAfter)
      return ClientChecks(history: history, limits: limits).findings.map(\.check)
    }
  }

  private static func fault(_ cause: Disturbance.Cause, _ zones: Set<Zone>, _ times: ClosedRange<Double>)
    -> Disturbance
  {
    Disturbance(
      zones: zones, began: times.lowerBound, ended: times.upperBound,
      affectsWeb: [.power, .link, .internet].contains(cause), cause: cause)
  }

  private static func call(_ disruption: Disturbance.Disruption, at time: Double, drained: Int? = nil)
    -> ClientHistory.Call
  {
    .init(
      zone: .c, summary: "", called: time, returned: time, result: .done,
      writes: drained.map { [ClientHistory.register(drained: .b): $0] }, disruption: disruption)
  }

  @Test("an undisturbed run passes, and fails with one failed request, a hang or a gap")
  func undisturbed() {
    #expect(Run().failed == [])
    #expect(Run(failing: 30..<31).failed == [.noFailedRequest])
    #expect(Run(hanging: 30..<38).failed == [.shortOutage])
    #expect(Run(unwritten: 30..<38).failed == [.shortWriteGap])
    #expect(Run(unwritten: 90..<100).failed == [.shortWriteGap])
  }

  @Test("the time to recover from a power cut counts anew when a manager that failed in it returns")
  func recoveryWithoutManager() {
    func failed(managerDown: ClosedRange<Double>, at second: Int) -> [Finding.Check] {
      let faults = [Self.fault(.power, [.a], 10...20), Self.fault(.manager, [.a], managerDown)]
      return Run(faults: faults, failing: second..<second + 1, unhealthy: 10..<60).failed
    }
    #expect(failed(managerDown: 22...30, at: 44) == [])
    #expect(failed(managerDown: 22...30, at: 46) == [.noFailedRequest])
    #expect(failed(managerDown: 36...40, at: 44) == [.noFailedRequest])
  }

  @Test("a fault excuses failed requests until the observed recovery, and not for ever")
  func recovery() {
    let cut = [Self.fault(.link, [.a, .b], 10...20)]
    #expect(Run(faults: cut, failing: 30..<31, unhealthy: 10..<30).failed == [])
    #expect(Run(faults: cut, failing: 30..<31, unhealthy: 10..<24).failed == [.noFailedRequest])
    #expect(Run(faults: cut, failing: 40..<41, unhealthy: 10..<100).failed == [.noFailedRequest])
    #expect(
      Run(faults: cut, failing: 30..<31, unhealthy: 10..<30, converged: 25).failed == [.noFailedRequest])
  }

  @Test(
    "only a site that needs the database may fail for a fault of a manager, and none for one of the purges")
  func causes() {
    let manager = [Self.fault(.manager, [.a], 10...40)]
    #expect(Run(faults: manager, failing: 30..<31).failed == [.noFailedRequest])
    #expect(Run(faults: manager, failing: 30..<31, isPlone: true).failed == [])
    let purges = [Self.fault(.server, [.a], 10...40)]
    #expect(Run(faults: purges, failing: 30..<31, isPlone: true).failed == [.noFailedRequest])
  }

  @Test(
    "a drain, switchover, restart, reinit or pause excuses no failed request and no long gap",
    arguments: [Disturbance.Disruption.database, .failover, .pause])
  func planned(disruption: Disturbance.Disruption) {
    var run = Run(calls: [Self.call(disruption, at: 29)], unhealthy: 29..<60, isPlone: true)
    run.unwritten = 30..<33
    #expect(run.failed == [])
    run.failing = 30..<31
    run.unwritten = 30..<40
    #expect(run.failed == [.noFailedRequest, .shortWriteGap])
  }

  @Test("a stop-first deployment explains an outage only until its rollout ends", arguments: [false, true])
  func rollouts(isPlone: Bool) {
    func failed(ends: [Double]) -> [Finding.Check] {
      Run(calls: [Self.call(.web, at: 5)], failing: 30..<51, rolloutEnds: ends, isPlone: isPlone).failed
    }
    #expect(failed(ends: []) == [])
    #expect(failed(ends: [4, 48]) == [])
    #expect(failed(ends: [20, 55]) == [.noFailedRequest, .shortOutage])
  }

  @Test(
    "writes resume within the documented time and 5 s",
    arguments: [
      (Disturbance.Cause.power, Zone.a, 7), (.power, .b, 10), (.power, .c, 7), (.postgresCrashed, .a, 12),
      (.postgresHung, .a, 17), (.postgresHung, .b, 10), (.manager, .a, 7), (.internet, .a, 7),
      (.server, .a, 7),
    ])
  func writes(cause: Disturbance.Cause, zone: Zone, limit: Int) {
    let faults = [Self.fault(cause, [zone], 10...60)]
    #expect(Run(faults: faults, unwritten: 11..<10 + limit).failed == [])
    #expect(Run(faults: faults, unwritten: 11..<11 + limit).failed == [.shortWriteGap])
  }

  @Test("a primary that is cut off is replaced sooner than a secondary is given up")
  func cuts() {
    let between = [Zone.b, .b].map { Self.fault(.link, [.a, $0], 10...60) }
    let all = between + [Zone.c, .c].map { Self.fault(.link, [.a, $0], 10...60) }
    #expect(Run(faults: between, unwritten: 11..<19).failed == [])
    #expect(Run(faults: all, unwritten: 11..<19).failed == [.shortWriteGap])
    #expect(Run(faults: between, unwritten: 11..<60, relaxAfter: .infinity).failed == [])
  }

  @Test("an outage may last while tasks start only if all were in the failed zone")
  func outages() {
    let faults = [Self.fault(.power, [.a], 10...60)]
    #expect(Run(faults: faults, failing: 11..<17).failed == [])
    #expect(Run(faults: faults, failing: 11..<18).failed == [.shortOutage])
    #expect(Run(faults: faults, failing: 11..<25, serving: [.a]).failed == [])
    #expect(Run(faults: faults, failing: 11..<26, serving: [.a]).failed == [.shortOutage])
  }

  @Test("a second zone lifts the limits until it has recovered, or while it is drained")
  func twoZones() {
    let loss = Self.fault(.power, [.a], 30...60)
    var run = Run(faults: [Self.fault(.power, [.b], 10...20), loss], failing: 31..<50, unwritten: 31..<50)
    run.isPlone = true
    run.unhealthy = 10..<65
    #expect(run.failed == [])
    run.unhealthy = 10..<25
    #expect(run.failed == [.shortOutage, .shortWriteGap])
    run.calls = [Self.call(.database, at: 5, drained: 1)]
    #expect(run.failed == [])
    run.calls.append(Self.call(.none, at: 15, drained: 0))
    #expect(run.failed == [.shortOutage, .shortWriteGap])
  }

  @Test("a pause excuses a missing failover until the resume, and a reinit until the copy is in sync")
  func withoutFailover() {
    var run = Run(faults: [Self.fault(.power, [.a], 30...60)], unwritten: 31..<50)
    run.calls = [Self.call(.pause, at: 5)]
    #expect(run.failed == [])
    run.calls.append(Self.call(.resume, at: 20))
    #expect(run.failed == [.shortWriteGap])
    run.calls = [Self.call(.failover, at: 5)]
    run.unhealthy = 5..<65
    #expect(run.failed == [])
    run.unhealthy = 5..<20
    #expect(run.failed == [.shortWriteGap])
  }
}
