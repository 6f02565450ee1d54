import Simulation
import Testing
import Timing

@Suite("The check for linearizability")
struct LinearizabilityTests {
  private typealias Operation = RegisterHistory.Operation

  private func operation(_ kind: RegisterHistory.Kind, from called: Int, to returned: Int?) -> Operation {
    Operation(
      kind, called: .origin + .milliseconds(called),
      returned: returned.map { .origin + .milliseconds($0) } ?? .never)
  }

  /// The definition itself: every order is tried.
  private func hasOrder(_ operations: [Operation], from value: Int) -> Bool {
    operations.isEmpty
      || operations.indices.contains { first in
        var rest = operations
        let operation = rest.remove(at: first)
        guard rest.allSatisfy({ $0.returned >= operation.called }) else { return false }
        return switch operation.kind {
        case .write(let written): hasOrder(rest, from: written)
        case .read(let found): found == value && hasOrder(rest, from: value)
        }
      }
  }

  @Test("agrees with brute force on small histories")
  func againstDefinition() {
    var random = RandomSource(seed: 1)
    var possible = 0
    for _ in 0..<20_000 {
      let operations = (0..<random.int(2...8)).map { _ in
        let called = random.int(0...20)
        let value = random.int(0...2)
        let returned = called + random.int(0...10)
        if random.chance(45) { return operation(.read(value), from: called, to: returned) }
        return operation(.write(value), from: called, to: random.chance(25) ? nil : returned)
      }
      let isPossible = hasOrder(operations, from: 0)
      let verdict = RegisterHistory(initial: 0, operations: operations).verdict()
      #expect((verdict == .linearizable) == isPossible, "\(operations)")
      if isPossible { possible += 1 }
    }
    #expect((4_000...16_000).contains(possible))
  }

  @Test("finds a stale read behind many writes that were never answered")
  func manyUnanswered() {
    let unanswered = (0..<60).map { operation(.write(1 + $0 % 6), from: $0, to: nil) }
    let reads = [operation(.read(3), from: 100, to: 101), operation(.read(0), from: 102, to: 103)]
    let history = RegisterHistory(initial: 0, operations: unanswered + reads)
    #expect(history.verdict(limit: 100) == .impossible(after: reads[1].returned))
  }
}
