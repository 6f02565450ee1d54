import APIDocuments
import Cluster
import Timing

/// Finds the nodes whose clocks are far from the others'. Schedules, certificates and the times of restores depend on
/// the clocks; safety does not.
struct ClockDiagnosis {
  /// An answer takes up to 5 s to arrive. `tercet doctor` measures more exactly, and has the same limit for an error.
  private static let toleratedMilliseconds: Int64 = 30_000

  let nodes: [NodeMonitoring]

  var problems: [Problem] {
    let clocks = nodes.compactMap { node in
      // The bounds keep a nonsensical answer from overflowing a difference.
      node.wallClockMilliseconds.map { (node: node.node, time: min(max($0, 0), Schedule.endOfTime * 1_000)) }
    }
    guard clocks.count > 1 else { return [] }
    let median = clocks.map(\.time).sorted()[clocks.count / 2]
    let agreeing = clocks.filter { abs($0.time - median) <= Self.toleratedMilliseconds }.map(\.node).sorted()
    let others = (agreeing.count == 1 ? "node " : "nodes ") + agreeing.joined(separator: ", ")
    return clocks.filter { !agreeing.contains($0.node) }.map { node, time in
      let difference = DurationText(milliseconds: abs(time - median)).rounded()
      let direction = time > median ? "ahead of" : "behind"
      let text = "the clock of node \(node) is \(difference) \(direction) that of \(others)"
      return Problem(.clockWrong, FailureText(text), subject: node, node: node)
    }
  }
}
