import StoreSimulation
import TestTraits
import Testing

@Suite("Simulations of the log store", .timeLimit(.minutes(2)), .timed(.blocking))
struct LogStoreSimulationTests {
  @Test("keep every invariant, and cover every kind of fault and damage", .slow)
  func range() {
    var counts = StoreCounts()
    for seed in 1...400 as ClosedRange<UInt64> {
      var simulation = LogStoreSimulation(seed: seed)
      let outcome = simulation.run()
      #expect(outcome.failure == nil, "seed \(seed)")
      counts = counts + outcome.counts
    }
    for kind in DiskFault.Kind.allCases { #expect(counts.faults[kind.rawValue, default: 0] > 40, "\(kind)") }
    for kind in Damage.Kind.allCases { #expect(counts.faults[kind.rawValue, default: 0] > 20, "\(kind)") }
    #expect(counts.faults["foreign stores", default: 0] > 20)
    #expect(counts.survived > 20 && counts.checkpoints > 100)
    #expect(counts.refused > 100 && counts.whole > 50 && counts.excepted > 5)
  }

  @Test("record a trace")
  func story() {
    var simulation = LogStoreSimulation(seed: 3, tellsStory: true, tellsCalls: true)
    let outcome = simulation.run()
    #expect(outcome.story.contains { $0.hasPrefix("opened with transaction 1:") })
    #expect(outcome.story.contains { $0.hasPrefix("  sync /store/raft.sqlite-wal") })
  }
}
