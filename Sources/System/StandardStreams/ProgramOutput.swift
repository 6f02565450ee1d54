import Glibc

/// A program's output. The program exits if its result cannot be written.
public struct ProgramOutput: Sendable {
  /// The exit code that a shell reports after SIGPIPE. Not 0, because the reader has not seen the rest of the
  /// output or the outcome.
  public static let readerGone: CInt = 128 + SIGPIPE

  private let program: String

  /// - Parameter program: the prefix of error messages.
  public init(program: String) { self.program = program }

  /// Writes to standard output. On failure the program exits: silently if the reader has gone (`tercet log |
  /// head -1`), otherwise with the reason and exit code 1.
  public func write(_ text: String) {
    guard let number = StandardStream.output.write(text).errorNumber else { return }
    guard number != EPIPE else { exit(Self.readerGone) }
    StandardStream.error.write(
      "\(program): standard output cannot be written: \(String(cString: strerror(number)))\n")
    exit(1)
  }

  public func line(_ text: String) { write(text + "\n") }

  /// Writes a line to standard error. A failure cannot be reported anywhere, so it is ignored.
  public func diagnostic(_ text: String) {
    StandardStream.error.write(text + "\n")
  }
}
