import Cluster
import Foundation
import StandardStreams

/// Standard output and its terminal capabilities.
struct Terminal {
  let isTerminal: Bool
  /// Whether to use colours (no-color.org).
  let hasColours: Bool
  let columns: Int
  let rows: Int

  static let standardOutput: Terminal = {
    let environment = ProcessInfo.processInfo.environment
    let isTerminal = isatty(STDOUT_FILENO) == 1 && environment["TERM"] != "dumb"
    var size = winsize()
    let isKnown = ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
    return Terminal(
      isTerminal: isTerminal, hasColours: isTerminal && (environment["NO_COLOR"] ?? "").isEmpty,
      columns: isKnown ? Int(size.ws_col) : 80, rows: isKnown ? Int(size.ws_row) : 24)
  }()

  enum Colour: String, CaseIterable {
    case red = "31"
    case green = "32"
    case yellow = "33"
  }

  /// One line, with its control characters escaped.
  func paint(_ text: String, _ colour: Colour) -> String {
    let text = text.escapingControls
    return hasColours ? "\u{1b}[\(colour.rawValue)m\(text)\u{1b}[0m" : text
  }

  /// The write is unbuffered even for a pipe, unlike `print`. Exits the process if the write fails.
  func write(_ text: String) { writeUnescaped(escaped(text)) }

  /// Writes the text unescaped, for cursor movements, and for the lines of `LogText`.
  func writeUnescaped(_ text: String) { Tercet.output.write(text) }

  /// Only line breaks, tabs and the colours of `paint` remain. JSON keeps its meaning.
  func escaped(_ text: String) -> String {
    let colours = hasColours ? (Colour.allCases.map(\.rawValue) + ["0"]).map { "[\($0)m" } : []
    let parts = text.escapingControls(keeping: ["\n", "\t", "\u{1b}"], preservingJSON: true).utf8
      .split(separator: 0x1b, omittingEmptySubsequences: false)
    return parts.dropFirst().reduce(into: String(decoding: parts[0], as: UTF8.self)) { result, part in
      result += colours.contains { part.starts(with: $0.utf8) } ? "\u{1b}" : "\\x1b"
      result += String(decoding: part, as: UTF8.self)
    }
  }

  func line(_ text: String) { write(text + "\n") }
}
