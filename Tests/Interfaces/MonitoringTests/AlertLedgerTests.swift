import APIDocuments
import ServerSupport
import Testing

@Suite("The ledger of alerts")
struct AlertLedgerTests {
  private var ledger = AlertLedger()
  private let lost = Finding("node:a", "node_lost", "node a is unreachable")

  private func pending(_ ledger: AlertLedger) -> [AlertLedger.Notice] {
    AlertLedger.notices(of: ledger.alerts, for: "hook")
  }

  @Test("a condition gives one alert, however often it is seen or briefly gone, and one notice of its end")
  mutating func once() {
    for (time, findings) in [
      (0, [lost]), (500, [lost]), (1_000, []), (2_000, [lost]), (3_000, []), (5_900, []),
    ] {
      _ = ledger.update(findings, at: Int64(time))
      #expect(pending(ledger).map(\.mark) == ["hook:firing"])
    }
    _ = ledger.update([], at: 6_000)
    #expect(pending(ledger).map(\.mark) == ["hook:firing", "hook:resolved"])
    #expect(ledger.update([lost], at: 7_000).count == 1 && ledger.alerts.count == 2)
  }

  @Test("a finding has to last without a break")
  mutating func held() {
    let slow = Finding("writes:db", "database_down", "down", holdMilliseconds: 1_000)
    for (time, findings) in [(0, [slow]), (900, []), (1_000, [slow]), (1_900, [slow])] {
      #expect(ledger.update(findings, at: Int64(time)).isEmpty)
    }
    #expect(ledger.update([slow], at: 2_000).count == 1)
  }

  @Test("a new leader does not repeat its predecessor's alert, and resolves it")
  mutating func handOver() {
    _ = ledger.update([lost], at: 0)
    ledger.markSent(pending(ledger)[0])
    var next = AlertLedger()
    next.merge(ledger.alerts, at: 1_000)
    next.note([], at: 1_000)
    #expect(next.update([lost], at: 9_000).isEmpty && pending(next).isEmpty)
    for time: Int64 in [10_000, 13_000] { _ = next.update([], at: time) }
    next.merge(ledger.alerts, at: 13_000)
    #expect(pending(next).map(\.mark) == ["hook:resolved"])
  }

  private func effect(_ key: String, _ severity: ProblemSeverity = .warning) -> Finding {
    var finding = Finding(key, key, "", holdMilliseconds: 30_000)
    finding.cause = lost.key
    finding.severity = severity
    return finding
  }

  /// Returns the keys of all alerts.
  private mutating func run(_ phases: [(seconds: Int64, findings: [Finding])]) -> [String] {
    var now: Int64 = 0
    for (seconds, findings) in phases {
      for _ in 0..<seconds {
        now += 1_000
        _ = ledger.update(findings, at: now)
      }
    }
    return ledger.alerts.map(\.key)
  }

  @Test("an alert stands for its effects, also under the next leader, but not for a later outage")
  mutating func effects() {
    let first = [lost, effect("web", .critical)]
    let all = first + [effect("cache"), effect("blog", .critical)]
    #expect(run([(200, first), (40, all)]) == ["node:a", "blog"])
    #expect(ledger.alerts[0].severity == .critical)
    var next = AlertLedger()
    next.merge(ledger.alerts, at: 240_000)
    for second: Int64 in 240..<400 { _ = next.update(all, at: second * 1_000) }
    #expect(next.alerts == ledger.alerts)
  }

  @Test("an effect has two minutes to recover after its cause", arguments: [100, 130] as [Int64])
  mutating func recovery(seconds: Int64) {
    let keys = run([(10, [lost, effect("web")]), (seconds, [effect("web")]), (5, [])])
    #expect(keys == (seconds < 120 ? ["node:a"] : ["node:a", "web"]) && ledger.openKeys.isEmpty)
  }

  @Test("a warning stands for an outage only if it has told of it", arguments: [0, 20] as [Int64])
  mutating func escalation(secondsBefore: Int64) {
    var kill = Finding("tasks:web", "out_of_memory", "killed")
    var down = effect("web", .critical)
    kill.topic = "service:web"
    down.topic = "service:web"
    down.summary = "down"
    _ = run([(secondsBefore, [kill]), (40, [kill, down])])
    #expect(ledger.alerts.map(\.summary) == (secondsBefore == 0 ? ["killed; down"] : ["killed", "down"]))
    #expect(ledger.alerts.last?.severity == .critical)
  }

  @Test("an outage whose cause changes is timed as a whole")
  mutating func changingCause() {
    #expect(run([(20, [effect("ingress", .critical)]), (15, [effect("web", .critical)])]) == ["web"])
  }

  @Test("ordinary work in the middle of an outage only stops its clock", arguments: [5, 15] as [Int64])
  mutating func interruptedByPlannedWork(rest: Int64) {
    var planned = effect("store", .critical)
    planned.isPlanned = true
    planned.holdMilliseconds = 600_000
    let keys = run([
      (20, [effect("ingress", .critical)]), (100, [planned]), (rest, [effect("web", .critical)]),
    ])
    #expect(keys == (rest == 5 ? [] : ["web"]))
  }

  @Test("short outages do not add up beside another stack's ordinary work")
  mutating func besidePlannedWork() {
    var planned = effect("blog", .critical)
    planned.isPlanned = true
    planned.holdMilliseconds = 600_000
    let round: [(seconds: Int64, findings: [Finding])] = [
      (30, [planned]), (15, [planned, effect("web", .critical)]),
    ]
    #expect(run(round + round + round).isEmpty)
  }

  @Test("the time of ordinary work does not count afterwards")
  mutating func afterPlannedWork() {
    var planned = effect("web", .critical)
    planned.isPlanned = true
    planned.holdMilliseconds = 600_000
    #expect(run([(300, [planned]), (25, [effect("web", .critical)])]).isEmpty)
  }

  @Test("a lost quorum that nobody was told of is not reported afterwards")
  mutating func unheardQuorum() {
    _ = ledger.update(quorum: Finding("quorum:a", AlertLedger.quorumKind, "no quorum"), at: 0)
    #expect(pending(ledger).count == 1)
    for time: Int64 in [1_000, 4_000] { _ = ledger.update([], at: time) }
    #expect(pending(ledger).isEmpty)
  }

  @Test("a ledger that is full of warnings still takes a critical alert")
  mutating func full() {
    let warnings = (0..<150).map { Finding("job:\($0)", "job_failed", "failed") }
    let keys = run([(35, warnings + [effect("web", .critical)])])
    #expect(keys.count == AlertLedger.capacity + 1 && keys.last == "web")
  }

  @Test("it is bounded, and old alerts do not return from a peer")
  mutating func bounded() {
    _ = ledger.update((0..<500).map { Finding("job:\($0)", "job_failed", "failed") }, at: 0)
    #expect(ledger.alerts.count == AlertLedger.capacity)
    for time: Int64 in [1_000, 4_000] { _ = ledger.update([], at: time) }
    let old = ledger.prune(at: 90_000_000)
    ledger.merge(old, at: 90_000_000)
    #expect(old.count == AlertLedger.capacity && ledger.alerts.isEmpty)
  }
}
