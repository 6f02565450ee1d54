import Cluster
import FakeManager
import Foundation
import Manager
import TestTraits
import Testing

@testable import tercet

@Suite("Lists of purges", .timed(.clients))
struct PurgeListTests {
  private static let pages: [Purge] = [
    .address(host: "a.example", path: "/%C3%BCber%20uns"), .address(host: nil, path: "/b?c=1,2"),
  ]

  @Test(
    "a list reads the same, however it was saved",
    arguments: [
      "https://a.example/über uns\n/b?c=1,2\n", "https://a.example/über uns\r\n/b?c=1,2",
      "https://a.example/über uns\r/b?c=1,2\r",
      "\u{feff}https://a.example/über uns \n\n \t\n  /b?c=1,2\t\n\u{1a}",
      "# pages\nhttps://a.example/über uns  # the team\n/b?c=1,2\n",
      "URL\r\n\"https://a.example/über uns\";;\r\n\"/b?c=1,2\",\r\n;;\r\n",
    ], [String.Encoding.utf8, .utf16])
  func saved(text: String, encoding: String.Encoding) throws {
    let bytes = Array(try #require(text.data(using: encoding)))
    #expect(try PurgeFile(bytes, name: "list").addresses(areLiteral: false) == Self.pages)
  }

  @Test("a final comma may be an empty column, or a part of the URL")
  func finalSeparator() throws {
    let purges = try PurgeFile(Array("/a,".utf8), name: "list").addresses(areLiteral: false)
    #expect(purges == ["/a", "/a,"].map { .address(host: nil, path: $0) })
  }

  @Test(
    "a list with a mistake is refused with its line",
    arguments: [
      (Array("/a\n\nnews\n".utf8), "list:3: 'news' is neither"),
      (Array("/a\n/b/*".utf8), "list:2: '/b/*' looks like"),
      (Array("/a\t200".utf8), "list:1: this line has several columns"),
      (Array("\"/a\",\"b\"".utf8), "list:1: this line has several columns"),
      (Array("/a\n/\(String(repeating: "x", count: 8_192))".utf8), "list:2: '/xxx"),
      ([0x2F, 0xFC], "list is not UTF-8"), (Array("\n# none\n".utf8), "list is empty"),
    ] as [([UInt8], String)])
  func mistake(bytes: [UInt8], start: String) {
    let failure = #expect(throws: CommandFailure.self) {
      try PurgeFile(bytes, name: "list").addresses(areLiteral: false)
    }
    let message = failure?.message ?? ""
    #expect(message.hasPrefix(start), "\(message)")
  }

  @Test("the parser gets a few words, however many addresses and keys the command has")
  func packed() {
    let many = (0..<10_000).flatMap { ["/\($0)", "--key", "a\($0)", "--soft-key=b\($0)"] }
    let words = PurgeCommand.packingLists(
      in: ["purge", "--timeout", "5s"] + many + ["--json", "--", "/last"])
    #expect(
      words.map { String($0.prefix(6)) } == [
        "purge", "--time", "5s", "--json", "--key=", "--soft", "--", "/0\0/1\0",
      ])
    #expect(PurgeCommand.unpacked([words[7]]) == (0..<10_000).map { "/\($0)" } + ["/last"])
    #expect(PurgeCommand.packingLists(in: ["exec", "a", "--key", "b"]) == ["exec", "a", "--key", "b"])
  }

  @Test("a long list is sent in parts that fit into an intent, without its repeats")
  func parts() {
    let keys = (0...State.maximumPurges).map { Purge.key(name: "\($0)", soft: false) }
    #expect(PurgeCommand.parts(of: keys + keys).map(\.count) == [State.maximumPurges, 1])
    let long = (0..<300).map {
      Purge.address(host: nil, path: "/\($0)" + String(repeating: "x", count: 8_000))
    }
    #expect(PurgeCommand.parts(of: long).map(\.count) == [131, 131, 38])
  }

  @Test("purge reads files and standard input, and cache log shows what it has sent")
  func command() async throws {
    let manager = FakeManager()
    try await Operator.withManager(manager) { ana async throws in
      try "/from-file\r\n".write(toFile: "\(ana.home)/urls", atomically: false, encoding: .utf8)
      try "k1\r\nk2".write(toFile: "\(ana.home)/keys", atomically: false, encoding: .utf8)
      let script =
        #"echo /piped | "$0" purge /first /last - -f "$1/urls" --key-file "$1/keys" --no-wait --key k0"#
      let purge = try await CommandLineTool.run(
        ["-c", script, try CommandLineTool.path(), ana.home], environment: ["TERCET_HOME": ana.home],
        executable: "/bin/sh")
      #expect(purge.code == 0, "\(purge.errors)")
      manager.decide(.purge([.address(host: nil, path: "/\u{1b}[2J\n")]), origin: "door/b")
      let log = try await ana.tercet("cache", "log")
      #expect(
        log.output.split(separator: "\n").map { String($0.dropFirst("2023-11-14 22:13:20.001  ".count)) } == [
          "url /first", "url /last", "key k0", "url /from-file", "url /piped", "key k1", "key k2",
        ].map { "2  operator/ana  \($0)" } + [#"3  door/b  url /\x1b[2J\n"#])
      let json = try await ana.tercet("cache", "log", "--limit", "1", "--json")
      #expect(
        json.output.hasPrefix(
          #"{"index":3,"origin":"door/b","purges":[{"kind":"url","value":"/\u001b[2J\n"}]"#))
    }
  }

  @Test("a pattern is wrong usage, also after a shell has expanded it")
  func pattern() async throws {
    for words in [["/news/*"], ["/bin", "/etc", "/tmp", "/usr"]] {
      let tool = try await CommandLineTool.run(["purge"] + words)
      #expect(tool.code == 64 && tool.errors.contains("the ban 'obj.http.x-url ~ ^/"), "\(tool.errors)")
    }
  }

  @Test(
    "a long list stays three parts ahead of the caches, for as long as they follow",
    arguments: [(true, "1 2 3 await-1 4 await-2 5"), (false, "1 2 3 await-1 4 5")])
  func pacing(cachesFollow: Bool, expected: String) async throws {
    var events: [String] = []
    var index: UInt64 = 0
    let first = try await PurgeWaiting.send(Array(repeating: Self.pages, count: 5)) { _ in
      index += 1
      events.append("\(index)")
      return index
    } awaitCaches: { awaited, _ in
      events.append("await-\(awaited)")
      return cachesFollow
    }
    #expect(first == 1)
    #expect(events.joined(separator: " ") == expected)
  }
}
