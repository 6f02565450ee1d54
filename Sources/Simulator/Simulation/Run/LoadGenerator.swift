import Cluster
import Manager
import Timing

/// The scenario's clients: each sends a request, waits for the answer, and sends the next.
struct LoadGenerator: Sendable {
  private let load: Scenario.Load
  private let chance: Chance
  private let weights: UInt64
  private var clients: [Client] = []
  private var end = Instant.never
  /// Requests that read or set how many tasks the service should have.
  private var tokens: [UInt64] = []
  private var drawn: UInt64 = 0

  private struct Client: Sendable {
    var next: Instant
    var waitsFor: UInt64?
  }

  /// A client's timeout.
  private static let patience = Duration.seconds(6)

  init(_ load: Scenario.Load, chance: Chance) {
    self.load = load
    self.chance = chance
    weights = load.mix.reduce(0) { $0 + $1.weight }
  }

  mutating func begin(at origin: Instant) {
    guard load.requestsPerSecond > 0, weights > 0 else { return }
    end = origin + load.until
    clients = (0..<load.clients).map { Client(next: origin + interval($0)) }
  }

  /// When the next request is due.
  var next: Instant {
    let next = clients.lazy.map(\.next).min() ?? .never
    return next < end ? next : .never
  }

  private func interval(_ client: Int) -> Duration {
    let mean = UInt64(1_000_000_000) * UInt64(load.clients) / UInt64(load.requestsPerSecond)
    return Duration(nanoseconds: Int64(mean / 2 + chance.below(mean + 1, .client, UInt64(client), drawn)))
  }

  /// Records requests that the load did not make.
  mutating func note(_ tokens: [UInt64]) { self.tokens += tokens }

  mutating func request(_ simulation: inout ClusterSimulation) {
    guard let place = clients.indices.min(by: { clients[$0].next < clients[$1].next }) else { return }
    drawn += 1
    clients[place].next = max(simulation.now, clients[place].next) + interval(place)
    if let token = clients[place].waitsFor, let call = simulation.calls[token], call.answer == nil,
      simulation.now - call.called < Self.patience
    {
      return
    }
    let index = Int(chance.below(UInt64(simulation.machines.count), .client, 1 << 32 | UInt64(place), drawn))
    clients[place].waitsFor = ask(&simulation, kind(), at: index)
  }

  private func kind() -> Scenario.Load.Kind {
    var ticket = chance.below(weights, .client, 2 << 32, drawn)
    for share in load.mix {
      if ticket < share.weight { return share.kind }
      ticket -= share.weight
    }
    return .insert
  }

  private mutating func ask(_ simulation: inout ClusterSimulation, _ kind: Scenario.Load.Kind, at index: Int)
    -> UInt64?
  {
    let draw = chance.draw(.client, 3 << 32, drawn)
    let database = simulation.databaseNames[Int(draw >> 16) % simulation.databaseNames.count]
    if kind == .insert {
      // A random run has few requests, so its client goes on to the next server until one takes the row.
      let count = simulation.machines.count
      for offset in 0..<(simulation.isDrawn ? count : 1) {
        if simulation.insert(drawn, into: database, at: (index + offset) % count) { break }
      }
      return nil
    }
    guard simulation.machines[index].process != nil else { return nil }
    repeatOne(&simulation, at: index)
    let asked: [UInt64] =
      switch kind {
      case .insert: []
      case .purge: [simulation.edit("/\(draw % 40)", at: index)]
      case .scale: [simulation.submit(.scale(ExampleStack.web, replicas: Int(1 + draw % 6)), to: index)]
      case .read: [simulation.barrier(at: index)]
      case .promote: [simulation.submit(.promote(database: database), to: index)]
      case .deploy:
        simulation.operate(
          .deploy(image: "shop:\(draw % 4)", order: draw % 8 < 4 ? .startFirst : .stopFirst),
          via: .named(simulation.machines[index].name))
      case .drain: [drain(&simulation, draw, at: index)]
      case .forget:
        [
          simulation.submit(
            .forget(node: simulation.machines[Int(draw >> 8) % simulation.machines.count].name), to: index)
        ]
      }
    note(asked)
    return asked.first
  }

  /// Now and then a client that has not seen its answer sends its request again, to another manager and long after.
  private func repeatOne(_ simulation: inout ClusterSimulation, at index: Int) {
    guard chance.below(16, .client, 4 << 32, drawn) == 0, !tokens.isEmpty else { return }
    let token = tokens[Int(chance.below(UInt64(tokens.count), .client, 5 << 32, drawn))]
    // Only these writes are safe to repeat: a repeated drain could arrive after the node was activated.
    guard let call = simulation.calls[token], call.write?.register == .replicas else { return }
    // A manager's own refusal is not in the log. The repetition would be a new request.
    if case .applied(let applied)? = call.answer, applied.outcome.isRefused,
      simulation.newestState?.requests[RequestID(high: 1, low: token)] == nil
    {
      return
    }
    simulation.submitAgain(token, to: index)
  }

  /// Drains a node, or takes one that is drained into service again.
  private func drain(_ simulation: inout ClusterSimulation, _ draw: UInt64, at index: Int) -> UInt64 {
    if let drained = simulation.newestState?.nodes.values.first(where: { $0.availability == .drained }) {
      return simulation.submit(.activate(node: drained.name), to: index)
    }
    let node = simulation.machines[Int(draw % UInt64(simulation.machines.count))].name
    return simulation.submit(.drain(node: node), to: index)
  }

  // MARK: The history

  /// The reads and writes of each register. An unanswered request counts only if it is in the log. A recovery that
  /// loses entries divides a register's history in two.
  func histories(
    of simulation: ClusterSimulation, initial: Int
  ) -> [(register: ClusterSimulation.Register, history: RegisterHistory)] {
    // The operator at the end of a run adds managers too.
    let changes = simulation.calls.keys.sorted().filter {
      if case .managers = simulation.calls[$0]?.intent { !tokens.contains($0) } else { false }
    }
    let calls = (tokens + changes).compactMap { token in
      simulation.calls[token].map { (token: token, call: $0) }
    }
    // A forgotten node registers as a new one whenever it next reports, and an evacuated one is drained by the leader.
    let unchecked = calls.compactMap { entry -> String? in
      switch entry.call.intent {
      case .forget(let node), .volume(.beginBatch(.evacuate(let node))): node
      default: nil
      }
    }
    let nodes = simulation.machines.map(\.name).filter { !unchecked.contains($0) }
    let ledger = simulation.newestState?.requests
    let results = simulation.invariants.replicas.results
    return ([.replicas] + nodes.map { .drained(node: $0) }).flatMap {
      (register: ClusterSimulation.Register) in
      let first = register == .replicas ? initial : 0
      func operation(_ token: UInt64, _ call: ClusterSimulation.Call) -> RegisterHistory.Operation? {
        Self.operation(call.writing(results[RequestID(high: 1, low: token)]?.last), on: register) {
          ledger?[RequestID(high: 1, low: token)]?.outcome.isRefused == false
        }
      }
      guard let recovery = simulation.recovery, recovery.isLossy else {
        return [(register, RegisterHistory(initial: first, operations: calls.compactMap(operation)))]
      }
      // Until the recovery, any unanswered write may have been among the lost entries.
      let earlier = calls.filter { $0.call.called <= recovery.time }
      let before = earlier.compactMap { token, call in
        Self.operation(call.writing(results[RequestID(high: 1, low: token)]?.first), on: register) { true }
      }
      // Afterwards only the surviving writes count. A lost one that its client has repeated takes effect later.
      let surviving = earlier.compactMap { token, call -> RegisterHistory.Operation? in
        guard let answer = ledger?[RequestID(high: 1, low: token)] else { return nil }
        var write = operation(token, call)
        if answer.index > recovery.index { write?.returned = .never }
        return write
      }
      let after = surviving + calls.filter { $0.call.called > recovery.time }.compactMap(operation)
      return [before, after].map { (register, RegisterHistory(initial: first, operations: $0)) }
    }
  }

  /// The call as an operation on the register; nil if it does not involve it.
  private static func operation(
    _ call: ClusterSimulation.Call, on register: ClusterSimulation.Register, isInLog: () -> Bool
  ) -> RegisterHistory.Operation? {
    // A manager that joins under the name of a removed one activates that node, when it first connects.
    if case .managers(let change) = call.intent, let name = change.adding?.name,
      register == .drained(node: name), isInLog()
    {
      return RegisterHistory.Operation(.write(0), called: call.called, returned: .never)
    }
    switch call.answer {
    case .current:
      guard let value = call.reads[register] else { return nil }
      return RegisterHistory.Operation(.read(value), called: call.called, returned: call.returned ?? .never)
    case .applied(let applied):
      guard let write = call.write, write.register == register, !applied.outcome.isRefused else { return nil }
      return RegisterHistory.Operation(
        .write(write.value), called: call.called, returned: call.returned ?? .never)
    default:
      guard let write = call.write, write.register == register, isInLog() else { return nil }
      return RegisterHistory.Operation(.write(write.value), called: call.called, returned: .never)
    }
  }
}

extension ClusterSimulation.Call {
  /// A deploy without `replicas` writes a number that depends on its place in the log.
  fileprivate func writing(_ replicas: Int?) -> Self {
    guard let replicas else { return self }
    var call = self
    call.write?.value = replicas
    return call
  }
}
