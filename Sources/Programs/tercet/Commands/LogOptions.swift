import APIDocuments
import ArgumentParser

/// The options that select a part of a log.
struct LogOptions: ParsableArguments {
  private static let usualTail = 1_000

  @Flag(name: .shortAndLong, help: "Keep showing new output.")
  var follow = false

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Only the last n lines of each container or server; 1000 by default, unless --since is given.",
      valueName: "n"))
  var tail: Int?

  @Option(
    help: ArgumentHelp("Only lines newer than this, such as 10m or '2026-01-05 14:00'.", valueName: "time"))
  var since: PastTime?

  @Option(help: ArgumentHelp("With --since, only lines up to this time.", valueName: "time"))
  var until: PastTime?

  var range: LogRange {
    LogRange(
      tail: tail ?? (since == nil ? Self.usualTail : nil), sinceMilliseconds: since?.milliseconds,
      untilMilliseconds: until?.milliseconds, follows: follow)
  }

  func validate() throws {
    if let tail, tail < 0 { throw ValidationError("--tail must be a whole number of 0 or more, not \(tail)") }
    try since?.check()
    guard let until else { return }
    guard !follow, tail == nil else {
      throw ValidationError("--until cannot be combined with --follow or --tail")
    }
    guard let since, since.milliseconds < until.milliseconds else {
      throw ValidationError("--until needs an earlier --since, as in --since 2h --until 1h")
    }
  }
}
