import ArgumentParser
import Simulation

/// The options that choose between the kinds of random scenarios.
struct ScenarioLength: ParsableArguments {
  @Flag(help: "Draw a short story from the seed: a few requests and faults of one resource, close together.")
  var short = false

  @Flag(help: "Draw only faults that end within the tolerance, on a settled cluster.")
  var tolerated = false

  @Flag(help: "Draw shared volumes for every seed whose site allows them.")
  var shared = false

  private var chosen: [String] {
    (short ? ["--short"] : []) + (tolerated ? ["--tolerated"] : []) + (shared ? ["--shared"] : [])
  }

  /// The options as a command repeats them, with a leading space.
  var argument: String { chosen.map { " \($0)" }.joined() }

  func validate() throws {
    if short, tolerated {
      throw ValidationError("--short and --tolerated draw different scenarios; leave out one of them")
    }
  }

  func scenario(seed: UInt64) -> Scenario {
    if short { return .shortStory(seed: seed, sharesVolumes: shared) }
    if tolerated { return .toleratedFaults(seed: seed, sharesVolumes: shared) }
    return .drawn(seed: seed, sharesVolumes: shared)
  }

  /// The file's scenario, or without a file the seed's.
  func scenario(file: String?, seed: UInt64) throws -> Scenario {
    guard let file else { return scenario(seed: seed) }
    if let option = chosen.first {
      throw ValidationError("\(option) draws a scenario; leave out the option or the file")
    }
    return try Scenario.read(file)
  }
}
