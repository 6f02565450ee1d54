public import Cluster
public import Manager
import Timing

// MARK: Clients

extension ClusterSimulation {
  static let operatorOrigin = "operator/test"

  /// Sends an intent to a machine's manager. The answer is recorded in `calls` under the returned token.
  ///
  /// - Parameter origin: nil for an admin.
  @discardableResult
  public mutating func submit(
    _ intent: Intent, to index: Int, request: RequestID? = nil, origin: String? = nil
  ) -> UInt64 {
    let token = drawToken(at: index)
    counters[.intents] += 1
    noteForHarmRule(intent)
    calls[token]?.write = intent.write
    calls[token]?.intent = intent
    calls[token]?.origin = origin
    if case .forget(let node) = intent { forgottenNodes.insert(node) }
    if request == nil {
      calls[token]?.appliedBefore = invariants.appliedAnywhere
      plan(intent, token: token, at: index, origin: origin ?? Self.operatorOrigin)
    }
    let request = request ?? RequestID(high: 1, low: token)
    if volumes.isActive { noteRequest(request, for: intent) }
    trace?.note(now, index, .asked(intent.summary))
    hear(
      .submit([.init(token: token, request: request, origin: origin ?? Self.operatorOrigin, intent: intent)]),
      at: index
    )
    return token
  }

  /// Resends a request with its original ID, so it must be deduplicated.
  mutating func submitAgain(_ token: UInt64, to index: Int) {
    guard let intent = calls[token]?.intent else { return }
    submit(intent, to: index, request: RequestID(high: 1, low: token), origin: calls[token]?.origin)
  }

  /// Sends a purge to a machine's zone endpoint.
  @discardableResult
  public mutating func purge(_ purges: [Purge], at index: Int) -> UInt64 {
    let token = drawToken(at: index)
    hear(.purge([.init(token: token, origin: "door/test", purges: purges)]), at: index)
    return token
  }

  /// A linearizable read of how many tasks a service should have.
  @discardableResult
  public mutating func barrier(at index: Int) -> UInt64 {
    let token = drawToken(at: index)
    hear(.barrier(token: token), at: index)
    return token
  }

  /// Delivers a client's request, unless its connection is cut.
  private mutating func hear(_ input: Manager.Input, at index: Int) {
    if !machines[index].isUnheard { step(index, input) }
  }

  mutating func take(_ answer: Manager.Answer, for token: UInt64, at index: Int) {
    guard calls[token] != nil else { return }
    checkIndex(of: answer, for: token, at: index)
    checkPlan(against: answer, for: token, at: index)
    guard !machines[index].isUnanswered else { return }
    if calls[token]?.answer != nil {
      violate(.appliedOnce, "\(machines[index].name) answered one request twice")
    }
    calls[token]?.answer = answer
    calls[token]?.returned = now
    switch answer {
    case .purged: counters[.purges] += 1
    case .noQuorum: counters[.timeouts] += 1
    case .applied(let applied) where applied.outcome.isRefused: counters[.refusals] += 1
    case .current: calls[token]?.reads = machines[index].process?.manager.registers() ?? [:]
    case .overloaded: counters[.overloads] += 1
    case .applied, .stopped: break
    }
  }

  /// Runs whether or not the client receives the answer.
  private mutating func checkIndex(of answer: Manager.Answer, for token: UInt64, at index: Int) {
    guard case .applied(let applied) = answer, !applied.outcome.isRefused else { return }
    if applied.index > (machines[index].process?.manager.state.appliedIndex ?? 0) {
      violate(
        .acknowledgedIsCommitted, "\(machines[index].name) answered for index \(applied.index) before it")
    }
    // A new request cannot have an index that was applied before it was submitted.
    if let before = calls[token]?.appliedBefore, applied.index <= before {
      violate(
        .appliedOnce,
        "\(machines[index].name) answered for index \(applied.index), which was applied before it was asked")
    }
  }

  /// The answer that a client received, if any.
  public func answer(to token: UInt64) -> Manager.Answer? { calls[token]?.answer }
}

extension Intent {
  /// The register that the intent writes, and the value.
  fileprivate var write: (register: ClusterSimulation.Register, value: Int)? {
    switch self {
    case .scale(ExampleStack.web, let count): return (.replicas, count)
    case .deploy(let stack) where stack.name == ExampleStack.web.stack:
      let web = stack.services.first { $0.name == ExampleStack.web.service }
      guard case .replicated(let count)? = web?.mode else { return nil }
      return (.replicas, count)
    case .drain(let node, _): return (.drained(node: node), 1)
    case .activate(let node): return (.drained(node: node), 0)
    default: return nil
    }
  }
}

extension Manager {
  /// The values that a read returns. Mutating only to avoid a copy of the manager, like `live`.
  fileprivate mutating func registers() -> [ClusterSimulation.Register: Int] {
    var values: [ClusterSimulation.Register: Int] = [:]
    if case .replicated(let count)? = state.services[ExampleStack.web]?.specification.mode {
      values[.replicas] = count
    }
    for node in state.nodes.values {
      values[.drained(node: node.name)] = node.availability == .drained ? 1 : 0
    }
    return values
  }
}
