import FakeManager
import TestTraits
import Testing

@testable import tercet

@Suite("Completion of names", .timed(.clients))
struct CompletionTests {
  /// Presses Tab at the end of the line, with the script that the package installs for bash.
  private static func complete(_ line: String, home: String) async throws -> [String] {
    let script = """
      source <("$1" --generate-completion-script bash)
      COMP_LINE="$1 $2" COMP_POINT=$((${#1} + 1 + ${#2}))
      read -ra COMP_WORDS <<<"$COMP_LINE"
      [[ $2 != *' ' ]] || COMP_WORDS+=('')
      COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
      _tercet "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}" 2>/dev/null
      echo "${COMPREPLY[@]}"
      """
    let bash = try await CommandLineTool.run(
      ["-c", script, "bash", try CommandLineTool.path(), line], environment: ["TERCET_HOME": home],
      executable: "/bin/bash")
    return bash.output.split(whereSeparator: \.isWhitespace).map(String.init).filter { !$0.hasPrefix("-") }
  }

  @Test("bash completes the names of stacks, services, databases and nodes")
  func names() async throws {
    let cases = [
      ("ps sh", ["shop", "shop/web", "shop/worker"]), ("logs shop/we", ["shop/web"]),
      ("db psql p", ["plone"]),
      ("node drain ", ["a", "b", "c"]), ("exec shop/wo", ["shop/worker"]), ("exec shop/web sh", []),
    ]
    try await Operator.withManager(await .withTwoStacks()) { ana async throws in
      for (line, names) in cases {
        #expect(try await Self.complete(line, home: ana.home) == names, "\(line)")
      }
      #expect(try await Self.complete("status --home \(ana.home) d", home: "/nonexistent") == ["data"])
    }
  }

  @Test("without a cluster, nothing is offered and nothing is reported")
  func withoutCluster() async throws {
    let tool = try await CommandLineTool.run(
      ["---completion", "ps", "--", "positional@0", "2", "0", "tercet", "ps", ""])
    #expect(tool.code == 0 && (tool.output + tool.errors).allSatisfy(\.isWhitespace), "\(tool)")
  }

  @Test(
    "--home is found in each of its forms",
    arguments: [["--home", "h"], ["--home=h"], ["--home", "=", "h"]])
  func home(words: [String]) { #expect(NameCompletion.home(in: ["tercet", "ps"] + words + ["sh"]) == "h") }
}
