import Cluster
import Foundation
import PostgresServer
import Testing

@Suite("Reading a server's log")
final class ServerLogTests {
  private static let start: Int64 = 1_767_225_600_000
  private let directory = NSTemporaryDirectory() + "server-log-" + UUID().uuidString
  private var writes = 0.0

  init() throws {
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  /// An entry at this second after `start`.
  private func entry(_ second: Int, _ text: String) -> String {
    "2026-01-01 00:00:\(second).000 UTC \(text)\n"
  }

  private func append(_ text: String, to name: String = "postgres-1.log") throws {
    let path = directory + "/" + name
    if !FileManager.default.fileExists(atPath: path) { try Data().write(to: URL(filePath: path)) }
    let file = try FileHandle(forWritingTo: URL(filePath: path))
    try file.seekToEnd()
    try file.write(contentsOf: Data(text.utf8))
    try file.close()
    writes += 1
    let modified = Date(timeIntervalSince1970: Double(Self.start / 1_000) + 60 + writes)
    try FileManager.default.setAttributes([.modificationDate: modified], ofItemAtPath: path)
  }

  private func drain(_ reader: inout ServerLogReader) throws -> [ServerLogLine] {
    var lines: [ServerLogLine] = []
    while let more = try reader.next() { lines += more }
    return lines
  }

  private func read(_ choose: (inout ServerLogQuery) -> Void = { _ in }) throws -> [ServerLogLine] {
    var query = ServerLogQuery()
    choose(&query)
    var reader = try ServerLogReader(directory: directory, query)
    return try drain(&reader)
  }

  @Test("tail, since and until select whole entries across the files, and a link is not followed")
  func ranges() throws {
    try append(entry(10, "one") + entry(11, "two\n\tmore"))
    try append(entry(12, "failed"), to: "start.log")
    try append(entry(13, "three"), to: "postgres-2.log")
    try FileManager.default.createSymbolicLink(
      atPath: directory + "/postgres-3.log", withDestinationPath: "start.log")
    let all = ["one", "two", "\tmore", "failed", "three"]
    for (tail, count) in [(0, 0), (1, 1), (2, 2), (3, 4), (4, 5), (9, 5)] {
      let texts = try read { $0.tail = tail }.map(\.text)
      #expect(texts == Array(all.suffix(count)))
    }
    let middle = try read { query in
      query.sinceMilliseconds = Self.start + 11_000
      query.untilMilliseconds = Self.start + 12_000
    }
    #expect(middle.map(\.text) == ["two", "\tmore", "failed"])
    #expect(throws: PostgresError.self) {
      try ServerLogReader(directory: directory + "/none", ServerLogQuery())
    }
  }

  @Test("a followed log loses and repeats nothing when its files are rotated, deleted or emptied")
  func rotation() throws {
    try append(entry(10, "old"))
    var query = ServerLogQuery()
    query.tail = 0
    query.follows = true
    var reader = try ServerLogReader(directory: directory, query)
    try append("2026-01-01 00:00:11.000 UTC ha")
    #expect(try drain(&reader).isEmpty)
    try append("lf\n")
    try append(entry(12, "second file"), to: "postgres-2.log")
    try append(entry(13, "third file"), to: "postgres-3.log")
    #expect(try drain(&reader).map(\.text) == ["half", "second file", "third file"])
    try FileManager.default.removeItem(atPath: directory + "/postgres-1.log")
    try Data().write(to: URL(filePath: directory + "/postgres-3.log"))
    try append(entry(14, "anew"), to: "postgres-3.log")
    #expect(try drain(&reader).map(\.text) == ["anew"])
  }

  @Test("times are read in the server's time zone")
  func zones() throws {
    let times = ["00:00:00.250 UTC", "01:00:00.250 CET", "05:45:00.250 +0545", "03:00:00 +03"]
    try append(times.map { "2026-01-01 \($0) text\n" }.joined())
    let lines = try read { $0.timeZone = "Europe/Berlin" }
    #expect(lines.map { $0.milliseconds - Self.start } == [250, 250, 250, 0])
    #expect(lines.allSatisfy { $0.text == "text" })
  }

  @Test("a deployer reads no query of another role, of another SQL database or of a background process")
  func filter() throws {
    let long = String(repeating: "secret ", count: 60_000)
    let entries = [
      "[1] LOG:  checkpoint starting: time", "[1] DETAIL:  Failed process was running: secret",
      "[2] postgres@shop ERROR:  invalid secret",
      "[2] postgres@shop STATEMENT:  \(long)\n\t[3] shop@shop secret",
      "[4] shop@other LOG:  statement: secret", "[5] LOG:  cron job 1 starting: secret",
      "[3] shop@shop DETAIL:  Process 3 waits\n\tProcess 2 waits\n\tProcess 2: secret\n\tsecret",
      "[3] shop@shop STATEMENT:  own\n\tquery", "secret under another prefix",
    ]
    try append(entries.map { entry(10, $0) }.joined())
    let texts = try read { $0.filter = ServerLogFilter(roles: ["shop"], database: "shop") }.map(\.text)
    #expect(
      texts == [
        "[1] LOG:  checkpoint starting: time", "[2] postgres@shop ERROR:  [hidden]",
        "[4] shop@other LOG:  [hidden]",
        "[5] LOG:  [hidden]", "[3] shop@shop DETAIL:  Process 3 waits", "\tProcess 2 waits", "\t[hidden]",
        "[3] shop@shop STATEMENT:  own", "\tquery", "[hidden]",
      ])
  }

  @Test("only a new database logs lock waits, and the stack file's parameters win")
  func lockWaits() throws {
    func lines(isNew: Bool, _ parameters: [Setting] = []) throws -> [Substring] {
      var settings = ServerSettings(
        role: .standby(upstream: nil), address: "127.0.0.1", port: 5432,
        directory: DatabaseDirectory(dataDirectory: "/data", database: "shop"), usesTLS: false,
        parameters: parameters)
      settings.logsLockWaits = isNew
      return try settings.text().split(separator: "\n").filter {
        $0.hasPrefix("log_lock") || $0.hasPrefix("log_par")
      }
    }
    #expect(try lines(isNew: false).isEmpty)
    #expect(try lines(isNew: true) == ["log_lock_waits = 'on'", "log_parameter_max_length = '0'"])
    let own = try lines(isNew: true, [Setting("log_lock_waits", "off")])
    #expect(own == ["log_parameter_max_length = '0'", "log_lock_waits = 'off'"])
  }
}
