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

  /// The `endpoint` without its port and brackets.
  var address: String {
    String(
      endpoint.hasPrefix("[") ? endpoint.dropFirst().prefix { $0 != "]" } : endpoint.prefix { $0 != ":" })
  }

  /// Whether it is in maintenance: it gets no new requests and is no longer configured.
  var isRemoved: Bool { status.hasPrefix("MAINT") }

  var isTCP: Bool { proxy.hasSuffix(":\(Mode.tcp)") }

  var isBusy: Bool { currentSessions + queuedSessions > 0 }

  /// `L4OK`, `L7OK`…; during a check the last result is prefixed with an asterisk.
  var passedCheck: Bool { checkStatus.hasSuffix("OK") }

  /// Whether the server is one of HAProxy's own, such as `tercet:reroute`.
  var isInternal: Bool { name.contains(":") }

  /// The name of the published port or service, if the server is a task of this node.
  var taskRoute: String? {
    // The configuration of an older version, which HAProxy runs until the first change after an upgrade.
    guard proxy.contains(":") else { return proxy.hasSuffix(".elsewhere") ? nil : proxy }
    guard let route = Route.parse(backend: proxy), route.kind != .purger, route.tier == .local, !isInternal
    else { return nil }
    return route.name
  }

  static func read(_ answer: String, from socket: String) throws(LoadBalancerError) -> [StatisticsRow] {
    guard answer.hasPrefix(StatisticsTable.proxyColumn + ",") else {
      throw .unexpectedAnswer(socket: socket, answer)
    }
    let names = [
      StatisticsTable.proxyColumn, "svname", "status", "check_status", "addr", "scur", "qcur", "stot",
      "lastchg",
    ]
    return StatisticsTable.values(of: names, in: answer).map { values in
      func number(_ index: Int) -> Int { Int(values[index]) ?? 0 }
      return StatisticsRow(
        proxy: values[0], name: values[1], status: values[2], checkStatus: values[3], endpoint: values[4],
        currentSessions: number(5), queuedSessions: number(6), totalSessions: number(7),
        secondsSinceChange: number(8))
    }
  }
}
