import Cluster
import Timing

/// How well one zone could serve a site without another zone, and the moves that this takes.
struct ZoneProspect: Sendable {
  let zone: String
  /// The parts of the site that cannot be brought here.
  private(set) var lacks: [String] = []
  /// The secondaries that have to be promoted, by database.
  private(set) var promotions = SortedMap<String, String>()
  /// No leader can tell this zone anything.
  private let isUngoverned: Bool
  private var isClosedToVisitors = false
  private var serviceMoves = 0
  private var ingressMoves = 0
  /// The ingress moves that wait for a provider or for the damping, and so take longer than a promotion.
  private var slowIngressMoves = 0

  /// Both lists begin with the weightiest count.
  var flaws: [Int] { [isUngoverned ? 1 : 0, isClosedToVisitors ? 1 : 0, lacks.count] }
  var moves: [Int] { [slowIngressMoves, promotions.count, serviceMoves, ingressMoves] }

  init(
    of stacks: [String], in zone: String, without other: String, _ input: ControllerInput,
    _ settings: ControlSettings
  ) {
    let state = input.state
    let own = state.nodes.values.filter { $0.zone == zone }
    let isInTouch = own.contains { input.isInTouch(with: $0.name, settings) }
    self.zone = zone
    isUngoverned = !isInTouch && own.allSatisfy { input.mediator(to: $0.name, settings) == nil }
    // The leader takes a zone for lost that is only cut off from it.
    let nodes = state.nodes.values.filter {
      $0.zone != other && ($0.health == .ready || $0.zone == zone && !isInTouch)
    }
    addEntrances(of: stacks, nodes.filter { !$0.description.isWitness }, input)
    for database in state.databases.values where stacks.contains(database.stack) && !database.isSideCopy {
      add(input.copies(of: database, within: settings.nodeLostAfter), nodes, input, settings)
    }
    let scheduler = Scheduler(input, settings: settings, setbacks: Setbacks())
    for (name, service) in state.services where stacks.contains(name.stack) && service.isNeededBySite {
      add(name, service, nodes, scheduler)
    }
  }

  private mutating func addEntrances(of stacks: [String], _ nodes: [Node], _ input: ControllerInput) {
    let open = nodes.map(\.name).filter { node in
      !input.reportsOutsideLost(node) && !input.reportsBalancerFailure(node)
    }
    isClosedToVisitors = open.isEmpty
    for (stack, ingress) in input.state.ingresses where stacks.contains(stack) {
      let holders = input.state.ingressNodes(ofStack: stack).map(\.name).filter {
        open.contains($0) && input.reports[$0]?.ingress(of: stack)?.obstacle == nil
      }
      if holders.isEmpty { isClosedToVisitors = true }
      guard let holder = ingress.holder, !holders.contains(holder) else { continue }
      ingressMoves += 1
      let isLimited = ingress.rateLimitDelay(isUrgent: true, at: input.wallClockMilliseconds) != nil
      if isLimited || ingress.failovers > 2 || input.state.propagationDelay(ofStack: stack) != nil {
        slowIngressMoves += 1
      }
    }
    if isClosedToVisitors { lacks.append("a way in for visitors") }
  }

  private mutating func add(
    _ copies: DatabaseCopies, _ nodes: [Node], _ input: ControllerInput, _ settings: ControlSettings
  ) {
    let database = copies.database
    let name = copies.name
    let copy = database.completeCopies.compactMap { copy in nodes.first { $0.name == copy } }.first
    guard let copy, ![.hung, .diskFull, .damaged].contains(copies[copy.name]?.health ?? .healthy) else {
      return lacks.append("database \(name)")
    }
    guard copy.name != database.completeCopies.first else { return }
    guard copy.availability == .active, !database.isPaused, !database.isInDoubt,
      database.specification.relaxAfter != nil, database.upgrade?.phase != .converting,
      copies.canReplacePrimary(on: copy.name) || !input.isInTouch(with: copy.name, settings)
    else { return lacks.append("database \(name)") }
    promotions[name] = copy.name
  }

  private mutating func add(
    _ name: ServiceName, _ service: ServiceState, _ nodes: [Node], _ scheduler: Scheduler
  ) {
    let input = scheduler.input
    let hosts = scheduler.nodes(of: name)
    let pinned = input.state.pins.pinnedNode(of: name)
    if let pinned {
      if !nodes.contains(where: { $0.name == pinned }) { lacks.append("the volumes of \(name)") }
      return
    }
    let active = nodes.filter { $0.availability == .active && $0.description.runsContainers }
    if active.contains(where: { hosts.contains($0.name) }) { return }
    let hasRoom = active.contains { node in
      node.satisfies(service.specification.placement.constraints)
        && !input.reportsEngineFailure(node.name)
        && !scheduler.isFailing(node.name, for: name) && scheduler.shortage(for: service, on: node) == nil
        && scheduler.takenPort(of: name, service, on: node.name) == nil
    }
    if hasRoom { serviceMoves += 1 } else { lacks.append("a node for \(name)") }
  }
}

extension ServiceState {
  /// Visitors do not wait for tasks that run to completion.
  var isNeededBySite: Bool {
    !isJob && specification.mode != .replicated(0)
      && (specification.isServer || !specification.runsToCompletion)
  }
}
