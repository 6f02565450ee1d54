/// The phrases by which the message of a restore gives the time of the restored data.
///
/// The message is the only part of a result that every release stores for every kind of restore.
package enum RestoredTime: String, CaseIterable {
  case lastCommit = "last commit at "
  /// For a volume, and for a database that has replayed no commit.
  case state = "state of "

  /// - Parameter time: in UTC, such as `2026-01-31 23:59:59.123+00`.
  package func phrase(_ time: String) -> FailureText { FailureText(rawValue + time) }

  /// The time in a restore's message; nil if it has none.
  package static func text(in message: String) -> String? {
    for part in message.split(separator: ";") {
      let words = part.drop { $0 == " " }
      for phrase in allCases where words.hasPrefix(phrase.rawValue) {
        return String(words.dropFirst(phrase.rawValue.count))
      }
    }
    return nil
  }
}
