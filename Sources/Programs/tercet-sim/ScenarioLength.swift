import ArgumentParser
import Simulation

/// The option that chooses between the two kinds of random scenarios.
struct ScenarioLength: ParsableArguments {
  @Flag(help: "Draw a short story from the seed: a few requests and faults of one resource, close together.")
  var short = false

  /// The option as a command repeats it, with a leading space.
  var argument: String { short ? " --short" : "" }

  func scenario(seed: UInt64) -> Scenario { short ? .shortStory(seed: seed) : .drawn(seed: seed) }

  /// The file's scenario, or without a file the seed's.
  func scenario(file: String?, seed: UInt64) throws -> Scenario {
    guard let file else { return scenario(seed: seed) }
    guard !short else { throw ValidationError("--short draws a scenario; leave out the option or the file") }
    return try Scenario.read(file)
  }
}
