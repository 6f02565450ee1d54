import ArgumentParser
import Foundation
import LabRunner

/// The options of the commands that play scenarios on real zones.
struct LabArguments: ParsableArguments {
  @Flag(help: "Run the Plone example instead of the small example stack.")
  var plone = false

  @Flag(help: "Print each real run beside the range of simulated seeds.")
  var compare = false

  @Option(
    help: ArgumentHelp("Where a failed run's files are kept. (default: lab-runs)", valueName: "directory"))
  var output: String?

  @Flag(help: "Keep the files of runs that pass, too.")
  var keep = false

  @Option(
    help: ArgumentHelp(
      "A shell command to run before each scenario begins. In it, deploy/lab acts on the run's lab.",
      valueName: "command"))
  var afterSetup: String?

  @Option(
    help: ArgumentHelp(
      "The checkout whose deploy/lab is run. (default: the one that tercet-sim was built in)",
      valueName: "directory"))
  var source: String?

  var isUsed: Bool { plone || compare || output != nil || keep || afterSetup != nil || source != nil }

  func validate() throws {
    guard !(plone && compare) else {
      throw ValidationError(
        "--compare needs the example stack, which the simulator models; leave out --plone")
    }
  }

  /// - Throws: if this machine cannot start a lab.
  func options() throws -> LabOptions {
    guard geteuid() == 0 else {
      throw LabUnavailable("the lab needs root for its namespaces; run it with sudo")
    }
    let files = FileManager.default
    let own = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
    // Never the current directory: root must not run a script that anybody could have put in /tmp.
    let builds = sequence(first: own) { $0.path == "/" ? nil : $0.deletingLastPathComponent() }
      .filter { $0.lastPathComponent.hasPrefix(".build") }
    let candidates = source.map { [URL(filePath: $0)] } ?? builds.map { $0.deletingLastPathComponent() }
    guard let source = candidates.first(where: { files.isExecutableFile(atPath: $0.path + "/deploy/lab") })
    else {
      throw LabUnavailable(
        "deploy/lab is not found \(self.source.map { "in \($0)" } ?? "above \(own.path)"); "
          + "name Tercet's checkout with --source")
    }
    let programs = ProcessInfo.processInfo.environment["TERCET_BIN"].map { URL(filePath: $0) } ?? own
    for program in ["tercet", "tercetd"] where !files.isExecutableFile(atPath: "\(programs.path)/\(program)")
    {
      throw LabUnavailable(
        "\(programs.path)/\(program) is missing; build it, or set TERCET_BIN to its directory")
    }
    var options = LabOptions(source: source.path, programs: programs.path, output: output ?? "lab-runs") {
      Interruption.number != nil
    }
    options.isPlone = plone
    options.keepsAll = keep
    options.afterSetUp = afterSetup
    return options
  }
}

private struct LabUnavailable: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}
