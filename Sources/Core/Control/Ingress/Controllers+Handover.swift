import Cluster
import Timing

// MARK: The former holder of an ingress

extension Controllers {
  private static let handoverWithin = Duration.seconds(30)
  /// The limit of a handover while a drained node's tasks still run: they close their connections without a
  /// failed request.
  private static let drainedHandoverWithin = Duration.seconds(300)

  /// The handover that begins with a move to `next`; nil if no visitor needs the former holder.
  static func handover(of stack: String, to next: String, isPlanned: Bool, _ input: ControllerInput)
    -> IngressState.Handover?
  {
    guard let ingress = input.state.ingresses[stack], let holder = ingress.holder else { return nil }
    // Most visitors have not arrived at the holder yet, or it is of no use to them.
    if let earlier = ingress.handover, earlier.isRerouting, earlier.node != next,
      !isPlanned || input.state.rerouting(ofStack: stack) != .done
    {
      return earlier
    }
    // A holder that seems lost may be back long before the provider has acted.
    let isRerouting = input.state.propagationDelay(ofStack: stack) != nil
    guard isPlanned || isRerouting else { return nil }
    let reported = isPlanned ? input.reports[holder]?.ingress(of: stack)?.nextHops ?? [] : []
    var handover = IngressState.Handover(
      node: holder, nextHops: reported.prefix(Ingress.maximumAddresses).map { IPPrefix($0)?.host ?? "" })
    handover.isRerouting = isRerouting
    return handover
  }

  /// The former holder first waits until visitors go to the holder, and then finishes its connections.
  mutating func progressOfHandover(
    of stack: String, _ ingress: IngressState, _ input: ControllerInput, _ pass: inout ControllerPass
  ) -> IngressChange? {
    guard let handover = ingress.handover else { return nil }
    let former = handover.node
    let generation = ingress.generation
    let end = IngressChange.endHandover(generation: generation)
    let isReady = input.state.nodes[former]?.health == .ready
    let sinceMove = Condition.ingressHandover(stack: stack, generation: generation)
    if handover.isRerouting, input.state.nodes.has(former) {
      _ = timers.duration(of: sinceMove)
      guard input.state.rerouting(ofStack: stack) == .done else { return nil }
      guard isReady else { return end }
      let delay = input.state.propagationDelay(ofStack: stack) ?? .zero
      return timers.hasHeld(.ingressRerouted(stack: stack, generation: generation), for: delay, &pass)
        ? .rerouted(generation: generation) : nil
    }
    // Without an address, no connection can be told from those of the node's other visitors.
    guard isReady, !ingress.specification.addresses.isEmpty else { return end }
    let seen = input.reports[former]?.ingress(of: stack)
    let isTaken = reports(on: stack, input).contains { $0.isHeld && $0.generation == generation }
    // The host sees no socket for a port in host mode.
    let isObservable = !input.state.publishesPorts(.host, inStack: stack)
    // Only the former holder's own report ends the handover early. Without one, `handoverWithin` ends it.
    if isObservable, isTaken, let seen, seen.generation == generation, !seen.hasConnections,
      timers.hasHeld(.ingressIdle(stack: stack), for: .seconds(1), &pass)
    {
      return end
    }
    let isStopping = input.isDrainingConnections(former, ofStack: stack)
    return timers.hasHeld(
      sinceMove, for: isStopping ? Self.drainedHandoverWithin : Self.handoverWithin, &pass)
      ? end : nil
  }
}

extension ControllerInput {
  /// Whether a drained node still has visitors' connections, and tasks that will close them when they stop.
  ///
  /// A node without a report is not known to have any, so its handover gets the ordinary time and no extension.
  fileprivate func isDrainingConnections(_ node: String, ofStack stack: String) -> Bool {
    guard state.nodes[node]?.availability == .drained, let report = reports[node],
      let seen = report.ingress(of: stack), seen.hasConnections
    else { return false }
    return state.publishers(ofStack: stack).contains { publisher in
      state.pins.pinnedNode(of: publisher.name) != node
        && report.containers(of: publisher.name).contains { !$0.phase.hasEnded }
    }
  }
}
