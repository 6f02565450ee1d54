import Timing

/// An incident with its prerequisites and its end. Times are milliseconds from that incident.
struct Episode: Sendable {
  enum Role: Sendable {
    case fault, request
    /// The episode costs a manager or a copy of the data. A run has at most one, because the design tolerates
    /// no more.
    case loss
  }

  struct Step: Sendable {
    var time: Int
    var incidents: [Incident]
    /// The condition for which the step waits from its time on, and the limit of that wait.
    var wait: (condition: Scenario.Condition, limit: Int)?
  }

  var role: Role
  /// The weight, relative to the others of its role.
  var weight: UInt64
  var steps: [Step]
  /// The ends of other faults would undo its prerequisites, so later episodes wait for those.
  var needsCalm = false
  /// The states in which a fault is best aimed at it, and how long each may take to come.
  var moments: [(condition: Scenario.Condition, limit: Int)] = []

  init(_ role: Role, weight: UInt64, _ incidents: Incident...) {
    self.role = role
    self.weight = weight
    steps = [Step(time: 0, incidents: incidents)]
  }

  /// How long its prerequisites take.
  var lead: Int { -(steps.map(\.time).min() ?? 0) }

  func at(_ time: Int, _ incidents: Incident...) -> Episode {
    adding([Step(time: time, incidents: incidents)])
  }

  func at(_ time: Int, ask operation: Operation) -> Episode { at(time, .operate(operation, via: nil)) }

  func adding(_ more: [Step]) -> Episode {
    var episode = self
    episode.steps += more
    return episode
  }

  func passing(_ conditions: [Scenario.Condition], within limit: Int = 3_000) -> Episode {
    var episode = self
    episode.moments += conditions.map { ($0, limit) }
    return episode
  }

  func steps(from start: Int) -> [Step] {
    steps.map { Step(time: start + $0.time, incidents: $0.incidents, wait: $0.wait) }
  }
}

extension Episode {
  /// Sorts the steps of a scenario's episodes, and ends all faults. Only requests come later.
  static func schedule(
    _ timed: [Step], faultsEndAt end: Int, nodes: [Scenario.Participant],
    within limits: Scenario.Limits = .init()
  ) -> [Scenario.Step] {
    func duration(_ time: Int) -> Duration { .milliseconds(time * limits.pace) }
    let kept =
      timed.filter { $0.time <= end || $0.incidents.contains(where: \.isRequest) }
      + [.init(time: end, incidents: [.restore(.all)])]
    let steps = kept.enumerated().sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }.map {
      _, step in
      Scenario.Step(
        step.wait.map { .when($0.condition, within: duration($0.limit)) } ?? .at(duration(step.time)),
        step.incidents)
    }
    // A fault may have swallowed the request that ends a drain, a pause or a hold.
    var again = nodes.map { Incident.operate(.activate(.named($0.name)), via: nil) }
    for incident in steps.flatMap(\.incidents) where !again.contains(incident) {
      switch incident {
      case .operate(.database(.resume, _), _), .operate(.cluster(.resume, _), _): again.append(incident)
      default: break
      }
    }
    again = again.filter(limits.allowsIncident)
    return steps + (again.isEmpty ? [] : [.init(.when(.goal(.oneLeader), within: .seconds(20)), again)])
  }
}
