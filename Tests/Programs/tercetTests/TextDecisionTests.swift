import Foundation
import Repository
import Testing

/// Keeps decisions from reading the text of Tercet's own messages: see Failures in Sources/README.md.
@Suite("Decisions on text")
struct TextDecisionTests {
  private static let search =
    #"\??(\.encoded)?(\.utf8|\.lowercased\(\))?\.(contains|hasPrefix|hasSuffix|starts|firstRange|range|firstMatch|wholeMatch|split)\("#
  private static let message =
    "([mM]essage|[rR]eason|[fF]ailure|[eE]rror|[pP]roblem|[rR]efusal|[rR]ejection|[sS]ummary|[wW]arning|progress)"
  /// Drivers search other programs' output, but no error's description.
  private static let inDrivers = [
    #"(error|failure)(\.description|\)")"# + search, #"where .*error\.description"#,
  ]
  private static let elsewhere =
    inDrivers + [
      message + search, message + #" [=!]= ("|[A-Z][A-Za-z]*\.[a-z])"#,
      // Several words, whatever the variable is called.
      #"(contains|hasPrefix|hasSuffix|starts|Range|Match)\((of: |with: )?["/][^"/]*[a-z] [a-z]"#,
    ]

  /// The number of such lines that each file has for a reason.
  private static let allowed: [String: Int] = [
    // The decoders of quotes and of released formats.
    "Failures/ContainerOutput.swift": 1, "Failures/ReleasedTexts.swift": 3,
    // The words of BoringSSL and SQLite.
    "APITransport/ConnectionTrouble.swift": 2, "Peers/LinkFailure.swift": 1,
    "Peers/LinkFailure+Error.swift": 1, "LogStore/Database.swift": 1,
    // The output of programs that the command runs.
    "Machines/MachineShell.swift": 2, "Machines/SSHConnection.swift": 4, "Transfer/DumpFile.swift": 3,
    "Transfer/PostgresClient.swift": 2, "Images/DockerLogins.swift": 1,
    // It does not log a line twice.
    "ManagerRuntime/EngineUpkeep.swift": 1,
  ]

  private static func matches<Line: StringProtocol>(_ patterns: [String], in lines: [Line]) throws -> [Int] {
    var expression = regex_t()
    try #require(
      regcomp(&expression, patterns.joined(separator: "|"), REG_EXTENDED | REG_NOSUB | REG_NEWLINE) == 0)
    defer { regfree(&expression) }
    return lines.indices.filter { regexec(&expression, String(lines[$0]), 0, nil, 0) == 0 }
  }

  @Test("only the listed files search a message")
  func sources() throws {
    let sources = Repository.url("Sources").resolvingSymlinksInPath().path
    // The simulator's checks read messages as an operator does.
    let all = try FileManager.default.subpathsOfDirectory(atPath: sources).filter {
      $0.hasSuffix(".swift") && !$0.hasPrefix("Simulator/") && !$0.hasPrefix("Programs/tercet-sim/")
    }
    var found: [String: [Substring]] = [:]
    for (isDriver, paths) in Dictionary(grouping: all, by: { $0.hasPrefix("Drivers/") }) {
      let patterns = isDriver ? Self.inDrivers : Self.elsewhere
      let texts = try paths.map { try String(contentsOfFile: "\(sources)/\($0)", encoding: .utf8) }
      for file in try Self.matches(patterns, in: texts) {
        let lines = texts[file].split(separator: "\n").filter {
          !$0.drop(while: \.isWhitespace).hasPrefix("//")
        }
        let name = paths[file].split(separator: "/").suffix(2).joined(separator: "/")
        found[name] = try Self.matches(patterns, in: lines).map { lines[$0] }
      }
    }
    for name in Set(found.keys).union(Self.allowed.keys).sorted() {
      let lines = found[name] ?? []
      #expect(lines.count == Self.allowed[name] ?? 0, "\(name): give the cause a type: \(lines)")
    }
  }

  @Test("the search finds decisions on text, and no typed ones")
  func examples() throws {
    let lines = [
      "if run.reason.hasPrefix(JobRun.unplaceable) {", "reason != Rollout.operatorReason",
      #"$0.hasSuffix("already exists")"#, "} catch let error where Self.showsDamage(error.description) {",
      #""\(error)".contains(word)"#, "run.reason != .awaitsRollout", #"name.hasPrefix("tercet.")"#,
    ]
    #expect(try Self.matches(Self.elsewhere, in: lines) == [0, 1, 2, 3, 4])
    #expect(try Self.matches(Self.inDrivers, in: lines) == [3, 4])
  }
}
