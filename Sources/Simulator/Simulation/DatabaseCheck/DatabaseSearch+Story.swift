import Cluster
import Timing

// MARK: Counterexamples

extension DatabaseSearch {
  /// One line for each event that changes more than what the nodes know.
  mutating func story(of events: [Event], from start: DatabaseSearchState) -> [String] {
    var lines: [String] = []
    var state = start
    for event in events {
      let next = apply(event, to: state)
      if let text = describe(event, from: state, to: next) { lines.append("\(lines.count + 1). \(text)") }
      state = next
    }
    return lines
  }

  private mutating func describe(
    _ event: Event, from state: DatabaseSearchState, to next: DatabaseSearchState
  )
    -> String?
  {
    func name(_ node: UInt8) -> String { CoreSteps.names[Int(node)] }
    func wal(_ node: UInt8) -> SmallWAL { next.nodes[Int(node)].server.wal }
    func step(_ node: UInt8) -> String {
      let action = core.processes[state.nodes[Int(node)].process].steps[0].action
      return "\(name(node)): \(action.step) of epoch \(action.epoch)"
    }
    let acknowledgement = next.truth.acknowledged == state.truth.acknowledged ? "" : ", acknowledged"
    switch event {
    case .act(.step, let node):
      var scratch = state
      let result = performStep(on: Int(node), isProven: true, &scratch)
      return "\(step(node)): \(result), with \(wal(node))\(acknowledgement)"
    case .act(.stream, let node): return "\(name(node)) receives \(wal(node))\(acknowledgement)"
    case .act(.observe, let node): return "\(name(node)) observes its server"
    case .act, .rest: return nil
    case .elect: return next.leader.map { "\(name($0)) leads" } ?? "the quorum is lost"
    case .decide:
      let intents = decision(in: state)?.intents ?? []
      return intents.isEmpty ? nil : "the leader commits: " + intents.map(\.summary).joined(separator: "; ")
    case .jump(let level): return "\(CoreSteps.jump(level).milliseconds / 1_000) s pass"
    case .start(let node): return "\(name(node)) starts"
    case .heal: return "the links heal"
    case .resume(let activity, let node): return "the delay of \(activity) on \(name(node)) ends"
    case .commit(let node): return "a client commits on \(name(node)): \(wal(node))\(acknowledgement)"
    case .crash(let node): return "\(name(node)) loses its power"
    case .killManager(let node): return "the manager on \(name(node)) is killed"
    case .killServer(let node): return "the server on \(name(node)) crashes"
    case .cut(let links):
      let cut = ["b<->c", "a<->c", "a<->b"].enumerated().filter { links & 1 << $0.offset != 0 }
      return "cut \(cut.map(\.element).joined(separator: ", "))"
    case .snapshot(let node): return "a snapshot of \(name(node)) is taken, with \(wal(node))"
    case .revert(let node): return "\(name(node)) is reverted to \(wal(node))"
    case .switchover: return "an operator asks for a switchover"
    case .takeOver(let node): return "an operator promotes \(name(node)) and accepts lost commits"
    case .relax: return "an operator deploys a time for relax_after"
    case .fail(let node, let hasEffect):
      return "\(step(node)) fails \(hasEffect ? "after" : "before") its effect"
    case .delay(let activity, let node): return "a delay of \(activity) on \(name(node)) begins"
    case .endFaults: return "all nodes return, the links heal and the delays end"
    }
  }
}
