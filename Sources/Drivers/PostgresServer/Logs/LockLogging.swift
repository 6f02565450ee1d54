/// The logging defaults of a database that was created after 0.6.0. A file in the data directory marks such a
/// database, so its copies, rewinds and backups agree with it, and an older database keeps its settings.
enum LockLogging {
  /// Bind parameters often hold personal data. The length applies once a stack file logs statements, such as slow ones.
  static let defaults = [("log_lock_waits", "on"), ("log_parameter_max_length", "0")]

  private static let mark = "/tercet.log-lock-waits"

  static func isEnabled(in data: String) -> Bool { FileState(data + mark) != nil }

  static func enable(in data: String, owner: Owner?) throws {
    try DurableFile.write("", to: data + mark, mode: 0o600, owner: owner)
  }
}
