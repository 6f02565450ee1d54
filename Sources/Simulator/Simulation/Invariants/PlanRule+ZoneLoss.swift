import Cluster
import Control
import Manager
import Raft
import Timing

/// The forecast for a zone that the log has just marked as lost. Any change of the nodes or request ends the comparison.
struct PlannedZoneLoss: Sendable {
  /// The time in which a leader replaces the tasks of machines that are off.
  static let replacedWithin = Duration.seconds(15)

  let zone: String
  let index: Index
  let nodes: NodeMap
  let recoveries: UInt64
  let stops: [ServiceName]
  /// The services that have yet to get a task in another zone.
  var restarts: [ServiceName]
  /// Since when the zone has been off, and one leader has been in touch with all other machines.
  var isClear: (since: Instant, term: Term)?
}

// MARK: `Invariant.plansComeTrue`: the loss of a zone

extension ClusterSimulation {
  mutating func followZoneLoss(in state: State) {
    let lost = state.nodes.values.filter { $0.health == .lost }.map(\.name)
    guard lost == plans.lostNodes else {
      let isFurtherLoss = lost.count > plans.lostNodes.count
      plans.lostNodes = lost
      plans.zoneLoss = isFurtherLoss ? forecast(ofLosing: lost, in: state) : nil
      return
    }
    guard var loss = plans.zoneLoss else { return }
    plans.zoneLoss = nil
    guard state.nodes == loss.nodes, state.recoveries == loss.recoveries,
      invariants.changes.lastRequest <= loss.index, !state.hasOperationOnTasks()
    else { return }
    func runsElsewhere(_ name: ServiceName) -> Bool {
      state.tasks(of: name).contains { state.nodes[$0.node]?.zone != loss.zone }
    }
    if let name = loss.stops.first(where: runsElsewhere) {
      return violate(.plansComeTrue, "\(name) should stop with zone \(loss.zone), and gets a task elsewhere")
    }
    let restarts = loss.restarts.filter { !runsElsewhere($0) }
    loss.restarts = restarts
    plans.zoneLoss = loss
  }

  /// The forecast, or nil unless the nodes are one whole zone, and all tasks were in their places before its
  /// loss.
  private mutating func forecast(ofLosing lost: [String], in state: State) -> PlannedZoneLoss? {
    guard let zone = lost.first.flatMap({ state.nodes[$0]?.zone }),
      state.nodes.values.filter({ $0.zone == zone }).map(\.name) == lost,
      state.tasks.values.contains(where: { lost.contains($0.node) }), !state.hasOperationOnTasks()
    else { return nil }
    var before = state
    for node in lost {
      let proposal = Proposal(
        request: nil, origin: "controller/plan", wallClockMilliseconds: 0, intent: .health(node: node, .ready)
      )
      _ = before.apply(proposal, at: before.appliedIndex + 1)
    }
    var stops: [ServiceName] = []
    var restarts: [ServiceName] = []
    for stack in state.stacks where hasService(confinedTo: lost, inStack: stack, state) {
      let forecast = Forecast(stack: stack, in: before)
      guard forecast.wasSettled else { return nil }
      for (name, impact) in forecast.impacts(ofLosing: zone, keepsQuorum: true) where !state.isJob(name) {
        if impact == .restarts { restarts.append(name) } else { stops.append(name) }
      }
    }
    guard !stops.isEmpty || !restarts.isEmpty else { return nil }
    plans.tally.zoneLosses += 1
    return PlannedZoneLoss(
      zone: zone, index: state.appliedIndex, nodes: state.nodes, recoveries: state.recoveries, stops: stops,
      restarts: restarts)
  }

  /// Most stacks have no such service, which saves their forecast.
  private func hasService(confinedTo nodes: [String], inStack stack: String, _ state: State) -> Bool {
    state.services.keys.contains { name in
      guard name.stack == stack else { return false }
      let hosts = state.tasks(of: name).filter { !$0.isDone }.map(\.node)
      return !hosts.isEmpty && hosts.allSatisfy(nodes.contains)
    }
  }

  /// A service that should restart gets its task soon after nothing but the zone's loss is in the way.
  mutating func sampleZoneLoss() {
    guard var loss = plans.zoneLoss, !loss.restarts.isEmpty else { return }
    guard let leader, hasQuorum(leader), isOnlyFault(lossOf: loss.zone, leader: leader) else {
      plans.zoneLoss?.isClear = nil
      return
    }
    let term = machines[leader].status.term
    guard let clear = loss.isClear, clear.term == term else {
      loss.isClear = (since: now, term: term)
      plans.zoneLoss = loss
      return
    }
    guard now - clear.since > PlannedZoneLoss.replacedWithin, let state = newestState,
      // A task may have done its work just before the loss.
      let name = loss.restarts.first(where: { !state.tasks(of: $0).allSatisfy(\.isDone) })
    else { return }
    violate(.plansComeTrue, "\(name) should restart after the loss of zone \(loss.zone), and gets no task")
  }

  private func isOnlyFault(lossOf zone: String, leader: Int) -> Bool {
    let areMachinesSound = machines.indices.allSatisfy { index in
      guard machines[index].zone != zone else { return !machines[index].isOn }
      return isAwake(index) && !machines[index].disk.hasFault && machines[index].disk.latency == .zero
        && network.isSound(from: index, to: leader, at: now)
        && network.isSound(from: leader, to: index, at: now)
    }
    guard areMachinesSound, flapping.isEmpty, let view = view(at: leader) else { return false }
    return view.reports.map(\.report).allSatisfy {
      $0.description.zone == zone || !$0.lacksEngine && $0.network?.error == nil
    }
  }
}
