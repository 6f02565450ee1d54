import ArgumentParser
import Simulation
import StandardStreams
import Timing

struct Shrink: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Minimizes a failing scenario.",
    discussion: """
      Reruns a seed's random scenario, or a file with a seed, with fewer and fewer steps while it fails in \
      the same way. Prints the smallest one as a scenario file.

      Exit codes: 0 a scenario was printed, 1 nothing fails there or the file could not be read, 64 usage.
      """)

  @Argument(
    help: "A scenario file; without it, the seed's random scenario.", completion: .file(extensions: ["scn"])
  )
  var file: String?

  @Option(help: "The seed.")
  var seed: UInt64

  @OptionGroup var length: ScenarioLength

  @Option(help: "The time limit, in seconds.")
  var seconds: Double = 60

  mutating func validate() throws {
    guard seconds > 0 && seconds <= 100_000 else {
      throw ValidationError("--seconds must be more than 0 and at most 100000")
    }
  }

  mutating func run() async throws {
    let scenario = try length.scenario(file: file, seed: seed)
    let seed = seed
    guard let failure = Self.failure(of: scenario, seed: seed) else {
      console.diagnostic("\(scenario.name) violates no invariant with seed \(seed)")
      throw ExitCode(1)
    }
    let clock = ContinuousClock()
    let end = clock.now.advanced(by: .seconds(seconds))
    var shrinking = Shrinking(
      scenario, mayGoOn: { clock.now < end },
      fails: { candidate in
        // With fewer goals any cluster counts as healthy too early, and then appears to relapse.
        if failure.isRelapse, candidate.eventually?.goals != scenario.eventually?.goals { return false }
        return Self.failure(of: candidate, seed: seed)?.kind == failure.kind
      })
    let smallest = shrinking.run()
    let last = Self.failure(of: smallest, seed: seed) ?? failure
    console.line("# With seed \(seed) this breaks \(last)\(Commit.suffix)")
    console.line("# (minimized in \(shrinking.attempts) attempts).\n")
    console.write(smallest.text)
  }

  private static func failure(of scenario: Scenario, seed: UInt64) -> Violation? {
    var run = ScenarioRun(scenario, seed: seed)
    return run.run().failure
  }
}

extension Violation {
  /// Whether the cluster converged and then changed again. The prefix is that of `ScenarioRun`'s message.
  fileprivate var isRelapse: Bool { invariant == .convergence && text.hasPrefix("the cluster converged") }
}
