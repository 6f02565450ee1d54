import StackFile
import Testing

@Suite("files of variables")
struct VariableFileTests {
  private func read(_ text: String) throws -> [String: String] {
    var variables = ["EARLIER": "e", "OWN": "file"]
    let found = VariableFile(name: "x.env", bytes: Array(text.utf8))
      .read(by: .swarm, environment: { ["OWN": "own"][$0] }, into: &variables)
    if found.contains(where: { $0.severity == .error }) { throw StackFileError(diagnostics: found) }
    return variables
  }

  @Test(
    "each form of a line",
    arguments: [
      ("A=b c", "b c"), ("\u{feff}# note\r\n\r\n export A = b \r\n", "b"), ("A=b#c # note", "b#c"),
      ("A=", ""), ("A=a$%b$1$$c$", "a$%b$1$c$"),
      ("A= # note", ""), ("A='$b \\n' # note", "$b \\n"), (#"A="a\n\"\$b""#, "a\n\"$b"), ("A='a\nb'", "a\nb"),
      ("B=b\nA=${B}-$EARLIER-${OWN}-${U:-d}", "b-e-own-d"), ("A=1\nA=2\nA", "2"), ("A: b=c", "b=c"),
    ])
  func forms(_ text: String, _ value: String) throws {
    #expect(try read(text)["A"] == value)
  }

  @Test(
    "a bad line is named, and its content is not shown",
    arguments: ["s3cret!", "A='s3cret", "A='s3cret'x", "=s3cret"])
  func mistakes(_ line: String) {
    let error = #expect(throws: StackFileError.self) { try read("B=1\n\(line)") }
    #expect(error?.diagnostics.map(\.line) == [2] && error?.description.contains("s3cret") == false)
  }

  @Test("values that double line by line are refused")
  func growth() {
    let error = #expect(throws: StackFileError.self) {
      try read("A=x\n" + String(repeating: "A=$A$A\n", count: 99))
    }
    #expect(error?.diagnostics.first?.message == "the variables are larger than 1 MiB")
  }
}
