import ArgumentParser
import Foundation
import PlantedBugs
import StandardStreams

/// tercet-sim: runs the whole manager in simulated worlds.
@main
struct Main: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "tercet-sim",
    abstract: "Runs the whole manager in simulated worlds and looks for broken promises.",
    subcommands: [
      Run.self, Explore.self, RaftSimulations.self, Store.self, Replay.self, Shrink.self, Render.self,
      Check.self,
      Mutants.self, Chaos.self, Workers.self,
    ])

  #if PlantedBugs
    /// With `TERCET_PLANTED_BUG` in its environment any command runs with that bug.
    static func main() async {
      if let name = ProcessInfo.processInfo.environment["TERCET_PLANTED_BUG"] {
        plantedBug = PlantedBug(rawValue: name)
        if plantedBug == nil {
          exit(withError: ValidationError("TERCET_PLANTED_BUG: no bug is called \(name)"))
        }
      }
      await main(nil)
    }
  #endif
}

/// Where findings go. Not `print`: what is lost on a full disk must not look like a world without faults.
let console = ProgramOutput(program: "tercet-sim")
