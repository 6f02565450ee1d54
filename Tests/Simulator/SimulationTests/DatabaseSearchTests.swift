import Simulation
import TestTraits
import Testing

@Suite("Exhaustive search of the database protocol", .slow)
struct DatabaseSearchTests {
  private func search(_ change: (inout DatabaseSearchBounds.Budget) -> Void) -> DatabaseSearch {
    var bounds = DatabaseSearchBounds()
    change(&bounds.budget)
    var search = DatabaseSearch(bounds)
    while search.advance(1_000) {}
    #expect(search.counterexample == nil, "\(search.counterexample?.violation ?? "")")
    #expect(search.isComplete)
    return search
  }

  @Test("without a revert no commit is lost, and the healed cluster never waits for an operator")
  func withoutReverts() {
    let search = search {
      $0.commits = 1
      $0.crashes = 2
    }
    #expect(search.distinct > 1_000)
    #expect(search.excusedStates == 0)
    #expect(search.waits == 0)
  }

  @Test("with a revert the search meets both a wait for an operator and the loss that cannot be detected")
  func withRevert() {
    let search = search {
      $0.commits = 1
      $0.crashes = 2
      $0.reverts = 1
    }
    #expect(search.waits > 0)
    #expect(search.excusedStates > 0)
  }

  @Test("equal bounds give equal searches")
  func deterministic() {
    let counts = (0..<2).map { _ in
      let search = search {
        $0.commits = 1
        $0.crashes = 1
        $0.reverts = 1
      }
      return [search.distinct, search.distinctHealing, search.depth]
    }
    #expect(counts[0] == counts[1])
  }

  @Test("bounds that cannot be searched are refused with the reason, and no slice has such")
  func diagnostics() {
    var bounds = DatabaseSearchBounds()
    bounds.budget.commits = 8
    #expect(bounds.diagnostic?.contains("commits") == true)
    bounds.budget.commits = 7
    bounds.budget.cuts = 4
    #expect(bounds.diagnostic?.contains("0 to 3") == true)
    #expect(
      (DatabaseSearchSlice.small + DatabaseSearchSlice.large).allSatisfy { $0.bounds.diagnostic == nil })
  }
}
