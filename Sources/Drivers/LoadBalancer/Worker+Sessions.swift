import Foundation

// The requests and connections that a worker has at its servers.

extension Worker {
  /// Counts the sessions of a local backend that are not streams, as `Rendering.recordSessions` has judged them.
  ///
  /// - Parameter slackSeconds: lets a session run this much longer before it is a stream.
  func countSessions(at backend: String, slackSeconds: Int = 0) async throws(LoadBalancerError) -> Int {
    try await keys(in: backend, where: "data.conn_cur gt 0 data.gpt0 gt \(Self.now - slackSeconds)").count
  }

  /// Whether a local backend has a session that `countSessions` no longer counts.
  func hasStreams(at backend: String) async throws(LoadBalancerError) -> Bool {
    try await !keys(in: backend, where: "data.conn_cur gt 0 data.gpt0 le \(Self.now)").isEmpty
  }

  private static var now: Int { Int(Date().timeIntervalSince1970) }

  /// The keys in a stick table (management guide, "show table"). A worker that is older than the table has none.
  func keys(in table: String, where filter: String = "") async throws(LoadBalancerError) -> [Substring] {
    let command = "show table \(table) \(filter)"
    let answer = try await ask(command)
    if answer.hasPrefix("No such table") || answer.hasPrefix("Data type not stored") { return [] }
    let entries = answer.split(separator: "\n").dropFirst()
    let keys = entries.compactMap { $0.split(separator: " ").first { $0.hasPrefix("key=") }?.dropFirst(4) }
    guard answer.hasPrefix("# table:"), keys.count == entries.count else {
      throw .unknownFormat(command: "show table", answer: answer)
    }
    return keys
  }

  /// Closes the sessions to servers, given as `backend/server`.
  func closeSessions(to places: Set<String>) async throws(LoadBalancerError) {
    guard process != nil else {
      for place in places { try await command("shutdown sessions server \(place)") }
      return
    }
    // A replaced worker refuses that command. The fields of this list are not documented, but it always has the
    // session that asks.
    let answer = try await ask("show sess")
    let lines = answer.split(separator: "\n")
    guard lines.contains(where: { $0.hasPrefix("0x") && $0.contains(" be=<NONE> srv=<none> ") }) else {
      throw .unknownFormat(command: "show sess", answer: answer)
    }
    let patterns = places.map { " be=\($0.replacingOccurrences(of: "/", with: " srv=")) " }
    for line in lines where patterns.contains(where: { line.contains($0) }) {
      // The session may have ended meanwhile, so the answer does not matter.
      _ = try await ask("shutdown session \(line.prefix { $0 != ":" })")
    }
  }
}
