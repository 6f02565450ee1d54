/// The role of a postmaster's child for the fence, as its title shows it.
package enum ProcessRole: Hashable, Sendable {
  /// A session over TCP, other than the standby's.
  case client
  /// It has not read its client's first packet yet, and still has the postmaster's title.
  case undecided
  case other

  /// Titles of TCP sessions read `postgres: USER DATABASE HOST(PORT) ACTIVITY`.
  package init(title: String) {
    let hasPort = title.split(separator: " ").dropFirst(3).contains { $0.hasSuffix(")") && $0.contains("(") }
    if !title.hasPrefix("postgres: ") {
      self = .undecided
    } else {
      self = hasPort && !title.hasPrefix(ServerProcess.senderTitle) ? .client : .other
    }
  }
}
