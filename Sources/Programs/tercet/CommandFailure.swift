/// The reason for a non-zero exit code.
struct CommandFailure: Error, Equatable {
  enum Code: Int32 {
    case error = 1
    case changes = 2
    case rolledBack = 3
    case unfinished = 4
    case noQuorum = 5
    case problems = 6
    case usage = 64
    case interrupted = 130
  }

  var code: Code
  /// The message, or nil if everything has been printed already.
  var message: String?

  init(_ code: Code, _ message: String?) {
    self.code = code
    self.message = message
  }
}
