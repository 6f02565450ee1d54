import ArgumentParser

/// The options of commands that wait for their change.
struct WaitOptions: ParsableArguments {
  @Flag(name: .shortAndLong, help: "Do not wait: the cluster continues by itself.")
  var detach = false

  @Option(
    help: ArgumentHelp(
      "How long to wait, such as 90s, 10m or 1h; then the exit code is 4, and the cluster continues.",
      valueName: "time"))
  var timeout = TimeLimit.tenMinutes

  static func until(_ timeout: TimeLimit) -> WaitOptions {
    var options = WaitOptions()
    options.detach = false
    options.timeout = timeout
    return options
  }
}
