// LabRunner plays scenario files on the real zones of `deploy/lab`, and checks what clients saw.

import Cluster
import Foundation
package import Simulation
import Timing

package struct LabOptions: Sendable {
  /// The directory that holds `deploy`.
  package var source: String
  /// The directory of `tercet` and `tercetd`.
  package var programs: String
  /// Where the directories of failed runs go.
  package var output: String
  package var keepsAll = false
  package var isPlone = false
  /// A shell command that runs with the lab's variables before the scenario begins.
  package var afterSetUp: String?
  package var isInterrupted: @Sendable () -> Bool

  package init(
    source: String, programs: String, output: String, isInterrupted: @escaping @Sendable () -> Bool
  ) {
    self.source = source
    self.programs = programs
    self.output = output
    self.isInterrupted = isInterrupted
  }
}

package struct LabOutcome: Sendable {
  package var findings: [Finding] = []
  /// The clients' results, in one line.
  package var summary = ""
  package var setUpSeconds = 0.0
  package var seconds = 0.0
  package var availability = Availability()
  package var lines: [Trace.Line] = []
  /// Where its files were kept.
  package var directory: String?
  /// Whether the set-up succeeded.
  package var hasStarted = false
  /// Why the lab could not be removed. It is among the findings too.
  package var removalFailure: Finding?
  var history = ClientHistory()
  /// Whether no manager is wiped, no node drained and the database not paused at the end.
  var isIntact = false

  /// The next run knows nothing of this one's faults, so none may be left.
  var leavesLabReusable: Bool {
    findings.isEmpty && isIntact && history.converged != nil
      && history.disturbances.allSatisfy { $0.ended != nil }
  }
}

/// Plays scenarios one after the other, each on a new lab. Plone's lab is kept while its runs leave it healthy.
///
/// It moves its thread into the lab's network, so it needs a thread of its own.
package final class LabPlayer {
  private let options: LabOptions
  private var lab: Lab?
  private var plone: PloneWorkload?
  /// The tolerances of the last scenario, one of which the kept lab has.
  private var tolerances: Set<Duration> = []
  private var growth = Growth()
  /// When the lab's first scenario began.
  private var labBegan: Double?

  package init(_ options: LabOptions) { self.options = options }

  /// - Parameters:
  ///   - text: the scenario's file.
  ///   - seed: draws the load's requests.
  ///   - progress: takes each step and each change of the cluster.
  package func play(
    _ scenario: Scenario, text: String, seed: UInt64, progress: @escaping (Trace.Line) -> Void
  )
    -> LabOutcome
  {
    let began = uptime
    var outcome = LabOutcome()
    do {
      let run = try setUp(scenario, seed: seed, progress: progress)
      labBegan = labBegan ?? run.origin
      outcome = run.play()
      outcome.hasStarted = true
      outcome.setUpSeconds = run.origin - began
    } catch {
      outcome.findings = [error]
      outcome.setUpSeconds = uptime - began
    }
    if let lab, !options.isInterrupted(), options.keepsAll || !outcome.findings.isEmpty {
      do {
        outcome.directory = try RunDirectory.write(outcome, of: scenario.name, text: text, on: lab)
      } catch {
        outcome.findings.append(
          Finding(.lab, "\(options.output) cannot be written: \(error.localizedDescription)"))
      }
    }
    if !options.isPlone || !outcome.leavesLabReusable, let failure = close() {
      outcome.removalFailure = failure
      outcome.findings.append(failure)
    }
    if let lab, let labBegan { growth.record(at: uptime - labBegan, lab.footprint) }
    return outcome
  }

  /// Compares the kept lab with its first ten minutes; nil if labs are not kept.
  package func checkGrowth() -> (lines: [String], findings: [Finding])? {
    guard options.isPlone else { return nil }
    guard let lab, let labBegan else { return (["growth is not checked: the last run ended its lab"], []) }
    let age = DurationText(seconds: Int(uptime - labBegan)).rounded()
    guard growth.isComparable else { return (["growth is not checked: the last lab ran for \(age)"], []) }
    // Managers return free memory every ten seconds, and the clients' sessions have only just ended.
    let deadline = uptime + 60
    var end = lab.footprint()
    while !growth.findings(at: end).isEmpty, uptime < deadline, !options.isInterrupted() {
      sleep(1)
      end = lab.footprint()
    }
    let title = "growth from the lab's first ten minutes to its end after \(age):"
    let ages = Zone.allCases.map { zone in
      "\(zone) \(lab.managerAge(in: zone).map { "\($0 / 60)" } ?? "unknown")"
    }
    let lines =
      growth.lines(at: end) + ["minutes since each manager started: \(ages.joined(separator: ", "))"]
    return ([title] + lines.map { "  " + $0 }, growth.findings(at: end))
  }

  /// Removes the lab; returns why that failed.
  package func close() -> Finding? {
    defer {
      lab = nil
      plone = nil
      growth = Growth()
      labBegan = nil
    }
    do { try lab?.remove() } catch { return error }
    return nil
  }

  private func setUp(_ scenario: Scenario, seed: UInt64, progress: @escaping (Trace.Line) -> Void)
    throws(Finding) -> LabRun
  {
    if tolerances != [scenario.tolerances[0]], let failure = close() { throw failure }
    tolerances = Set(scenario.tolerances)
    let lab = if let lab { lab } else { try startLab(for: scenario) }
    let workload: any Workload
    if options.isPlone {
      let site = if let plone { plone } else { try PloneWorkload(deployingOn: lab) }
      plone = site
      workload = site
    } else {
      let shop = ShopWorkload(layout: lab.layout, scenario: scenario)
      if scenario.start == .settled { try shop.install(on: lab) }
      workload = shop
    }
    return try LabRun(scenario, seed: seed, lab: lab, workload: workload, progress: progress)
  }

  private func startLab(for scenario: Scenario) throws(Finding) -> Lab {
    var settings = ["TERCET_LAB_IN_MEMORY": "yes", "TERCET_LAB_SMALL_DISKS": "yes"]
    settings["TERCET_LAB_TOLERANCE"] = "\(scenario.tolerances[0].milliseconds)ms"
    if !options.isPlone {
      // The simulator's default.
      var rebalance = 5
      for case .rebalanceAfter(let time) in scenario.settings { rebalance = Int(time.inSeconds.rounded(.up)) }
      let inherited = ProcessInfo.processInfo.environment["TERCET_LAB_TIMINGS"] ?? ""
      settings["TERCET_LAB_TIMINGS"] =
        "rebalanceSeconds: \(rebalance)" + (inherited.isEmpty ? "" : ", " + inherited)
    }
    let lab = try Lab(
      options, settings: settings, hasOutside: options.isPlone || scenario.settings.contains(.probe))
    self.lab = lab
    if lab.layout.hasOutside {
      try lab.run("up", "--without-managers")
      try lab.run("outside", "up")
    }
    let hasNetwork = options.isPlone || scenario.settings.contains(.network)
    try lab.run(together: [hasNetwork ? ["up"] : ["up", "--without-network"]])
    try lab.enterNetwork()
    return lab
  }
}
