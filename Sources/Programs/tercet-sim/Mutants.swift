import ArgumentParser
import Foundation
import Simulation
import StandardStreams

struct Mutants: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Tests the checkers: each planted bug must be found.",
    discussion: """
      Needs a program with the patches of Tests/Planted. `Tests/run planted` builds one and runs this command.

      First the program without a bug must survive all attacks. Then each bug is attacked, in a process of its own, \
      until an attack finds it: log store simulations, scripted and random Raft simulations, bounded \
      searches of Raft and of the database protocol, the scenario files, and random cluster simulations. The attacks are the same in every run. \
      The last line says how many bugs were killed.

      Exit codes: 0 all were killed, 1 one survived, or the program without a bug does not survive; 64 usage.
      """)

  /// The value of `--only` that selects no bug.
  static let none = "none"

  @Option(help: "The directory with the scenario files.", completion: .directory)
  var scenarios = "simulations"

  @Option(help: "Test only this bug, or `none` for the program without one.")
  var only: String?

  @Option(
    help:
      "Seconds of CPU time after which a bug counts as not found, for bugs that make a run hang."
  )
  var limit = 600

  @Option(help: "How many bugs at the same time.")
  var jobs = SeedRunner.processors

  @Flag(help: "Run every kind of attack on each bug, and print which kinds find it.")
  var matrix = false

  mutating func validate() throws {
    guard (1...86_400).contains(limit) else {
      throw ValidationError("--limit must be from 1 to 86400 seconds")
    }
    guard (1...256).contains(jobs) else { throw ValidationError("--jobs must be from 1 to 256") }
  }

  mutating func run() async throws {
    guard !PlantedBug.all.isEmpty else { throw Scenario.FileFailure(text: PlantedBug.absence) }
    if let only {
      try attack(only == Self.none ? nil : PlantedBug.named(only))
    } else {
      try await attackAll()
    }
  }
}

extension Mutants {
  /// Runs in this process. Prints the attack that finds the bug, and how long each kind of attack took.
  private func attack(_ bug: PlantedBug?) throws {
    let files = try Scenario.files(in: scenarios)
    bug?.activate()
    Child.endSelf(after: limit)
    var isFound = false
    for series in Attack.order(against: bug, files) {
      let start = SeedRunner.processorSeconds
      let found = firstFailure(in: series, causedBy: bug)
      if let found { console.line("\(found.name): \(found.text)") }
      if let found, !isFound, let invariant = bug?.invariant, !found.text.hasPrefix("\(invariant): ") {
        console.line("the first failure must be a violation of \(invariant)")
        throw ExitCode(1)
      }
      if matrix || bug == nil {
        let verdict = found == nil ? "nothing found by" : "found by"
        console.line("\(verdict) \(series[0].kind.rawValue), \(Int(SeedRunner.processorSeconds - start)) s")
      }
      isFound = isFound || found != nil
      if isFound, !matrix { break }
    }
    console.line("after \(Int(SeedRunner.processorSeconds)) s of processor time")
    if !isFound { throw ExitCode(1) }
  }

  private func firstFailure(in series: [Attack], causedBy bug: PlantedBug?) -> (name: String, text: String)? {
    for attack in series {
      if let text = attack.run(), bug?.failsWithoutOwnHunks(attack) != true { return (attack.name, text) }
    }
    return nil
  }

  private struct Result {
    var bug: PlantedBug?
    var verdict: Child.Verdict
    /// The child's output, or how it ended.
    var text: String

    /// A crash counts, unless a certain invariant must find the bug or an included bug may be its cause. A timeout
    /// does not.
    var isKilled: Bool {
      verdict == .found || verdict == .crashed && bug?.invariant == nil && bug?.included == nil
    }
  }

  /// Runs one process without a bug, and one for each bug.
  private func attackAll() async throws {
    // Report errors in the scenario files once, not in every child.
    _ = try Scenario.files(in: scenarios)
    let bugs = [nil] + PlantedBug.all
    var survives = false
    var killed = 0
    let start = ContinuousClock.now
    let limit = "\(limit)"
    let matrix = matrix
    let scenarios = scenarios
    await SeedRunner.each(from: 0, to: UInt64(bugs.count), jobs: jobs, for: nil, again: nil) { number in
      let bug = bugs[Int(number)]
      var arguments = [
        "mutants", "--only", bug?.name ?? Self.none, "--scenarios", scenarios, "--limit", limit,
      ]
      if matrix { arguments.append("--matrix") }
      let (verdict, text) = Child.run(arguments)
      return Result(bug: bug, verdict: verdict, text: text)
    } then: { result in
      if result.bug == nil { survives = result.verdict == .notFound }
      if result.bug != nil, result.isKilled { killed += 1 }
      console.line(Self.row(result))
    }
    let seconds = Int((ContinuousClock.now - start) / .seconds(1))
    console.line(
      "the program without a bug \(survives ? "survives" : "does not survive") all attacks; all took \(seconds) s"
    )
    console.line("\(killed) of \(PlantedBug.all.count) killed")
    if killed < PlantedBug.all.count || !survives { throw ExitCode(1) }
  }

  /// The verdict and the bug, followed by the indented output of its process.
  private static func row(_ result: Result) -> String {
    let verdict =
      switch (result.isKilled, result.bug) {
      case _ where result.verdict == .outOfTime: "TIMEOUT"
      case (true, nil): "KILLED "
      case (true, _): "killed "
      case (false, nil): "lives  "
      case (false, _): "LIVES  "
      }
    let area = (result.bug?.area ?? "").padding(toLength: 8, withPad: " ", startingAt: 0)
    let name = (result.bug?.name ?? none).padding(toLength: 28, withPad: " ", startingAt: 0)
    let lines = result.text.split(separator: "\n").map { "\n         \($0.prefix(200))" }
    return "\(verdict)  \(area) \(name) \(result.bug?.summary ?? "the program as it ships")"
      + lines.joined()
  }
}
