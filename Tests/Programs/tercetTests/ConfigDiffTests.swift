import FakeManager
import Foundation
import TestTraits
import Testing

@testable import tercet

@Suite("The diff of a config", .timed(.clients))
struct ConfigDiffTests {
  private static func diff(_ old: String, _ new: String) -> [String] {
    TextDiff(from: Array(old.utf8), to: Array(new.utf8)).lines
  }

  private static func numbers(_ range: ClosedRange<Int>) -> String { range.map { "\($0)\n" }.joined() }

  @Test("each change has three lines of context")
  func hunks() {
    let new = "0\n" + Self.numbers(1...9) + "ten\n" + Self.numbers(11...20)
    #expect(
      Self.diff(Self.numbers(1...20), new) == [
        "@@ -1,3 +1,4 @@", "+0", " 1", " 2", " 3", "@@ -7,7 +8,7 @@", " 7", " 8", " 9", "-10", "+ten", " 11",
        " 12", " 13",
      ])
  }

  @Test("a change of the line ends is shown, and binary content is not")
  func bytes() {
    #expect(Self.diff("a\n", "a") == ["@@ -1,1 +1,1 @@", "-a", "+a", "\\ No newline at end of file"])
    #expect(Self.diff("a\n", "a\r\n") == ["@@ -1,1 +1,1 @@", "-a", "+a\r"])
    #expect(Self.diff("a\n", "a\0b") == ["(binary content: 2 → 3 bytes)"])
  }

  @Test("a long changed part is replaced entirely, and a long file with one change is not")
  func long() {
    let old = Self.numbers(1...5_000)
    #expect(Self.diff(old, "0\n" + old + "0\n").count == 1 + 5_000 + 5_002)
    #expect(Self.diff(old, old.replacing("\n2500\n", with: "\n")).count == 8)
  }

  @Test(
    "a config that takes the place of another is compared with it",
    arguments: [
      ("web", "[{source: NAME, target: /page}]"), ("web", "[NAME]"),
      ("www", "[{source: NAME, target: /page}]"),
    ])
  func renamed(service: String, configs: String) async throws {
    try await Operator.withManager(await .withTwoStacks()) { ana async throws in
      let file = "\(ana.home)/stack.yml"
      func write(_ name: String, for service: String) throws {
        try "\(name)\n".write(toFile: "\(ana.home)/page", atomically: false, encoding: .utf8)
        try
          "name: site\nservices: {\(service): {image: i, configs: \(configs)}}\nconfigs: {NAME: {file: page}}"
          .replacing("NAME", with: name).write(toFile: file, atomically: false, encoding: .utf8)
      }
      try write("v1", for: "web")
      try #require(try await ana.tercet("deploy", file, "--detach").code == 0)
      try write("v2", for: service)
      let plan = try await ana.tercet("plan", file, "--diff")
      let diff = "+ config site_v2\n    --- site_v1\n    +++ site_v2\n    @@ -1,1 +1,1 @@\n    -v1\n    +v2\n"
      #expect(plan.code == 2 && plan.output.contains(diff), "\(plan)")
    }
  }

  @Test("a plan shows a config's content only with --diff, and escapes it")
  func plan() async throws {
    try await InspectTests.withDeployedStack { ana async throws in
      try "\tsecond\u{1b}[31m\nhush\n".write(toFile: "\(ana.home)/page", atomically: false, encoding: .utf8)
      let file = "\(ana.home)/stack.yml"
      for line in ["plan \(file)", "plan \(file) --json"] {
        #expect(try await !ana.run(line).output.contains("hush"))
      }
      let plan = try await ana.tercet("plan", file, "--diff")
      #expect(
        plan.code == 2 && plan.output.contains("    -first\n    +\tsecond\\x1b[31m\n     hush\n"), "\(plan)")
      let json = try await ana.tercet("plan", file, "--diff", "--json").output
      #expect(json.contains(#""diff":["@@ -1,2 +1,2 @@","-first","#), "\(json)")
    }
  }
}
