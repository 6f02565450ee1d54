import Testing

@testable import LabRunner

@Suite("Reverts and an operator's choice in a real run's history")
struct RevertChecksTests {
  /// Zone a acknowledges row N at N seconds, and the database is seen in sync until `replicated`.
  private static func history(rows: Int, replicated: Int) -> ClientHistory {
    var history = ClientHistory()
    history.writes = (1...rows).map {
      .init(zone: .a, rows: $0...$0, sent: Double($0) - 0.1, answered: Double($0), timeline: 1)
    }
    history.observations = (1...replicated).map {
      .init(zone: .a, time: Double($0), isReplicated: true, hasConverged: true, serving: Zone.data)
    }
    return history
  }

  private static func checks(_ history: ClientHistory) -> ClientChecks {
    ClientChecks(history: history, limits: .init(recovery: 15, taskStart: 10, needsDatabase: false))
  }

  private static func choice(of zone: Zone, at time: Double, _ result: ClientHistory.Call.Result = .done)
    -> ClientHistory.Call
  {
    .init(zone: .c, summary: "takeOver", called: time, returned: time, result: result, chosenCopy: zone)
  }

  @Test("a revert excuses no lost row, and a choice only those that its copy may lack")
  func lostRows() {
    var history = Self.history(rows: 30, replicated: 20)
    history.reverts = [.init(zone: .a, snapshot: 10...11, time: 25)]
    func loses(_ rows: ClosedRange<Int>, _ calls: ClientHistory.Call...) -> Bool {
      history.calls = calls
      return Self.checks(history).lostRows(stored: Set(1...30).subtracting(rows), on: .a) != nil
    }
    #expect(loses(11...24))
    #expect(loses(11...24, Self.choice(of: .a, at: 26, .refused)))
    #expect(!loses(11...24, Self.choice(of: .a, at: 26)))
    #expect(loses(6...24, Self.choice(of: .a, at: 26)))
    #expect(loses(11...27, Self.choice(of: .a, at: 26)))
    #expect(loses(11...24, Self.choice(of: .b, at: 26)))
    #expect(!loses(21...24, Self.choice(of: .b, at: 26)))
  }

  @Test("only a chosen copy may go on with an older timeline")
  func olderTimeline() {
    var history = Self.history(rows: 3, replicated: 1)
    history.writes[1].zone = .b
    history.writes[1].timeline = 2
    #expect(Self.checks(history).findings.map(\.check) == [.oneWriter])
    history.calls = [Self.choice(of: .a, at: 2.5)]
    #expect(Self.checks(history).findings == [])
  }

  @Test("a revert is survivable if the log knows of later rows, and the last one is over")
  func survivable() {
    var history = Self.history(rows: 30, replicated: 20)
    #expect(history.isSurvivable(.init(zone: .a, snapshot: 10...11, time: 25)))
    #expect(!history.isSurvivable(.init(zone: .a, snapshot: 18...19, time: 25)))
    #expect(history.isSurvivable(.init(zone: .c, snapshot: 18...19, time: 25)))
    history.reverts = [.init(zone: .b, snapshot: 1...2, time: 19)]
    #expect(!history.isSurvivable(.init(zone: .a, snapshot: 10...11, time: 25)))
    history.reverts[0].time = 15
    #expect(history.isSurvivable(.init(zone: .a, snapshot: 10...11, time: 25)))
  }
}
