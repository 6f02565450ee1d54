import Foundation
import TestTraits
import Testing

@Suite("The daemon's log lines", .timed(.servers))
struct LogLineTests {
  /// Starts a daemon that must fail because its data directory, of this name, is a file, and gives its lines.
  ///
  /// - Parameter quoted: the same in the file, if it has to be written otherwise.
  private func lines(dataDirectory: String, quoted: String? = nil) async throws -> [String] {
    let text = ManagerDirectory.sound.replacingOccurrences(
      of: "dataFolder: log", with: "dataFolder: \(quoted ?? dataDirectory)")
    return try await ManagerDirectory.with(text) { directory in
      try directory.write("no directory", to: dataDirectory)
      let daemon = try await DaemonProgram.run("--configuration", directory.configuration)
      #expect(daemon.code == 1)
      #expect(daemon.output.isEmpty)
      return daemon.errorLines
    }
  }

  @Test("a daemon that cannot start says why in one critical line and exits with 1")
  func failsLoudly() async throws {
    let lines = try await lines(dataDirectory: "taken")
    #expect(lines.count == 2, "\(lines)")
    let first = try #require(lines.first)
    #expect(first.contains(" level=info message=starting cluster=portal "))
    let last = try #require(lines.last)
    #expect(last.contains(" level=critical message=stopped "))
    #expect(last.contains("/taken"))
  }

  @Test("newlines, quotes and control characters stay on one line, escaped")
  func quoting() async throws {
    let lines = try await lines(
      dataDirectory: "a\nlevel=info \"b\"\t\u{1b}[31m\\c", quoted: #""a\nlevel=info \"b\"\t\e[31m\\c""#)
    #expect(lines.count == 2, "\(lines)")
    let last = try #require(lines.last)
    #expect(last.hasPrefix("time="))
    #expect(last.contains(#"/a\nlevel=info"#), "\(last)")
    #expect(last.contains(#"\"b\""#), "\(last)")
    #expect(last.unicodeScalars.allSatisfy { $0.value >= 0x20 && $0.value != 0x7f }, "\(last)")
  }

  @Test("each line begins with a time that sorts and a level")
  func shape() async throws {
    for line in try await lines(dataDirectory: "taken") {
      #expect(
        line.wholeMatch(of: /time=\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d+Z level=\w+ message=.*/) != nil,
        "\(line)")
    }
  }
}
