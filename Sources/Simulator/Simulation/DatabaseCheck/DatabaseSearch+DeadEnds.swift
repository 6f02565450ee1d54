import Cluster

// MARK: Dead ends

extension DatabaseSearch {
  /// Ends all faults and lets the cluster run. It must become healthy, or come to rest with a problem of which each named
  /// command makes it so. Returns the events that lead to a violation; nil if there is none.
  mutating func deadEnd(from state: DatabaseSearchState) -> [Event]? {
    let healed = apply(.endFaults, to: state)
    return (violation == nil ? deadEnd(afterHealing: healed) : []).map { [.endFaults] + $0 }
  }

  private mutating func deadEnd(afterHealing start: DatabaseSearchState) -> [Event]? {
    var state = start
    var events: [Event] = []
    var path: [Fingerprint] = []
    var rests: [(state: DatabaseSearchState, events: Int)] = []
    while true {
      let fingerprint = state.fingerprint
      // A state that an earlier path has passed leads to health, or the search would have ended.
      guard healed.insert(fingerprint) || path.contains(fingerprint) else { return nil }
      var event = Event.jump(level: UInt8(DatabaseSearchBounds.jumps.count))
      if let next = activities(in: state, firstOnly: true).first {
        event = next
      } else if isHealthy(state) {
        return nil
      } else if let first = rests.first(where: { $0.state == state }) {
        return deadEnd(whileWaiting: state).map { events.prefix(first.events) + $0 }
      } else {
        rests.append((state, events.count))
      }
      path.append(fingerprint)
      events.append(event)
      state = apply(event, to: state)
      if events.count > Self.longestHealing { violate(.databaseHasWayOut, "the cluster never comes to rest") }
      if violation != nil { return events }
    }
  }

  private static let longestHealing = 1_000

  /// Time changes nothing in this state.
  private mutating func deadEnd(whileWaiting state: DatabaseSearchState) -> [Event]? {
    let named = remedies(in: state)
    guard !named.isEmpty, state.budget.remedies > 0, state.truth.mayNeedOperator else {
      let reason =
        named.isEmpty
        ? "the status names no command"
        : state.budget.remedies == 0 ? "the named command has not helped" : "no copy has lost anything"
      violate(
        .databaseHasWayOut,
        "the database stays \(core.database(in: state.state).mode.summary), and \(reason): "
          + "\(problems(in: state).map(\.message.encoded))")
      return []
    }
    waits += 1
    for event in named {
      let next = apply(event, to: state)
      if next.state == state.state {
        violate(.databaseHasWayOut, "the command that the status names is refused")
      }
      if let events = violation == nil ? deadEnd(afterHealing: next) : [] { return [event] + events }
    }
    return nil
  }

  /// Whether the database serves and is replicated, both in the log and in fact.
  func isHealthy(_ state: DatabaseSearchState) -> Bool {
    guard case .sync(let name, _) = core.database(in: state.state).mode,
      let primary = CoreSteps.names.firstIndex(of: name), let standby = state.streamName(of: 1 - primary)
    else { return false }
    return state.nodes[primary].server.waits(for: standby)
  }
}
