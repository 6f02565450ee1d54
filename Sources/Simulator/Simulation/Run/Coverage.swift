import Cluster
import Manager
import Timing

/// How often runs have completed each operation and each request, and how often a fault has hit it.
public struct Coverage: Sendable {
  public struct Count: Sendable {
    public var completed = 0
    public var hit = 0
  }

  fileprivate var counts: [String: Count] = [:]
  public fileprivate(set) var runs = 0
  /// The faults that ended in time while all of `Invariant.shortFaultsDoNoHarm` was in force, and their runs.
  public fileprivate(set) var tolerated = (faults: 0, runs: 0)

  /// The runs that never healed a minority, and those of them that served the site at their end.
  public fileprivate(set) var unhealed = (runs: 0, served: 0)
  /// The outages of a minute, which need a problem and an alert.
  public fileprivate(set) var longOutages = 0
  /// The seconds of the runs with deployers. In all other runs, their two invariants have nothing to judge.
  public fileprivate(set) var secondsWithDeployers = 0
  public fileprivate(set) var excused = ExcuseTally()

  public init() {}

  public mutating func add(_ other: Coverage) {
    runs += other.runs
    longOutages += other.longOutages
    secondsWithDeployers += other.secondsWithDeployers
    excused.add(other.excused)
    unhealed = (unhealed.runs + other.unhealed.runs, unhealed.served + other.unhealed.served)
    tolerated = (tolerated.faults + other.tolerated.faults, tolerated.runs + other.tolerated.runs)
    counts.merge(other.counts) { Count(completed: $0.completed + $1.completed, hit: $0.hit + $1.hit) }
  }

  /// Every kind of `ClusterOperation`, and every request of the scenario format that reaches a manager.
  public var rows: [(name: String, count: Count)] {
    let requests = EpisodeDrawing.everyKind.filter {
      switch $0 {
      case .operate(.volume(.delete, _, _), _), .operate(.volume(.fill, _, _), _): false
      default: $0.isRequest
      }
    }
    return (ClusterOperation.Kind.allCases.map(Self.name) + requests.map(Self.name)).map {
      ($0, counts[$0] ?? Count())
    }
  }

  public var gaps: [String] {
    var gaps =
      rows.filter { $0.count.completed == 0 }.map { "\($0.name) never completed" }
      + rows.filter { $0.count.hit == 0 }.map { "\($0.name) was never hit by a fault" }
    if tolerated.runs * 4 < runs { gaps.append("fewer than a quarter of the runs had a tolerated fault") }
    if unhealed.served * 4 <= unhealed.runs {
      gaps.append("no more than a quarter of the runs that never healed served the site")
    }
    if secondsWithDeployers * 100 < excused.samples * Self.deployersFloor {
      gaps.append("the deployers' invariants were in force for less than \(Self.deployersFloor)% of the time")
    }
    if longOutages == 0 { gaps.append("no outage lasted for a minute") }
    return gaps + Invariant.allCases.compactMap { gap(of: $0, below: Self.floor(of: $0)) }
  }

  /// The gaps of runs that have only tolerated faults, in place of `gaps`.
  public var gapsOfToleratedFaults: [String] {
    [Invariant.shortFaultsDoNoHarm, .tasksStayUntilReplaced].compactMap {
      gap(of: $0, below: Self.toleratedFaultsFloor)
    }
  }

  private func gap(of invariant: Invariant, below floor: Int) -> String? {
    guard excused.shareInForce(invariant) * 100 < Double(floor) else { return nil }
    return "\(invariant.rawValue) was in force for less than \(floor)% of the time"
  }

  /// The percentage of the time for which the rules about harm must be in force in the runs that are made for them.
  private static let toleratedFaultsFloor = 70

  /// The percentage of the time that must have deployers. No excuse suspends their invariants in those runs.
  private static let deployersFloor = 12

  /// The percentage of the time for which an invariant must be in force. No excuse suspends those that are not listed.
  private static func floor(of invariant: Invariant) -> Int {
    switch invariant {
    case .shortFaultsDoNoHarm: 5
    case .tasksStayUntilReplaced: 9
    case .plannedStopsAreHeld: 45
    case .siteIsServed: 54
    case .stoppedServicesReturn: 61
    case .rolloutKeepsMinimum, .databaseHasWayOut, .ingressHasHolder: 87
    case .ingressReachesPrimary, .routedNodeServes: 95
    case .oneIngressHolder, .ingressFollowsLog: 97
    case .noLostRow, .oneWriter, .promoteOnce, .providerRateLimit, .statusIsTruthful: 99
    default: 100
    }
  }

  fileprivate static func name(_ kind: ClusterOperation.Kind) -> String { "operation \(kind.rawValue)" }
  fileprivate static func name(_ request: Incident) -> String { "request \(request.kind)" }
}

/// Takes the steps' incidents to the simulation, and records the run's coverage.
///
/// A fault hits an operation if it disrupts the leader or one of the operation's nodes. A request is completed when
/// the log has accepted it, and hit by a disruption before the nodes have had time to act on that.
struct CoverageRecorder: Sendable {
  private static let actedWithin = Duration.seconds(2)

  private var hits = Coverage()
  private var requests: [(incident: Incident, token: UInt64)] = []
  private var disruptions: [Instant] = []

  /// - Parameter tokens: those before the last are its preparations.
  mutating func note(_ request: Incident, tokens: [UInt64]) {
    if let token = tokens.last { requests.append((request, token)) }
  }

  /// Returns false if the incident had nothing to act on.
  mutating func inject(_ incident: Incident, into simulation: inout ClusterSimulation) -> Bool {
    let victims = incident.disrupted.flatMap { simulation.machines($0) }
    guard !victims.isEmpty else { return simulation.inject(incident) }
    let hit = (simulation.newestState?.operations ?? []).filter { operation in
      victims.contains { $0 == simulation.leader || operation.nodes.contains(simulation.machines[$0].name) }
    }
    guard simulation.inject(incident) else { return false }
    disruptions.append(simulation.now)
    for operation in hit { hits.counts[Coverage.name(operation.kind), default: .init()].hit += 1 }
    return true
  }

  func coverage(of simulation: ClusterSimulation) -> Coverage {
    var coverage = hits
    coverage.excused = simulation.excused
    if simulation.invariants.teams != nil { coverage.secondsWithDeployers = simulation.excused.samples }
    coverage.longOutages = simulation.statusRule.longOutages
    if simulation.excused.cases[.lastingFault] != nil {
      coverage.unhealed = (1, simulation.siteShortfall == nil ? 1 : 0)
    }
    let faults = Int(simulation.counters[.toleratedFaults])
    coverage.runs = 1
    coverage.tolerated = (faults, min(faults, 1))
    for (kind, count) in simulation.completedOperations {
      coverage.counts[Coverage.name(kind), default: .init()].completed += count
    }
    for (request, token) in requests {
      guard let call = simulation.calls[token], let returned = call.returned else { continue }
      switch call.answer {
      case .applied(let applied) where applied.outcome == .accepted: break
      case .purged: break
      default: continue
      }
      let isHit = disruptions.contains { $0 >= call.called && $0 <= returned + Self.actedWithin }
      coverage.counts[Coverage.name(request), default: .init()].completed += 1
      coverage.counts[Coverage.name(request), default: .init()].hit += isHit ? 1 : 0
    }
    return coverage
  }
}
