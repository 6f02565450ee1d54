/// One line of the answer to `show stat`.
struct StatisticsRow {
  var proxy: String
  var name: String
  var status: String
  var checkStatus: String
  var endpoint: String
  var currentSessions: Int
  var queuedSessions: Int
  var totalSessions: Int
  var secondsSinceChange: Int

  /// The server's name in commands.
  var place: String { "\(proxy)/\(name)" }

  /// Whether it is in maintenance: it gets no new requests and is no longer configured.
  var isRemoved: Bool { status.hasPrefix("MAINT") }

  var isTCP: Bool { proxy.hasSuffix(":\(Mode.tcp)") }

  var isBusy: Bool { currentSessions + queuedSessions > 0 }

  /// `L4OK`, `L7OK`…; during a check the last result is prefixed with an asterisk.
  var passedCheck: Bool { checkStatus.hasSuffix("OK") }

  /// The name of the published port or service, if the server is a task of this node.
  var taskRoute: String? {
    // The configuration of an older version, which HAProxy runs until the first change after an upgrade.
    guard proxy.contains(":") else { return proxy.hasSuffix(".elsewhere") ? nil : proxy }
    guard let route = Route.parse(backend: proxy), route.kind != .purger, route.tier == .local,
      !name.contains(":")
    else { return nil }
    return route.name
  }

  /// Reads comma-separated values under a line of names.
  static func read(_ answer: String, from socket: String) throws(LoadBalancerError) -> [StatisticsRow] {
    let lines = answer.utf8.split(separator: UInt8(ascii: "\n")).map {
      $0.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
    }
    guard let head = lines.first, answer.hasPrefix("# pxname,") else {
      throw .unexpectedAnswer(socket: socket, answer)
    }
    var columns: [String: Int] = [:]
    for (index, name) in head.enumerated() { columns[String(Substring(name))] = index }
    return lines.dropFirst().map { line in
      func text(_ name: String) -> String {
        guard let index = columns[name], index < line.count else { return "" }
        return String(Substring(line[index]))
      }
      func number(_ name: String) -> Int { Int(text(name)) ?? 0 }
      return StatisticsRow(
        proxy: text("# pxname"), name: text("svname"), status: text("status"),
        checkStatus: text("check_status"),
        endpoint: text("addr"), currentSessions: number("scur"), queuedSessions: number("qcur"),
        totalSessions: number("stot"), secondsSinceChange: number("lastchg"))
    }
  }
}
