package import Simulation
import Timing

/// A line of a scenario that real zones cannot play.
package struct Obstacle: Hashable, Sendable {
  /// The line, from 1; 0 if the text has no such line.
  package var line: Int
  package var reason: String
}

extension Scenario {
  /// Each client of the load is a thread with connections of its own.
  private static let mostClientsOnLab = 64

  /// Why the scenario cannot run on the lab, in the order of its lines; empty if it can.
  ///
  /// - Parameter text: its file, for the numbers of lines other than steps.
  package func obstaclesOnLab(text: String, isPlone: Bool = false) -> [Obstacle] {
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map {
      $0.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
    }
    var obstacles: [Obstacle] = []
    func refuse(_ statement: String, with word: Substring = "", _ reason: String) {
      let place = lines.firstIndex { $0.first == statement[...] && $0.contains { $0.hasPrefix(word) } }
      obstacles.append(Obstacle(line: place.map { $0 + 1 } ?? 0, reason: reason))
    }
    if nodes.count != 3 || Set(nodes.map(\.zone)).count != 3 {
      refuse("nodes", "the lab has three machines, one in each zone")
    }
    if isPlone, start == .cold {
      refuse("begin", "with --plone the site is deployed before the scenario begins")
    }
    for case .tolerance in settings where start == .cold {
      refuse("set", with: "tolerance", "real managers that begin cold have the default tolerance")
    }
    for setting in settings where !setting.isPossibleOnLab(isPlone: isPlone) {
      let reason = setting.isPossibleOnLab(isPlone: false) ? "the Plone example has" : "real managers have"
      refuse("set", with: setting.text.prefix { $0 != " " }, "\(reason) no setting `\(setting.text)`")
    }
    if links.contains(where: { !$0.quality.isPossibleOnLab }) { refuse("link", LinkQuality.limitsOnLab) }
    if load.clients > Self.mostClientsOnLab {
      refuse("load", "the lab takes at most \(Self.mostClientsOnLab) clients")
    }
    for step in steps {
      if !settings.contains(.probe), step.incidents.contains(where: \.isOfInternet) {
        obstacles.append(
          Obstacle(line: step.line, reason: "on the lab, `internet` needs `set probe outside`"))
      }
      obstacles += step.obstaclesOnLab(isPlone: isPlone).map { Obstacle(line: step.line, reason: $0) }
    }
    for bound in reach where !bound.measure.isVisibleOnLab {
      refuse("reach", with: bound.measure.text[...], "real zones do not show `\(bound.measure.text)`")
    }
    return obstacles.sorted { $0.line < $1.line }
  }
}

extension Scenario.Step {
  fileprivate func obstaclesOnLab(isPlone: Bool) -> [String] {
    var reasons = incidents.compactMap { $0.obstacleOnLab(isPlone: isPlone) }
    if case .when(.bound(let bound), _) = trigger, !bound.measure.isVisibleOnLab {
      reasons.insert("real zones do not show `\(bound.measure.text)`", at: 0)
    }
    return reasons
  }
}

extension Incident {
  var isOfInternet: Bool { if case .internet = self { true } else { false } }

  func obstacleOnLab(isPlone: Bool) -> String? {
    guard runners.contains(.real) else { return "real zones cannot do `\(text)`" }
    if case .link(_, _, _, let quality) = self, !quality.isPossibleOnLab { return LinkQuality.limitsOnLab }
    return isPlone && needsExampleStack ? "the Plone example cannot do `\(text)`" : nil
  }

  private var needsExampleStack: Bool {
    switch self {
    case .operate(.database(let operation, _), _):
      ![.promote, .restart, .reinit, .pause, .resume, .misconfigure].contains(operation)
    case .operate(.release, _), .operate(.volume, _), .operate(.stack, _), .operate(.evacuate, _),
      .operate(.cluster, _), .file, .repository:
      true
    default: false
    }
  }
}

extension LinkQuality {
  fileprivate static let limitsOnLab = "the lab delays by at most 10 s, and duplicates at most 50%"

  var isPossibleOnLab: Bool { delay + jitter <= .seconds(10) && duplicated <= 500_000 }
}

extension Scenario.ScenarioSetting {
  func isPossibleOnLab(isPlone: Bool) -> Bool {
    switch self {
    case .network, .probe, .tolerance, .program(.current): true
    case .relaxAfter, .replicas, .agents, .jobs, .cron, .volume, .rebalanceAfter, .stacks, .ingress, .proxy:
      !isPlone
    default: false
    }
  }
}

extension Scenario.Measure {
  var isVisibleOnLab: Bool {
    switch self {
    case .applied, .tasks, .volumes: true
    case .counter(let counter): Self.visibleCounters.contains(counter) || DataLog().counters[counter] != nil
    default: false
    }
  }

  private static let visibleCounters: Set<Counter> = [
    .elections, .terms, .restarts, .halts, .failovers, .switchovers, .clones, .rows, .fences, .longestCommit,
    .purges, .intents, .refusals, .timeouts, .overloads, .starts, .crashes, .faults, .cronStarts, .cronMissed,
    .cronSkipped, .waitingServices, .ingressMoves,
  ]
}
