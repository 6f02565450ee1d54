/// Finds a scenario's lasting faults that are never ended. It does not run the scenario, so it is limited to
/// targets that are known beforehand.
public struct FaultLedger: Sendable {
  public struct Place: Hashable, Sendable {
    public var step: Int
    public var incident: Int
  }

  /// A fault that lasts until another incident ends it.
  private enum Fault: Hashable {
    case link, manager, frozen, machineFrozen, diskStalled, diskFull, drift
    case engineDown, engineOdd, serverFrozen, serverOdd, cacheUnreachable, cacheOdd
    case balancerDown, balancerOdd, clientsCutOff, firewall, internet, file, repository, mount
    case image(String)
  }

  private struct Lasting {
    var fault: Fault
    var target: Target
    /// The other end, of a link.
    var other: Target?
    /// The target's machines that still have the fault; nil if only a run can tell.
    var machines: [Int]?
    var place: Place
  }

  private let nodes: [Scenario.Participant]
  private var open: [Lasting] = []
  /// The target of the latest kill, stop, power-off or pause.
  private var lastKilled: Target?
  /// Machines whose log is damaged: their managers do not start.
  private var damaged: [Target] = []
  /// Incidents that wipe or rewrite the directory of a running manager.
  public private(set) var offlineActsOnRunningManagers: [Place] = []

  public init(_ scenario: Scenario) {
    nodes = scenario.nodes
    for (step, content) in scenario.steps.enumerated() {
      for (number, incident) in content.incidents.enumerated() {
        record(incident, at: Place(step: step, incident: number))
      }
    }
  }

  /// The faults that nothing ends, in the order in which they begin.
  public var lasting: [Place] { open.map(\.place) }

  // MARK: One incident

  private mutating func record(_ incident: Incident, at place: Place) {
    switch incident {
    case .cut(let from, let to, _), .link(let from, let to, _, _):
      begin(.link, from, other: to, at: place)
    case .isolate(let target): begin(.link, target, other: .all, at: place)
    case .heal(let target): endLinks(of: target)
    case .healLink(let from, let to):
      open.removeAll { $0.fault == .link && [[from, to], [to, from]].contains([$0.target, $0.other]) }
    case .internet(let target, .down): begin(.internet, target, at: place)
    case .internet(let target, .up): end([.internet], of: target)
    case .kill(let target), .stop(let target), .powerOff(let target), .revert(let target, _):
      begin(.manager, target, at: place)
      lastKilled = resolved(target)
    case .start(let target): end([.manager], of: target)
    case .pause(let target):
      begin(.frozen, target, at: place)
      lastKilled = resolved(target)
    case .resume(let target): end([.frozen], of: target)
    case .freeze(let target):
      begin(.machineFrozen, target, at: place)
      lastKilled = resolved(target)
    case .thaw(let target): end([.machineFrozen], of: target)
    case .diskLatency(let target, _): begin(.diskStalled, target, at: place)
    case .wipe(let target), .recover(let target): recordOfflineAct(on: target, at: place)
    case .disk(let target, let fault): record(fault, of: target, at: place)
    case .clockDrift(let target, let parts):
      end([.drift], of: target)
      if parts != 0 { begin(.drift, target, at: place) }
    case .docker(let target, let fault): record(fault, of: target, at: place)
    case .image(let name, let nature):
      open.removeAll { $0.fault == .image(name) }
      if nature != .healthy { begin(.image(name), .all, at: place) }
    case .postgres(let target, let fault): record(fault, of: target, at: place)
    case .varnish(let target, let fault): record(fault, of: target, at: place)
    case .haproxy(let target, let fault): record(fault, of: target, at: place)
    case .firewall(_, .reload): break
    case .firewall(let target, .healthy): end([.firewall], of: target)
    case .firewall(let target, _): begin(.firewall, target, at: place)
    case .file(let target, .missing): begin(.file, target, at: place)
    case .file(let target, .present): end([.file], of: target)
    case .mount(let target, .healthy): end([.mount], of: target)
    case .mount(let target, let fault): if fault.isLasting { begin(.mount, target, at: place) }
    case .repository(.down), .repository(.hang): begin(.repository, .all, at: place)
    case .repository(.up): open.removeAll { $0.fault == .repository }
    case .clients(let target, .healthy): end([.clientsCutOff], of: target)
    case .clients(let target, _): begin(.clientsCutOff, target, at: place)
    case .restore(let target):
      endLinks(of: target)
      end(nil, of: target)
    case .clog, .flap, .shutDown, .reboot, .snapshot, .install, .clockJump, .wallClock, .container, .spike,
      .operate:
      break
    }
  }

  private mutating func record(_ fault: DiskFault, of target: Target, at place: Place) {
    switch fault {
    case .stall, .slow: begin(.diskStalled, target, at: place)
    case .release: end([.diskStalled], of: target)
    case .fill: begin(.diskFull, target, at: place)
    case .free: end([.diskFull], of: target)
    case .loseUnsynced, .tearTail:
      // A manager whose writes are lost has ended.
      begin(.manager, target, at: place)
    case .corrupt: damaged.append(resolved(target))
    }
  }

  private mutating func record(_ fault: EngineFault, of target: Target, at place: Place) {
    switch fault {
    case .down: begin(.engineDown, target, at: place)
    case .up: end([.engineDown], of: target)
    case .slow, .slowStart, .failing, .halfDone, .answersTwice, .full, .noLogin, .stalledPulls:
      begin(.engineOdd, target, at: place)
    case .prune: break
    case .healthy: end([.engineOdd], of: target)
    }
  }

  private mutating func record(_ fault: ServerFault, of target: Target, at place: Place) {
    switch fault {
    case .freeze, .hang: begin(.serverFrozen, target, at: place)
    case .thaw: end([.serverFrozen], of: target)
    case .slow, .failing, .halfDone, .overload, .fill, .corruptPage, .unpromotable, .stallReplay, .unobserved:
      begin(.serverOdd, target, at: place)
    case .healthy: end([.serverOdd], of: target)
    case .crash, .override, .raiseLimit, .damage: break
    }
  }

  private mutating func record(_ fault: CacheFault, of target: Target, at place: Place) {
    switch fault {
    case .unreachable: begin(.cacheUnreachable, target, at: place)
    case .reachable: end([.cacheUnreachable], of: target)
    case .slow, .halfDone, .answersTwice: begin(.cacheOdd, target, at: place)
    case .healthy: end([.cacheOdd], of: target)
    case .restart: break
    }
  }

  private mutating func record(_ fault: BalancerFault, of target: Target, at place: Place) {
    switch fault {
    case .down: begin(.balancerDown, target, at: place)
    case .up: end([.balancerDown], of: target)
    case .slow, .failing, .halfDone: begin(.balancerOdd, target, at: place)
    case .healthy: end([.balancerOdd], of: target)
    }
  }

  /// Records a wipe or recovery, unless the manager is known to be down.
  private mutating func recordOfflineAct(on target: Target, at place: Place) {
    let isDown = open.contains { lasting in
      guard lasting.fault == .manager else { return false }
      guard let machines = machines(of: resolved(target)), let down = lasting.machines else {
        return lasting.target == resolved(target) || lasting.target == .all
      }
      return machines.allSatisfy(down.contains)
    }
    if !isDown, !damaged.contains(resolved(target)) { offlineActsOnRunningManagers.append(place) }
  }

  // MARK: Begin and end

  private mutating func begin(_ fault: Fault, _ target: Target, other: Target? = nil, at place: Place) {
    let target = resolved(target)
    open.append(
      Lasting(fault: fault, target: target, other: other, machines: machines(of: target), place: place))
  }

  /// Ends the faults; nil ends all but those of links.
  private mutating func end(_ faults: [Fault]?, of target: Target) {
    let target = resolved(target)
    let restored = machines(of: target)
    for index in open.indices where isEnded(open[index].fault, by: faults, of: target) {
      if target == .all || target == open[index].target {
        open[index].machines = []
      } else if let restored {
        open[index].machines?.removeAll { restored.contains($0) }
      }
    }
    open.removeAll { $0.machines == [] }
  }

  private func isEnded(_ fault: Fault, by faults: [Fault]?, of target: Target) -> Bool {
    switch fault {
    case .link: false
    case .image, .repository: target == .all && faults == nil
    default: faults?.contains(fault) ?? true
    }
  }

  /// Ends the faults of links that have an end within the target.
  private mutating func endLinks(of target: Target) {
    open = open.filter { lasting in
      lasting.fault != .link || ![lasting.target, lasting.other ?? .all].contains { covers(target, $0) }
    }
  }

  // MARK: Targets

  private func resolved(_ target: Target) -> Target { target == .lastKilled ? lastKilled ?? target : target }

  private func covers(_ wide: Target, _ narrow: Target) -> Bool {
    if wide == .all || resolved(wide) == resolved(narrow) { return true }
    guard let wide = machines(of: resolved(wide)), let narrow = machines(of: resolved(narrow)) else {
      return false
    }
    return narrow.allSatisfy(wide.contains)
  }

  /// Indices of the machines, where they are known before a run.
  private func machines(of target: Target) -> [Int]? {
    switch target {
    case .all: Array(nodes.indices)
    case .named(let name):
      nodes.firstIndex { $0.name == name }.map { [$0] } ?? machines(of: .zone(name))
    case .zone(let zone): nodes.indices.filter { nodes[$0].zone == zone }
    case .witness: nodes.last.flatMap { machines(of: .zone($0.zone)) }
    case .leader, .follower, .primary, .secondary, .primaryOf, .secondaryOf, .lastKilled, .lost: nil
    }
  }
}
