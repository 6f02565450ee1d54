import APIDocuments

/// Warns that an answer may be stale. It writes to standard error, which scripts do not parse.
enum AgeWarning {
  static func show(_ freshness: Freshness) {
    if let warning = freshness.warning { StandardError.line("tercet: \(warning)") }
  }
}
