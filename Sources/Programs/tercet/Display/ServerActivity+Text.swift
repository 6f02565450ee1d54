import APIDocuments

extension ServerActivity {
  private static let longestQuery = 200

  /// The blockers first, then the sessions that wait, and the idle ones last.
  ///
  /// - Parameter showsAll: otherwise the processes of Tercet, its mounts and Postgres itself are listed only if they block or wait.
  func lines(showsAll: Bool) -> [String] {
    let blockers = Set(sessions.flatMap(\.blockedBy))
    func rank(_ session: Session) -> (Int, Int64) {
      if let waited = session.lockWaitMilliseconds { return (1, -waited) }
      return (blockers.contains(session.id) ? 0 : 2, -(session.transactionMilliseconds ?? -1))
    }
    let shown = sessions.filter { showsAll || $0.kind == .client || rank($0).0 < 2 }.sorted {
      rank($0) < rank($1)
    }
    guard !shown.isEmpty else { return ["No client is connected."] }
    var table = TextTable([
      "session", "user", "application", "state", "for", "transaction", "blocked by", "query",
    ])
    for session in shown {
      table.add([
        session.id, Self.user(of: session), session.application ?? "-",
        session.lockWaitMilliseconds == nil ? session.state ?? session.type : "waits for a lock",
        Self.age(session.lockWaitMilliseconds ?? session.stateMilliseconds),
        Self.age(session.transactionMilliseconds), Self.list(session.blockedBy),
        session.query.map(Self.oneLine) ?? "-",
      ])
    }
    return table.lines
  }

  private static func user(of session: Session) -> String {
    switch session.kind {
    case .tercet: "(Tercet)"
    case .mount: "(mount)"
    default: session.user ?? "-"
    }
  }

  private static func age(_ milliseconds: Int64?) -> String { Ps.age(milliseconds.map { -$0 }, now: 0) }

  private static func list(_ ids: [String]) -> String {
    ids.isEmpty ? "-" : ids.prefix(2).joined(separator: ",") + (ids.count > 2 ? ",+\(ids.count - 2)" : "")
  }

  private static func oneLine(_ query: String) -> String {
    let text = query.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    return text.count > longestQuery ? text.prefix(longestQuery - 1) + "…" : text
  }
}
