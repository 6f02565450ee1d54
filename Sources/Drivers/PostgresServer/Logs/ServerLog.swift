/// Extracts from the Postgres log why a server did not start.
enum ServerLog {
  /// The length of each log file at one moment.
  typealias Mark = [String: Int]

  static func mark(in directory: String) -> Mark {
    var mark: Mark = [:]
    for name in Directory.names(in: directory) where name.hasPrefix("postgres-") {
      mark[name] = (try? DurableFile.read(directory + "/" + name))?.count ?? 0
    }
    return mark
  }

  /// The last error lines since the mark, joined into one line.
  static func diagnostics(since mark: Mark, in directory: String) -> String {
    var lines: [Substring] = []
    for name in Directory.names(in: directory) {
      guard let content = try? DurableFile.read(directory + "/" + name) else { continue }
      let text = String(decoding: content.dropFirst(mark[name] ?? 0), as: UTF8.self)
      lines += text.split(separator: "\n").filter(isError)
    }
    return lines.suffix(6).map { withoutPrefix($0) }.joined(separator: "; ")
  }

  /// The first errors in a log's text, without positions in a configuration file that the operator never
  /// sees.
  static func diagnostics(in text: String, ofFile path: String) -> String {
    let lines = text.split(separator: "\n").filter {
      !$0.hasPrefix("pg_ctl") && !$0.contains("contains errors")
    }
    let serious = lines.filter { isError($0) || $0.contains("parameter \"") || $0.hasPrefix("postgres:") }
    return serious.prefix(3).map { line in
      let text = withoutPrefix(line)
      return String(text[..<(text.firstRange(of: " in file \"\(path)")?.lowerBound ?? text.endIndex)])
        .replacing("LOG:  ", with: "").replacing("FATAL:  ", with: "")
    }.joined(separator: "; ")
  }

  /// Whether a failed start shows that the data itself is unusable. A full disk or a taken port is no reason for a copy.
  static func showsDamage(_ log: String) -> Bool {
    let signs = [
      "could not locate a valid checkpoint record", "could not locate required checkpoint record",
      "is not a child of this server's history", "is not in this server's history",
      "does not contain minimum recovery point", "WAL contains references to invalid pages",
      "invalid page in block",
      "WAL ends before", "incorrect checksum", "unexpected timeline ID",
      // The WAL creates a tablespace in a directory that this node lacks.
      "Create this directory for the tablespace",
    ]
    return !log.contains("No space left on device") && signs.contains { log.contains($0) }
  }

  /// Whether other parameters might let the server start.
  static func mayBlameParameters(_ log: String) -> Bool {
    let others = ["No space left on device", "Address already in use", "insufficient parameter settings"]
    return !showsDamage(log) && !others.contains { log.contains($0) }
  }

  /// Whether a standby has requested WAL that its primary has removed, which it would retry for ever. Each
  /// start begins a new log file.
  static func showsRemovedWAL(in directory: String) -> Bool {
    guard let name = Directory.names(in: directory).last(where: { $0.hasPrefix("postgres-") }),
      let content = try? DurableFile.read(directory + "/" + name)
    else { return false }
    return String(decoding: content.suffix(65_536), as: UTF8.self).contains("has already been removed")
  }

  private static func isError(_ line: Substring) -> Bool {
    ["FATAL:", "PANIC:", "ERROR:", "could not", "HINT:", "WARNING:"].contains { line.contains($0) }
  }

  /// The line without the time and the pid.
  private static func withoutPrefix(_ line: Substring) -> Substring {
    guard let bracket = line.firstIndex(of: "]") else { return line }
    return line[line.index(after: bracket)...].drop { $0 == " " }
  }
}
