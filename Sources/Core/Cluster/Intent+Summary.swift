import Timing

extension Intent {
  /// One line without secrets, such as `scale example/web to 4`, of at most `maximumSummaryLength`
  /// characters.
  public var summary: String { rule.summary().asOneLine(atMost: Self.maximumSummaryLength) }

  /// The longest summary, in Unicode scalars.
  public static let maximumSummaryLength = 200

  static func summary(of purges: [Purge]) -> String {
    var addresses = 0
    var bans = 0
    var keys = 0
    var requests = 0
    var stacks: [String] = []
    for purge in purges {
      switch purge {
      case .address: addresses += 1
      case .ban: bans += 1
      case .key: keys += 1
      case .request: requests += 1
      case .flush(let stack): stacks.append("the caches of \(stack)")
      }
    }
    if addresses == purges.count { return counted(addresses, "address", "addresses") }
    let parts = [
      (addresses, "address", "addresses"), (bans, "ban", "bans"), (keys, "key", "keys"),
      (requests, "request with headers", "requests with headers"),
    ].filter { $0.0 > 0 }.map { counted($0, $1, $2) }
    return (parts + stacks).joined(separator: " and ")
  }

  static func summary(removing removed: [TaskID], adding added: [Assignment]) -> String {
    var parts: [String] = []
    if !added.isEmpty { parts.append("run " + added.list { "\($0.service).\($0.slot) on \($0.node)" }) }
    if !removed.isEmpty { parts.append("stop " + removed.list(\.description)) }
    return parts.isEmpty ? "assign nothing" : parts.joined(separator: "; ")
  }
}

extension Stack {
  /// A summary, such as `example (web ×2 from 3f1c07a9, agent everywhere, database shop)`.
  var summary: String {
    let serviceParts = services.map { service in
      guard let build = builds.last(where: { $0.describes(service.template) }) else { return service.summary }
      return service.summary + (build.source.map { " from \($0.summary)" } ?? " built")
    }
    let parts = serviceParts + databases.map { "database \($0.name)" }
    return "\(name) (\(parts.isEmpty ? "empty" : parts.list { $0 }))"
  }
}

extension Service {
  fileprivate var summary: String {
    switch mode {
    case _ where job != nil: "job \(name)"
    case .replicated(let count): "\(name) ×\(count)"
    case .global: "\(name) everywhere"
    }
  }
}

extension RolloutEvent {
  var summary: String {
    switch self {
    case .failed(let count): counted(count, "task", "tasks") + " failed"
    case .completed: "completed"
    case .formerVersionFails: "the former version fails"
    case .paused(let reason): "paused, \(reason.encoded)"
    case .rollBack(let reason): "rolled back, \(reason.encoded)"
    }
  }
}

private func counted(_ count: Int, _ one: String, _ many: String) -> String {
  "\(count) \(count == 1 ? one : many)"
}

extension Array {
  /// Lists the first elements, and the number of the others.
  func list(_ words: (Element) -> String) -> String {
    let shown = 8
    let rest = count > shown ? [" and \(count - shown) more"] : []
    return prefix(shown).map(words).joined(separator: ", ") + rest.joined()
  }
}

extension String {
  /// The text, truncated, and without control characters, so that a line of the history cannot control a
  /// terminal.
  fileprivate func asOneLine(atMost limit: Int) -> String {
    // The fast path: nearly all summaries are short, printable ASCII.
    if utf8.count <= limit, allBytes({ 0x20...0x7E ~= $0 }) { return self }
    let isTooLong = unicodeScalars.dropFirst(limit).first != nil
    var line = UnicodeScalarView()
    for scalar in unicodeScalars.prefix(isTooLong ? limit - 1 : limit) {
      line.append(scalar.properties.generalCategory == .control ? " " : scalar)
    }
    return isTooLong ? String(line) + "…" : String(line)
  }
}
