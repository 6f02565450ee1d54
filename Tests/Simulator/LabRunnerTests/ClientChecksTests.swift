import Testing

@testable import LabRunner

@Suite("Checks of a real run's history")
struct ClientChecksTests {
  private static func checks(_ fill: (inout ClientHistory) -> Void) -> ClientChecks {
    var history = ClientHistory()
    fill(&history)
    return ClientChecks(history: history, limits: .init(recovery: 15, taskStart: 10, needsDatabase: false))
  }

  private static func failed(_ fill: (inout ClientHistory) -> Void) -> [Finding.Check] {
    checks(fill).findings.map(\.check)
  }

  private static func write(_ zone: Zone, _ row: Int, _ times: ClosedRange<Double>, timeline: Int?)
    -> ClientHistory.Write
  {
    .init(zone: zone, rows: row...row, sent: times.lowerBound, answered: times.upperBound, timeline: timeline)
  }

  @Test("only an acknowledged row can be lost")
  func lostRows() {
    let checks = Self.checks {
      $0.writes = [Self.write(.a, 1, 0...1, timeline: 1), Self.write(.a, 2, 1...2, timeline: nil)]
    }
    #expect(checks.lostRows(stored: [1], on: .b) == nil)
    #expect(checks.lostRows(stored: [2], on: .b)?.check == .noLostRow)
  }

  @Test("an old primary may answer late, but may not take a write after its successor has")
  func twoWriters() {
    let successor = Self.write(.b, 1, 5...6, timeline: 2)
    #expect(Self.failed { $0.writes = [successor, Self.write(.a, 2, 4...9, timeline: 1)] } == [])
    #expect(Self.failed { $0.writes = [successor, Self.write(.a, 2, 7...8, timeline: 1)] } == [.oneWriter])
    #expect(Self.failed { $0.writes = [successor, Self.write(.a, 2, 1...2, timeline: 2)] } == [.oneWriter])
  }

  @Test("a stale page fails the run if its zone claims to be fresh, or if it stays stale")
  func stalePages() {
    func history(claimsFresh: Bool, freshIn: [Zone]) -> ClientChecks {
      Self.checks {
        $0.pages = [.init(path: "/x", changed: 1, isPurged: true, freshIn: freshIn)]
        $0.staleReads = [.init(zone: .b, path: "/x", began: 20, age: 19, claimsFresh: claimsFresh)]
      }
    }
    #expect(history(claimsFresh: true, freshIn: [.a, .b]).findings.map(\.check) == [.noStalePage])
    #expect(history(claimsFresh: false, freshIn: [.a, .b]).findings == [])
    #expect(history(claimsFresh: false, freshIn: [.a, .b]).pageNotSeenFresh(purgedBy: 30) == nil)
    #expect(history(claimsFresh: false, freshIn: [.a]).pageNotSeenFresh(purgedBy: 30)?.check == .noStalePage)
  }

  @Test("a lab is used again only after a run that passed and left no fault")
  func reuse() {
    func isReusable(_ change: (inout LabOutcome) -> Void) -> Bool {
      var outcome = LabOutcome()
      outcome.isIntact = true
      outcome.history.converged = 30
      outcome.history.disturbances = [Disturbance(zones: [.a], began: 1, ended: 2, affectsWeb: true)]
      change(&outcome)
      return outcome.leavesLabReusable
    }
    #expect(isReusable { _ in })
    #expect(!isReusable { $0.findings = [Finding(.lab, "failed")] })
    #expect(!isReusable { $0.history.disturbances[0].ended = nil })
    #expect(!isReusable { $0.history.converged = nil })
    #expect(!isReusable { $0.isIntact = false })
  }

  @Test("a read may see a write that timed out, but not one that was refused or overwritten")
  func linearizability() {
    func failed(_ result: ClientHistory.Call.Result, read: Int) -> [Finding.Check] {
      Self.failed {
        $0.initialRegisters = ["web": 3]
        $0.calls = [
          .init(zone: .a, summary: "scale", called: 1, returned: 2, result: result, writes: ["web": 5]),
          .init(zone: .b, summary: "read", called: 3, returned: 4, result: .done, reads: ["web": read]),
        ]
      }
    }
    #expect(failed(.done, read: 5) + failed(.unknown, read: 5) + failed(.unknown, read: 3) == [])
    #expect(failed(.done, read: 3) + failed(.refused, read: 5) == [.linearizable, .linearizable])
  }

  @Test("a node repeats failed work, but completed work only if it lost power right afterwards")
  func work() {
    func failed(_ end: String, _ disturbances: Disturbance...) -> [Finding.Check] {
      Self.failed { history in
        history.disturbances = disturbances
        history.tasks = ["start", end, "start"].enumerated().map {
          .init(time: Double($0) * 20, event: $1, zone: .a, service: "work", slot: "1", task: "t\($0 / 2)")
        }
      }
    }
    func fault(_ cause: Disturbance.Cause, in zone: Zone, at time: Double) -> Disturbance {
      Disturbance(zones: [zone], began: time, ended: time + 1, affectsWeb: true, cause: cause)
    }
    #expect(failed("failure") == [])
    #expect(failed("success") == [.jobRuns])
    #expect(failed("success", fault(.power, in: .a, at: 21)) == [])
    #expect(failed("success", fault(.power, in: .a, at: 10)) == [.jobRuns])
    #expect(failed("success", fault(.power, in: .a, at: 33)) == [.jobRuns])
    #expect(failed("success", fault(.power, in: .b, at: 21)) == [.jobRuns])
    #expect(failed("success", fault(.link, in: .a, at: 21)) == [.jobRuns])
  }
}
