import Foundation
package import Simulation
import Timing

/// A run on real zones beside the range of the same scenario's simulated runs.
package struct Comparison: Sendable {
  package struct Row: Sendable {
    package var name: String
    package var real: String
    package var simulated: String
    package var isWithin: Bool
  }

  /// A time may lie this many seconds plus this share outside the simulated range. Counts and states have no tolerance.
  package static let tolerance = (seconds: 2.0, share: 0.25)
  /// A shorter time between two acknowledged writes is no interruption.
  private static let shortestGap = 0.5

  package let rows: [Row]
  package var isWithin: Bool { rows.allSatisfy(\.isWithin) }

  package init(real: Availability, simulated: [Availability], nodes: [Scenario.Participant]) {
    func count(_ name: String, _ value: (Availability) -> UInt64) -> Row {
      let low = simulated.map(value).min() ?? 0
      let high = simulated.map(value).max() ?? 0
      return Row(
        name: name, real: "\(value(real))", simulated: low == high ? "\(low)" : "\(low) to \(high)",
        isWithin: (low...high).contains(value(real)))
    }
    func time(_ name: String, _ value: (Availability) -> Double) -> Row {
      let values = simulated.map(value)
      let low = values.min() ?? 0
      let high = values.max() ?? 0
      let (seconds, share) = Self.tolerance
      return Row(
        name: name, real: "\(value(real).tenths) s", simulated: "\(low.tenths) to \(high.tenths) s",
        isWithin: (low * (1 - share) - seconds...high * (1 + share) + seconds).contains(value(real)))
    }
    func state(_ run: Availability) -> String {
      (run.mode?.rawValue ?? "no database") + (run.primary.map { " on \(nodes[$0].name)" } ?? "")
    }
    let states = Set(simulated.map(state))
    rows = [
      count("failovers", \.failovers), count("switchovers", \.switchovers),
      time("without a leader", Self.withoutLeader), time("without writes", Self.withoutWrites),
      time("back to sync", Self.backToSync),
      Row(
        name: "final state", real: state(real), simulated: states.sorted().joined(separator: ", "),
        isWithin: states.contains(state(real))),
    ]
  }

  private static func withoutLeader(_ run: Availability) -> Double {
    zip(run.samples, run.samples.dropFirst()).reduce(0) {
      $0 + ($1.0.hasLeader ? 0 : ($1.1.time - $1.0.time).inSeconds)
    }
  }

  private static func withoutWrites(_ run: Availability) -> Double {
    guard run.mode != nil, let first = run.samples.first?.time, let last = run.samples.last?.time else {
      return 0
    }
    let times = [first] + run.writes + [last]
    return zip(times, times.dropFirst()).map { ($1 - $0).inSeconds }.filter { $0 > shortestGap }.reduce(0, +)
  }

  /// The longest time to the mode `sync`, from the last step before it or from the loss of it, whichever is later.
  private static func backToSync(_ run: Availability) -> Double {
    var longest = 0.0
    var lost: Instant?
    for sample in run.samples {
      if !sample.isReplicated {
        lost = lost ?? sample.time
      } else if let since = lost {
        // A step that waits for `sync` comes a moment after it, and may come before its sample.
        let step = run.steps.last { $0 + Availability.interval * 2 < sample.time } ?? since
        longest = max(longest, (sample.time - max(since, step)).inSeconds)
        lost = nil
      }
    }
    return longest
  }
}
