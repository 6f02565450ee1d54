import Foundation
import Simulation
import StandardStreams
import Timing

/// Totals the results of cluster simulations, and prints each failure at once.
struct Tally {
  private(set) var failed = 0
  private var runs = 0
  private var simulated = Duration.zero
  private var events: UInt64 = 0
  private var counters = Counters()
  private var faults: [String: Int] = [:]
  private let start = ContinuousClock().now
  private let usedBefore = SeedRunner.processorSeconds
  private var lastProgress = ContinuousClock().now

  mutating func add(_ outcome: ScenarioRun.Outcome, again command: () -> String) {
    runs += 1
    simulated = simulated + outcome.time
    events += outcome.events
    counters = counters + outcome.counters
    faults.merge(outcome.faults, uniquingKeysWith: +)
    guard let failure = outcome.failure else { return }
    failed += 1
    console.line(
      """
      FAILED \(outcome.scenario), seed \(outcome.seed), after \(outcome.time.milliseconds) ms simulated\
      \(Commit.suffix)
        \(failure)
        again: \(command())
      """)
  }

  /// Prints at most one progress line a minute.
  mutating func printProgress() {
    let now = ContinuousClock().now
    guard now - lastProgress >= .seconds(60) else { return }
    lastProgress = now
    console.diagnostic(
      "\(runs) runs so far, \(perSecond(Double(simulated.seconds), elapsed)) simulated seconds a second, "
        + "\(failed) failed")
  }

  func printSummary() {
    let kinds = faults.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }
    if !kinds.isEmpty { console.line("faults: " + kinds.joined(separator: ", ")) }
    let parts = [
      "\(runs) runs", "\(simulated.seconds) simulated seconds", "\(counters[.faults]) faults",
      "\(counters[.elections]) elections", "\(counters[.failovers]) failovers",
      "\(counters[.switchovers]) switchovers", "\(counters[.rows]) rows", "\(counters[.purges]) purges",
      "\(counters[.intents]) intents",
      "\(perSecond(Double(simulated.seconds), elapsed)) simulated seconds a second", "\(failed) failed",
    ]
    console.line(parts.joined(separator: ", "))
  }

  /// Measured in CPU time, so that other load on the machine does not count.
  func printSpeed() {
    let used = SeedRunner.processorSeconds - usedBefore
    let rows = [
      ("simulated seconds a second", perSecond(Double(simulated.seconds), used), "1000"),
      ("events a second, all checks on", perSecond(Double(events), used), "500000"),
      ("seeds a minute", perSecond(Double(runs) * 60, used), "300"),
    ]
    console.line(
      "on one processor:".padding(toLength: 34, withPad: " ", startingAt: 0) + "    measured      target")
    for (name, measured, target) in rows {
      let label = name.padding(toLength: 34, withPad: " ", startingAt: 0)
      console.line(label + padded(measured) + padded(target))
    }
  }

  private var elapsed: Double { (ContinuousClock().now - start) / .seconds(1) }

  private func perSecond(_ count: Double, _ seconds: Double) -> String {
    String(Int(count / max(seconds, 0.001)))
  }

  private func padded(_ text: String) -> String {
    String(repeating: " ", count: max(0, 12 - text.count)) + text
  }
}

extension Duration {
  var seconds: Int { milliseconds / 1_000 }
}

/// The source's commit, so that a failure can be reproduced later.
enum Commit {
  /// Text to append to a line; empty if the commit is unknown.
  static var suffix: String { current.map { ", commit \($0)" } ?? "" }

  /// The commit of the checkout in which the program is run; nil outside of one.
  static var current: String? {
    guard let head = try? String(contentsOfFile: ".git/HEAD", encoding: .utf8) else { return nil }
    let text = head.trimmingCharacters(in: .whitespacesAndNewlines)
    guard text.hasPrefix("ref: ") else { return String(text.prefix(12)) }
    let branch = text.dropFirst(5)
    if let hash = try? String(contentsOfFile: ".git/" + branch, encoding: .utf8) {
      return String(hash.prefix(12))
    }
    let packed = try? String(contentsOfFile: ".git/packed-refs", encoding: .utf8)
    return packed?.split(separator: "\n").first { $0.hasSuffix(" " + branch) }.map { String($0.prefix(12)) }
  }
}
