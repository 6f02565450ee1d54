import Cluster
import Foundation
import StandardStreams

/// Asks before something is destroyed.
enum Question {
  /// - Throws: `CommandFailure` unless the answer is yes, or if there is no terminal.
  static func confirm(_ question: String) throws {
    guard isatty(STDIN_FILENO) == 1 else {
      throw CommandFailure(.error, "\(question) Without a terminal, confirm with -y")
    }
    StandardStream.error.write("\(question) [y/N] ".escapingControls(keeping: ["\n"]))
    let answer = readLine()?.lowercased() ?? ""
    guard ["y", "yes"].contains(answer) else { throw CommandFailure(.error, "nothing was changed") }
  }

  /// Asks for a name to be typed, unless it was given with `--confirm`.
  ///
  /// - Throws: `CommandFailure` unless the answer is the name, or if there is no terminal.
  static func confirm(_ question: String, byTyping name: String, given: String?) throws {
    var answer = given
    if answer == nil {
      guard isatty(STDIN_FILENO) == 1 else {
        StandardError.line(question)
        throw CommandFailure(.error, "nothing was changed: without a terminal, pass --confirm \(name)")
      }
      StandardStream.error.write("\(question) Type its name to confirm: ".escapingControls(keeping: ["\n"]))
      answer = readLine()
    }
    guard answer == name else {
      throw CommandFailure(.error, "nothing was changed: the confirmation '\(answer ?? "")' is not '\(name)'")
    }
  }
}
