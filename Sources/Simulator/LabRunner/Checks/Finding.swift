/// Why a run on real zones failed.
package struct Finding: Error, Hashable, Sendable, CustomStringConvertible {
  /// Those that the simulator has too are named like its invariants.
  package enum Check: String, Sendable {
    case noLostRow = "no-lost-row"
    case noLostFile = "no-lost-file"
    case restoreIsExact = "restore-is-exact"
    case oneWriter = "one-writer"
    case noStalePage = "no-stale-page"
    case noFailedRequest = "no-failed-request"
    case shortOutage = "short-outage"
    case shortWriteGap = "short-write-gap"
    case jobRuns = "job-runs"
    case linearizable
    case noHalt = "no-halt"
    case noGrowth = "no-growth"
    case convergence
    /// The lab or the runner failed, not the cluster.
    case lab
  }

  package var check: Check
  package var text: String

  init(_ check: Check, _ text: String) {
    self.check = check
    self.text = text
  }

  package var description: String { "\(check.rawValue): \(text)" }
}
