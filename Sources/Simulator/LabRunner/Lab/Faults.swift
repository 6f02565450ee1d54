import Foundation
import Simulation
import Timing

/// Carries out a scenario's faults on the lab, and tracks which are active.
final class Faults {
  /// A fault that lasts until something ends it.
  enum Kind: Hashable {
    case power, frozen, manager, paused, managerDisk, docker, haproxy, varnish, internet
    /// The power is back, and the servers are not ready yet.
    case booting
    case postgresFrozen, postgresOverloaded, postgresDisk
    case cut(to: Zone)
    case quality(to: Zone)

    /// Whether requests to the web service may fail. The others concern only managers, databases and purges.
    var affectsWeb: Bool {
      switch self {
      case .power, .frozen, .booting, .docker, .haproxy, .internet, .cut, .quality: true
      default: false
      }
    }

    var cause: Disturbance.Cause {
      switch self {
      case .power, .booting: .power
      case .frozen: .frozen
      case .manager, .paused, .managerDisk: .manager
      case .docker, .haproxy, .varnish: .server
      case .internet: .internet
      case .postgresFrozen, .postgresOverloaded: .postgresHung
      case .postgresDisk: .postgresCrashed
      case .cut, .quality: .link
      }
    }
  }

  struct Fault: Hashable {
    var zone: Zone
    var kind: Kind
  }

  let lab: Lab
  let observer: Observer
  let nodes: [Scenario.Participant]
  private(set) var disturbances: [Disturbance] = []
  /// The indices in `disturbances` of the active faults.
  private var open: [Fault: Int] = [:]
  /// Their managers are quarantined from then on.
  private(set) var wiped: Set<Zone> = []
  /// When each zone's last snapshot was taken.
  private(set) var snapshots: [Zone: ClosedRange<Double>] = [:]
  private var lastKilled: [Zone] = []
  private var powerReturns: [Zone: Double] = [:]
  /// A power cut's clean-up or a boot, which the zone's next incident waits for.
  private var transitions: [Zone: ChildProcess] = [:]
  var flaps: [Flap] = []
  var usualQualities: [Link: LinkQuality] = [:]

  init(lab: Lab, observer: Observer, nodes: [Scenario.Participant]) {
    self.lab = lab
    self.observer = observer
    self.nodes = nodes
  }

  // MARK: State

  func has(_ kind: Kind, _ zone: Zone) -> Bool { open[Fault(zone: zone, kind: kind)] != nil }

  /// Whether the zone has power, has finished booting, and is not frozen.
  func isUp(_ zone: Zone) -> Bool { !has(.power, zone) && !has(.frozen, zone) && transitions[zone] == nil }

  func runsManager(_ zone: Zone) -> Bool { observer.manager(zone).isRunning }

  func begin(_ kind: Kind, _ zone: Zone) {
    guard !has(kind, zone) else { return }
    var zones: Set = [zone]
    if case .cut(let other) = kind { zones.insert(other) }
    if case .quality(let other) = kind { zones.insert(other) }
    open[Fault(zone: zone, kind: kind)] = disturbances.count
    disturbances.append(
      Disturbance(
        zones: zones, began: observer.now, affectsWeb: kind.affectsWeb,
        preventsFailover: kind == .postgresOverloaded, cause: kind.cause))
  }

  /// Returns whether the fault was active.
  @discardableResult
  func end(_ kind: Kind, _ zone: Zone) -> Bool {
    guard let place = open.removeValue(forKey: Fault(zone: zone, kind: kind)) else { return false }
    disturbances[place].ended = observer.now
    return true
  }

  private func noteMoment(of cause: Disturbance.Cause, in zones: [Zone]) {
    disturbances += zones.map {
      Disturbance(
        zones: [$0], began: observer.now, ended: observer.now, affectsWeb: cause == .server, cause: cause)
    }
  }

  func zones(_ target: Target) -> [Zone] {
    switch target {
    case .all: Zone.allCases
    case .zone(let name): Zone.allCases.filter { nodes[$0.index].zone == name }
    case .named(let name):
      Zone.allCases.first { nodes[$0.index].name == name }.map { [$0] } ?? zones(.zone(name))
    case .leader: observer.leader.map { [$0] } ?? []
    case .follower: Array(Zone.allCases.filter { runsManager($0) && $0 != observer.leader }.prefix(1))
    case .primary: Array(observer.databaseMembers.prefix(1))
    case .secondary: Array(observer.databaseMembers.dropFirst())
    case .primaryOf(let name): Array(observer.members(of: observer.database(named: name)).prefix(1))
    case .secondaryOf(let name): Array(observer.members(of: observer.database(named: name)).dropFirst())
    case .lastKilled: lastKilled
    case .witness: [.c]
    case .lost: Array(Zone.allCases.filter(wiped.contains).prefix(1))
    }
  }

  /// Does what is due: flapping, and the ends of reboots.
  func advance() throws(Finding) {
    try advanceFlaps()
    for (zone, child) in transitions where child.hasEnded { try finishTransition(zone) }
    for (zone, time) in powerReturns where time <= uptime { try powerOn(zone) }
  }

  func finishTransitions() throws(Finding) {
    for zone in Zone.allCases { try finishTransition(zone) }
  }

  /// Finishing also thaws the zone, because a frozen one would not answer the next command.
  private func finishTransition(_ zone: Zone) throws(Finding) {
    try thaw([zone])
    try transitions.removeValue(forKey: zone)?.wait(seconds: 180)
    end(.booting, zone)
  }

  // MARK: Incidents

  /// Returns false if the incident has no target, as in the simulator.
  func carryOut(_ incident: Incident) throws(Finding) -> Bool {
    switch incident {
    case .cut, .isolate, .healLink, .heal, .link, .flap: return try carryOutOnLinks(incident)
    case .internet(let target, .down):
      try begin(.internet, in: zones(target)) { ["outside", "cut", $0] }
      return !zones(target).isEmpty
    case .internet(let target, .up):
      try end(.internet, in: zones(target)) { ["outside", "heal", $0] }
      return !zones(target).isEmpty
    case .kill(let target): return try endManagers(target, verb: "kill")
    case .stop(let target): return try endManagers(target, verb: "stop")
    case .start(let target): return try each(zones(target).filter { !runsManager($0) }, start)
    case .pause(let target): return try pause(zones(target).filter { runsManager($0) && !has(.paused, $0) })
    case .resume(let target): return try resume(zones(target))
    case .freeze(let target):
      return try freeze(zones(target).filter { !has(.power, $0) && !has(.frozen, $0) })
    case .thaw(let target): return try thaw(zones(target))
    case .reboot(let target, let down): return try powerOff(zones(target), for: down.inSeconds)
    case .powerOff(let target): return try powerOff(zones(target), for: nil)
    case .wipe(let target):
      let stopped = zones(target).filter { !runsManager($0) }
      wiped.formUnion(stopped)
      try lab.run(together: stopped.map { ["manager", $0.rawValue, "wipe"] })
      return !stopped.isEmpty
    case .snapshot(let target): return try takeSnapshots(zones(target))
    case .disk(let target, .fill):
      let free = zones(target).filter { !has(.managerDisk, $0) }
      for zone in free { observer.expectHalt(of: zone) }
      try begin(.managerDisk, in: free) { ["fill", $0, "manager"] }
      return !free.isEmpty
    case .disk(let target, .free):
      return try end(.managerDisk, in: zones(target)) { ["free", $0, "manager"] }
    case .file(let target, let fault):
      for zone in zones(target) { try lab.setBoundFile(exists: fault == .present, in: zone) }
      return !zones(target).isEmpty
    case .repository(let fault):
      try lab.setRepository(isDown: fault == .down)
      return true
    case .restore(let target):
      if target == .all { try lab.setRepository(isDown: false) }
      return try restore(zones(target))
    case .container(let target, .crash): return try crashContainer(in: servers(target))
    case .docker(let target, _), .postgres(let target, _), .varnish(let target, _), .haproxy(let target, _):
      try carryOut(incident, onServersOf: servers(target))
      return zones(target).contains(where: \.hasData)
    default: throw Finding(.lab, "real zones cannot do `\(incident.text)`")
    }
  }

  private func each(_ zones: [Zone], _ body: (Zone) throws(Finding) -> Void) throws(Finding) -> Bool {
    for zone in zones { try body(zone) }
    return !zones.isEmpty
  }

  private func begin(_ kind: Kind, in zones: [Zone], _ command: (String) -> [String]) throws(Finding) {
    for zone in zones { begin(kind, zone) }
    try lab.run(together: zones.map { command($0.rawValue) })
  }

  @discardableResult
  private func end(_ kind: Kind, in zones: [Zone], _ command: (String) -> [String]) throws(Finding) -> Bool {
    let affected = zones.filter { has(kind, $0) }
    try lab.run(together: affected.map { command($0.rawValue) })
    for zone in affected { end(kind, zone) }
    return !affected.isEmpty
  }

  private func restore(_ zones: [Zone]) throws(Finding) -> Bool {
    try thaw(zones)
    try heal(links(zones, Zone.allCases, .bothWays))
    try end(.internet, in: zones) { ["outside", "heal", $0] }
    try end(.managerDisk, in: zones) { ["free", $0, "manager"] }
    let ends: [Incident] = [
      .docker(.all, .up), .postgres(.all, .thaw), .postgres(.all, .healthy), .varnish(.all, .reachable),
      .haproxy(.all, .up),
    ]
    for incident in ends { try carryOut(incident, onServersOf: zones) }
    for zone in zones { try lab.setBoundFile(exists: true, in: zone) }
    try resume(zones)
    for zone in zones where !runsManager(zone) { try start(zone) }
    return !zones.isEmpty
  }

  // MARK: Managers and power

  private func endManagers(_ target: Target, verb: String) throws(Finding) -> Bool {
    let running = zones(target).filter(runsManager)
    guard !running.isEmpty else { return false }
    lastKilled = running
    for zone in running { try finishTransition(zone) }
    // A frozen process does not act on SIGTERM.
    if verb == "stop" { try resume(running) }
    for zone in running { end(.paused, zone) }
    func noteEnds() { for zone in running { observer.note(.ended, in: zone) } }
    if verb == "kill" { noteEnds() }
    try begin(.manager, in: running) { [verb, $0] }
    // A stopping manager takes part until its clients have disconnected, which may take seconds.
    if verb == "stop" { noteEnds() }
    return true
  }

  private func start(_ zone: Zone) throws(Finding) {
    guard !has(.power, zone) else { return try powerOn(zone) }
    try finishTransition(zone)
    // The process of a halted manager may have ended by itself.
    if observer.manager(zone).hasHalted { _ = try? lab.run("kill", zone.rawValue) }
    observer.note(.started, in: zone)
    try lab.run("manager", zone.rawValue, "start")
    end(.manager, zone)
  }

  private func pause(_ zones: [Zone]) throws(Finding) -> Bool {
    guard !zones.isEmpty else { return false }
    lastKilled = zones
    for zone in zones { try finishTransition(zone) }
    try begin(.paused, in: zones) { ["manager", $0, "pause"] }
    for zone in zones { observer.note(.paused, in: zone) }
    return true
  }

  @discardableResult
  private func resume(_ zones: [Zone]) throws(Finding) -> Bool {
    try thaw(zones.filter { has(.paused, $0) })
    for zone in zones where has(.paused, zone) { observer.note(.resumed, in: zone) }
    return try end(.paused, in: zones) { ["manager", $0, "resume"] }
  }

  private func freeze(_ zones: [Zone]) throws(Finding) -> Bool {
    guard !zones.isEmpty else { return false }
    lastKilled = zones
    for zone in zones { try finishTransition(zone) }
    try begin(.frozen, in: zones) { ["pause", $0] }
    for zone in zones where runsManager(zone) { observer.note(.paused, in: zone) }
    return true
  }

  @discardableResult
  private func thaw(_ zones: [Zone]) throws(Finding) -> Bool {
    for zone in zones where has(.frozen, zone) && runsManager(zone) && !has(.paused, zone) {
      observer.note(.resumed, in: zone)
    }
    return try end(.frozen, in: zones) { ["resume", $0] }
  }

  /// Returns when the zones' processes are being killed; `deploy/lab` goes on to clean up.
  private func powerOff(_ zones: [Zone], for seconds: Double?) throws(Finding) -> Bool {
    let powered = zones.filter { !has(.power, $0) }
    guard !powered.isEmpty else { return false }
    lastKilled = powered
    for zone in powered { try finishTransition(zone) }
    for zone in powered {
      begin(.power, zone)
      for kind in [Kind.manager, .paused, .docker, .haproxy, .varnish, .postgresFrozen, .postgresOverloaded] {
        end(kind, zone)
      }
      transitions[zone] = try lab.start(["crash", zone.rawValue])
    }
    for zone in powered {
      while lab.firstProcess(of: zone.rawValue) != nil, transitions[zone]?.hasEnded == false { usleep(2_000) }
      observer.note(.ended, in: zone)
      observer.setPower(false, of: zone)
      powerReturns[zone] = seconds.map { uptime + $0 }
    }
    return true
  }

  /// Returns when the zones are off. They stay so until they are started, even if they were rebooting.
  func keepPowerOff(_ zones: [Zone]) throws(Finding) {
    guard !zones.isEmpty else { return }
    _ = try powerOff(zones, for: nil)
    lastKilled = zones
    for zone in zones {
      powerReturns[zone] = nil
      try finishTransition(zone)
    }
  }

  private func takeSnapshots(_ zones: [Zone]) throws(Finding) -> Bool {
    for zone in zones { try finishTransition(zone) }
    let began = observer.now
    try lab.run(together: zones.map { ["snapshot", $0.rawValue] })
    for zone in zones { snapshots[zone] = began...observer.now }
    return !zones.isEmpty
  }

  private func powerOn(_ zone: Zone) throws(Finding) {
    powerReturns[zone] = nil
    try finishTransition(zone)
    observer.note(.started, in: zone)
    observer.setPower(true, of: zone)
    transitions[zone] = try lab.start(["boot", zone.rawValue])
    begin(.booting, zone)
    end(.power, zone)
  }

  // MARK: Servers

  /// The zones of the target whose servers run.
  private func servers(_ target: Target) throws(Finding) -> [Zone] {
    let powered = zones(target).filter { $0.hasData && !has(.power, $0) }
    for zone in powered { try finishTransition(zone) }
    return powered
  }

  private func crashContainer(in zones: [Zone]) -> Bool {
    noteMoment(of: .server, in: zones)
    // The command fails where no container runs.
    let crashed = zones.filter { (try? lab.run("container", $0.rawValue, "crash")) != nil }
    if !crashed.isEmpty { observer.count(.crashes) }
    return !crashed.isEmpty
  }

  private func carryOut(_ incident: Incident, onServersOf zones: [Zone]) throws(Finding) {
    switch incident {
    case .docker(_, .down): try begin(.docker, in: zones) { ["docker", $0, "freeze"] }
    case .docker(_, .up): try end(.docker, in: zones) { ["docker", $0, "thaw"] }
    case .haproxy(_, .down): try begin(.haproxy, in: zones) { ["haproxy", $0, "kill"] }
    case .haproxy(_, .up): try end(.haproxy, in: zones) { ["haproxy", $0, "start"] }
    case .varnish(_, .unreachable): try begin(.varnish, in: zones) { ["varnish", $0, "block"] }
    case .varnish(_, .reachable): try end(.varnish, in: zones) { ["varnish", $0, "unblock"] }
    case .varnish(_, .restart):
      for zone in zones { transitions[zone] = try lab.start(["varnish", zone.rawValue, "restart"]) }
    case .postgres(_, .crash):
      noteMoment(of: .postgresCrashed, in: zones)
      try lab.run(together: zones.map { ["postgres", $0.rawValue, "crash"] })
    case .postgres(_, .freeze): try begin(.postgresFrozen, in: zones) { ["postgres", $0, "freeze"] }
    case .postgres(_, .hang): try begin(.postgresFrozen, in: zones) { ["postgres", $0, "hang"] }
    case .postgres(_, .thaw): try end(.postgresFrozen, in: zones) { ["postgres", $0, "thaw"] }
    case .postgres(_, .overload): try begin(.postgresOverloaded, in: zones) { ["postgres", $0, "overload"] }
    case .postgres(_, .fill):
      try begin(.postgresDisk, in: zones) { ["fill", $0, "postgres"] }
      // Otherwise it would run until it needs its next WAL segment.
      try lab.run(together: zones.map { ["postgres", $0.rawValue, "crash"] })
    case .postgres(_, .healthy):
      try end(.postgresOverloaded, in: zones) { ["postgres", $0, "relieve"] }
      try end(.postgresDisk, in: zones) { ["free", $0, "postgres"] }
    // These incidents end driver faults, which real zones do not have.
    case .docker(_, .healthy), .varnish(_, .healthy), .haproxy(_, .healthy): break
    default: throw Finding(.lab, "real zones cannot do `\(incident.text)`")
    }
  }
}
