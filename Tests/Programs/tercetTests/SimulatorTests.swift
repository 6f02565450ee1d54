import Foundation
import TestTraits
import Testing

/// `tercet-sim` as people call it, on one small story that fails. What it searches and draws has tests of its own.
@Suite("The simulator's commands", .timeLimit(.minutes(2)), .timed(.clients))
struct SimulatorTests {
  private static let failing = """
    # Rows that cannot all be inserted in this time.

    scenario small v1
    nodes       m1@a m2@b m3@c
    load        clients 1 rate 10/s mix insert:100 until 3s

    at 1s       kill m3
    then +500ms start m3

    eventually  within 40s after heal everything
    reach       rows>=1000
    """

  /// Runs the program with that story in a directory, whose path takes the place of `DIRECTORY`.
  private static func simulator(_ arguments: String, in directory: String) async throws -> CommandLineTool {
    let file = "\(directory)/small.scn"
    if !FileManager.default.fileExists(atPath: file) {
      try failing.write(toFile: file, atomically: true, encoding: .utf8)
    }
    let words = arguments.split(separator: " ").map { String($0).replacing("DIRECTORY", with: directory) }
    return try await CommandLineTool.run(words, program: "tercet-sim")
  }

  @Test("a failure names the seed, the broken rule and the command that shows it again")
  func failure() async throws {
    try await withDirectory { directory in
      let first = try await Self.simulator("run DIRECTORY/small.scn --seed 7", in: directory)
      #expect(first.code == 1)
      let lines = first.output.split(separator: "\n").map(String.init)
      #expect(lines.first?.hasPrefix("FAILED small, seed 7, after ") == true)
      #expect(lines.dropFirst().first?.contains("rows is ") == true)
      #expect(lines.last?.hasPrefix("1 runs, ") == true && lines.last?.hasSuffix(", 1 failed") == true)
      let command = try #require(lines.first { $0.contains("again: tercet-sim ") })
      let again = command.replacing("  again: tercet-sim ", with: "")
      #expect(try await Self.simulator(again, in: directory).output.hasPrefix(lines[0]))
    }
  }

  @Test(
    "a shrunk scenario is a file that breaks the same rule, with nothing in it that does not matter", .slow)
  func shrink() async throws {
    try await withDirectory { directory in
      let small = try await Self.simulator("shrink DIRECTORY/small.scn --seed 1 --seconds 120", in: directory)
      #expect(small.code == 0 && !small.output.contains("kill"))
      try small.output.write(toFile: "\(directory)/smaller.scn", atomically: true, encoding: .utf8)
      let again = try await Self.simulator("run DIRECTORY/smaller.scn", in: directory)
      #expect(again.code == 1 && again.output.contains("not >=1000"))
      let nothing = try await Self.simulator("shrink --seed 1 --seconds 5", in: directory)
      #expect(nothing.code == 1 && nothing.errors.contains("violates no invariant with seed 1"))
    }
  }

  @Test("a simulation is told line by line, within the times asked for, or with its state at a moment")
  func replay() async throws {
    try await withDirectory { directory in
      let told = try await Self.simulator("replay DIRECTORY/small.scn --from 7 --to 8", in: directory)
      #expect(told.code == 1 && told.output.contains("FAULT: kill m3"))
      let times = told.output.split(separator: "\n").dropLast().compactMap { line in
        line.split(separator: " ").first.flatMap { Double($0) }
      }
      #expect(!times.isEmpty && times.allSatisfy { (7...8).contains($0) })
      let still = try await Self.simulator("replay DIRECTORY/small.scn --at 8", in: directory)
      #expect(still.code == 0)
      for machine in ["m1 in zone a: ", "m2 in zone b: ", "m3 in zone c: "] {
        #expect(still.output.contains("\n\(machine)"))
      }
    }
  }

  @Test("a simulation is drawn as one page that needs no network and shows the broken rule")
  func render() async throws {
    try await withDirectory { directory in
      #expect(
        try await Self.simulator("render DIRECTORY/small.scn -o DIRECTORY/page.html", in: directory).code == 0
      )
      let page = try String(contentsOfFile: "\(directory)/page.html", encoding: .utf8)
      #expect(page.contains("not >=1000") || page.contains("not \\u003e=1000"))
      for reference in ["src=", "href=", "@import", "url("] { #expect(!page.contains(reference)) }
      let nowhere = try await Self.simulator(
        "render DIRECTORY/small.scn -o DIRECTORY/none/page.html", in: directory)
      #expect(nowhere.code == 1 && nowhere.errors.contains("none/page.html cannot be written"))
    }
  }

  @Test("a search tells how far it came", .slow)
  func check() async throws {
    try await withDirectory { directory in
      let search = try await Self.simulator("check --terms 1 --entries 1 --depth 8", in: directory)
      #expect(search.code == 0)
      #expect(search.output.contains(" different, to depth 8, ") && search.output.contains("no rule broken"))
    }
  }

  @Test(
    "mutants takes its options, and says how to get a program with planted bugs",
    arguments: [
      "mutants", "mutants --only vote-before-sync --limit 5 --jobs 1 --matrix --scenarios DIRECTORY",
    ])
  func mutants(arguments: String) async throws {
    try await withDirectory { directory in
      let result = try await Self.simulator(arguments, in: directory)
      #expect(result.code == 1 && result.errors.contains("Tests/run planted"))
    }
  }

  @Test("a file that cannot be read is refused with its place")
  func badFile() async throws {
    try await withDirectory { directory in
      try "scenario x v1\nnodes m1@a\nat 1s explode m1\n"
        .write(toFile: "\(directory)/x.scn", atomically: true, encoding: .utf8)
      let bad = try await Self.simulator("run DIRECTORY/x.scn", in: directory)
      #expect(bad.code == 1 && bad.errors.contains("x.scn:3:7: error: expected "))
      let none = try await Self.simulator("run DIRECTORY/none.scn", in: directory)
      #expect(none.code == 1 && none.errors.contains("none.scn cannot be read"))
    }
  }
}
