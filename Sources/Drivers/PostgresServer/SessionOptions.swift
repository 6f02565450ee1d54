/// The settings of the manager's own sessions. They are sent with the connection request, and so win over whatever is set
/// for the server, a database or a role.
enum SessionOptions {
  /// Any role may set these. As `serializable` no query works on a standby, a missing library refuses every connection,
  /// and a database's owner could put other functions in the place of the server's.
  static let unprivileged = [
    "statement_timeout=0", "lock_timeout=0", "idle_session_timeout=0",
    "idle_in_transaction_session_timeout=0",
    "default_transaction_isolation=read\\ committed", "search_path=pg_catalog", "role=none",
    "local_preload_libraries=", "client_encoding=UTF8", "standard_conforming_strings=on", "exit_on_error=off",
    "jit=off",
  ]

  /// For a superuser that only reads. Statements stay out of the log, because one holds a password's verifier.
  static let reading =
    unprivileged + [
      "session_preload_libraries=", "log_statement=none", "log_min_error_statement=panic",
      "log_min_duration_statement=-1", "log_min_duration_sample=-1", "log_transaction_sample_rate=0",
    ]

  /// The manager's commits do not wait for a standby, which may be down.
  static let writing =
    reading + ["synchronous_commit=local", "default_transaction_read_only=off", "lc_messages=C"]

  /// As libpq's `options` or `PGOPTIONS`.
  static func text(_ settings: [String]) -> String { settings.map { "-c " + $0 }.joined(separator: " ") }
}
