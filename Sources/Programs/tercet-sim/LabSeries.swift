import ArgumentParser
import Foundation
import LabRunner
import Raft
import Simulation
import StandardStreams
import Synchronization

/// Plays scenarios on real zones, some at the same time, and reports each.
final class LabSeries: Sendable {
  struct Entry: Sendable {
    var scenario: Scenario
    var text: String
    var seed: UInt64
  }

  private struct Tally {
    var taken = 0
    var failed = 0
    /// In a row.
    var failedStarts = 0
    var hasStopped = false
    var hasLeftLab = false
    var hasGrown = false
    var setUpSeconds: [Double] = []
    var compared: [Bool] = []
  }

  static let defaultSeeds: UInt64 = 20

  private let options: LabOptions
  /// How many simulated runs each real one is compared with; nil for none.
  private let comparedSeeds: UInt64?
  private let isVerbose: Bool
  private let tally = Mutex(Tally())

  init(_ options: LabOptions, comparedSeeds: UInt64?, isVerbose: Bool) {
    self.options = options
    self.comparedSeeds = comparedSeeds
    self.isVerbose = isVerbose
  }

  /// - Parameters:
  ///   - mostFailedStarts: no more scenarios begin after this many set-ups in a row have failed.
  ///   - entry: gives the scenario with a number, from 0 on, or nil at the end. Its second argument is the
  ///     first set-up's duration in seconds.
  /// - Throws: the exit code, if a run failed or a signal came.
  func play(
    jobs: Int, mostFailedStarts: Int = .max, entry: @escaping @Sendable (Int, Double) -> Entry?
  ) async throws {
    Interruption.watch()
    // Clients write to servers that have just been killed.
    signal(SIGPIPE, SIG_IGN)
    await withTaskGroup(of: Void.self) { group in
      for _ in 0..<jobs {
        group.addTask {
          await withCheckedContinuation { continuation in
            let thread = Thread {
              self.work(entry, mostFailedStarts: mostFailedStarts)
              continuation.resume()
            }
            // The simulator's values are large, and so are the frames of a debug build.
            thread.stackSize = 16 << 20
            thread.start()
          }
        }
      }
    }
    let tally = tally.withLock { $0 }
    if let longest = tally.setUpSeconds.max() {
      let median = tally.setUpSeconds.sorted()[tally.setUpSeconds.count / 2]
      console.line("set-up: median \(median.tenths) s, longest \(longest.tenths) s")
    }
    if !tally.compared.isEmpty {
      let (seconds, share) = Comparison.tolerance
      console.line(
        "\(tally.compared.count { $0 }) of \(tally.compared.count) runs within the simulated range "
          + "(counts and state exactly, times within \(Int(seconds)) s + \(Int(share * 100))%)")
    }
    let failed = tally.failed + (tally.hasGrown ? 1 : 0)
    console.line("\(tally.setUpSeconds.count - tally.failed) passed, \(failed) failed")
    try Interruption.check()
    if tally.hasStopped {
      console.diagnostic(
        "tercet-sim: stopped, because the lab did not start \(mostFailedStarts) times in a row; the reasons are above"
      )
    }
    if failed > 0 || tally.hasLeftLab { throw ExitCode(1) }
  }

  private func work(_ entry: (Int, Double) -> Entry?, mostFailedStarts: Int) {
    let player = LabPlayer(options)
    func next() -> Entry? {
      tally.withLock { tally in
        defer { tally.taken += 1 }
        guard Interruption.number == nil, !tally.hasStopped else { return nil }
        return entry(tally.taken, tally.setUpSeconds.first ?? 0)
      }
    }
    while let entry = next() {
      let scenario = entry.scenario
      console.line("\(scenario.name): starting")
      let outcome = player.play(scenario, text: entry.text, seed: entry.seed) { [isVerbose] line in
        if isVerbose { console.line("\(scenario.name) \(line.text(names: ["a", "b", "c"]))") }
      }
      if Interruption.number == nil {
        tally.withLock { tally in
          tally.failedStarts = outcome.hasStarted ? 0 : tally.failedStarts + 1
          if tally.failedStarts >= mostFailedStarts { tally.hasStopped = true }
        }
        report(outcome, of: entry)
      } else if let failure = outcome.removalFailure {
        console.diagnostic("tercet-sim: \(failure.text)")
      }
    }
    if Interruption.number == nil, let (lines, findings) = player.checkGrowth() {
      console.line((lines + findings.map { "FAILED \($0)" }).joined(separator: "\n"))
      if !findings.isEmpty { tally.withLock { $0.hasGrown = true } }
    }
    if let failure = player.close() {
      tally.withLock { $0.hasLeftLab = true }
      console.diagnostic("tercet-sim: \(failure.text)")
    }
  }

  private func report(_ outcome: LabOutcome, of entry: Entry) {
    let hasPassed = outcome.findings.isEmpty
    var lines = [
      "\(hasPassed ? "ok" : "FAILED") \(entry.scenario.name): \(outcome.seconds.tenths) s after "
        + "\(outcome.setUpSeconds.tenths) s of set-up"
        + (outcome.summary.isEmpty ? "" : "; " + outcome.summary)
    ]
    lines += outcome.findings.map { "  \($0)" }
    if let directory = outcome.directory {
      do {
        try TimelinePage(outcome, of: entry.scenario).html()
          .write(toFile: directory + "/timeline.html", atomically: true, encoding: .utf8)
      } catch {
        lines.append("  the timeline cannot be written: \(error.localizedDescription)")
      }
      lines.append("  files: \(directory)")
    }
    let comparison = outcome.availability.samples.isEmpty ? nil : compare(outcome, with: entry)
    if let comparison { lines += Self.table(comparison) }
    tally.withLock { tally in
      tally.setUpSeconds.append(outcome.setUpSeconds)
      if !hasPassed { tally.failed += 1 }
      if let comparison { tally.compared.append(comparison.isWithin) }
      console.line(lines.joined(separator: "\n"))
    }
  }

  private func compare(_ outcome: LabOutcome, with entry: Entry) -> Comparison? {
    guard let comparedSeeds else { return nil }
    var simulated: [Availability] = []
    for offset in 0..<comparedSeeds {
      guard Interruption.number == nil else { return nil }
      var run = ScenarioRun(entry.scenario, seed: entry.seed &+ offset)
      simulated.append(run.measure())
    }
    return Comparison(real: outcome.availability, simulated: simulated, nodes: entry.scenario.nodes)
  }

  private static func table(_ comparison: Comparison) -> [String] {
    func line(_ name: String, _ real: String, _ simulated: String) -> String {
      "  " + name.padding(toLength: 18, withPad: " ", startingAt: 0)
        + real.padding(toLength: max(16, real.count + 2), withPad: " ", startingAt: 0) + simulated
    }
    return [line("", "real", "simulated")]
      + comparison.rows.map { line($0.name, $0.real, $0.simulated + ($0.isWithin ? "" : "  OUTSIDE")) }
  }
}
