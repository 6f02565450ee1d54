import ArgumentParser
import Simulation

/// The options that choose between the kinds of random scenarios.
struct ScenarioLength: ParsableArguments {
  @Flag(help: "Draw a short story from the seed: a few requests and faults of one resource, close together.")
  var short = false

  @Flag(help: "Draw shared volumes for every seed whose site allows them.")
  var shared = false

  /// The options as a command repeats them, with a leading space.
  var argument: String { (short ? " --short" : "") + (shared ? " --shared" : "") }

  func scenario(seed: UInt64) -> Scenario {
    short ? .shortStory(seed: seed, sharesVolumes: shared) : .drawn(seed: seed, sharesVolumes: shared)
  }

  /// The file's scenario, or without a file the seed's.
  func scenario(file: String?, seed: UInt64) throws -> Scenario {
    guard let file else { return scenario(seed: seed) }
    guard !short, !shared else {
      throw ValidationError(
        "\(short ? "--short" : "--shared") draws a scenario; leave out the option or the file")
    }
    return try Scenario.read(file)
  }
}
