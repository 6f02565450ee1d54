import Cluster
import Foundation
import StackFile
import TestTraits
import Testing

@Suite("malformed files", .timed(.blocking))
struct HostileFileTests {
  @Test(
    "a clear error at the line",
    arguments: [
      ("", 1, "the file is empty"), ("# only a comment\n", 1, "the file is empty"),
      ("just text", 1, "expected a mapping"), ("- a\n- b\n", 1, "expected a mapping"),
      ("services:\n", 1, "neither services nor databases"),
      ("services: {}\n", 1, "neither services nor databases"),
      ("services:\n  web: [\n", 3, "invalid YAML"), ("services: }\n", 1, "invalid YAML"),
      ("services:\n\tweb: {image: i}\n", 2, "YAML is indented with spaces, this line has a tab"),
      ("services:\r\n\tweb: {image: i}\r\n", 2, "YAML is indented with spaces, this line has a tab"),
      ("services:\n  web: {image: i}\n  web: {image: i}\n", 2, "`web` appears more than once"),
      ("services: {web: *gone}\n", 1, "undefined alias"), ("a: 1\n---\nb: 2\n", 3, "another document"),
      ("services:\n  web: {image: \u{1}}\n", 2, "invalid YAML"),
      ("```yaml\nservices: {}\n```\n", 1, "Markdown code fence"),
      ("x: &x [i]\nservices:\n  *x : {image: i}\n", 3, "cannot be a key"),
      ("x: &x [i]\nservices: {'a': 1, [*x]: {image: i}}\n", 2, "cannot be a key"),
      ("services:\n  web:\n    image: i\n\tuser: u\n", 4, "this line has a tab"),
      ("services:\n  web:\n    command: |\n      a\n\tuser: u\n", 5, "this line has a tab"),
      ("services:\n\u{a0}\u{a0}web:\n    image: i\n", 2, "a no-break space (U+00A0)"),
      ("services:\n  web:\n    image:\u{a0}i\n    user: u\n", 3, "a no-break space"),
      ("services:\n  web:\n    image: i\n  \u{a0} user: u\n    init: true\n", 4, "a no-break space"),
      ("services:\n  web:\n    image: i\n    dns:\n      -\u{202f}1.1.1.1\n", 5, "(U+202F)"),
      ("services:\n  [a, b]: {image: i}\n", 2, "a key must be a single word"),
      ("services:\n  a b: {image: i}\n", 2, "`a b` is not a valid name"),
      ("services:\n  web:\n    <<: text\n    image: i\n", 3, "only a mapping"),
    ])
  func clearErrors(_ text: String, _ line: Int, _ message: String) {
    let found = diagnostics(text)
    #expect(found.first?.severity == .error)
    #expect(found.first?.line == line)
    #expect(found.first?.description.contains(message) == true, "\(found)")
  }

  @Test("unusual spaces and stars inside values are content, and an empty last document is ignored")
  func content() throws {
    let keys = "environment:\n  A: |\n    \u{a0}a\n    *b: c\n  B: \"x\n    \u{a0}y\"\n  C: a\u{a0}b"
    #expect(
      try service(keys, rest: "---\n").template.environment
        == settings(["A": "\u{a0}a\n*b: c\n", "B": "x \u{a0}y", "C": "a\u{a0}b"]))
  }

  @Test("text that is not UTF-8 is told with its line")
  func encoding() {
    let latin1 = Array("services:\n  web: {image: b".utf8) + [0xfc] + Array("ro}\n".utf8)
    let error = #expect(throws: StackFileError.self) {
      try StackFile.parse(bytes: latin1, fileName: "f.yml", stackName: "s")
    }
    #expect(error?.description == "f.yml:2:1: error: this line is not UTF-8 text; save the file as UTF-8")
    let utf16 = #expect(throws: StackFileError.self) {
      try StackFile.parse(bytes: [0xff, 0xfe, 0x61, 0x00], fileName: "f.yml", stackName: "s")
    }
    #expect(utf16?.description == "f.yml:1:1: error: the file is UTF-16; save the file as UTF-8")
    let unmarked = #expect(throws: StackFileError.self) {
      try StackFile.parse(bytes: [0x61, 0x00, 0x3a, 0x00], fileName: "f.yml", stackName: "s")
    }
    #expect(unmarked == utf16)
  }

  @Test("a file as Windows saves it is read as any other")
  func windows() throws {
    let text = "services:\n  web:\n    image: i\n    environment:\n      A: |\n        1\n        2\n"
    let marked = [0xef, 0xbb, 0xbf] + Array(text.replacing("\n", with: "\r\n").utf8)
    #expect(try StackFile.parse(bytes: marked, fileName: "f.yml", stackName: "shop").0 == parse(text).0)
  }

  @Test("a file of 10 MB is refused by its size")
  func tooLarge() {
    let found = diagnostics(String(repeating: "# nothing at all\n", count: 10 << 16))
    #expect(found.map(\.message) == ["the file has 11141120 bytes; a stack file has at most 1048576"])
  }

  /// Nine lists of nine aliases each stand for 9^9 values.
  @Test("an alias bomb is refused in bounded time", .timeLimit(.minutes(3)))
  func aliasBomb() {
    var text = "x-0: &a0 [x, x, x, x, x, x, x, x, x]\n"
    for level in 1...9 {
      let aliases = Array(repeating: "*a\(level - 1)", count: 9).joined(separator: ", ")
      text += "x-\(level): &a\(level) [\(aliases)]\n"
    }
    let lists = diagnostics(text + "services: {web: {image: i, command: *a9}}")
    #expect(lists.map(\.severity) == [.error] && lists.first?.line == 6)
    #expect(diagnostics(text + "services: {web: {image: i}}").map(\.line) == [6])
    let long =
      "x-a: &a \(String(repeating: "x", count: 500_000))\nx-b: [\(String(repeating: "*a, ", count: 40))]"
    #expect(diagnostics(long).map(\.message) == ["the aliases up to here expand to more than 16 MiB"])

    text = "x-0: &a0 {k: v}\n"
    for level in 1...9 {
      let aliases = Array(repeating: "*a\(level - 1)", count: 9).joined(separator: ", ")
      text += "x-\(level): &a\(level) {<<: [\(aliases)]}\n"
    }
    let merges = diagnostics(text + "services: {web: {image: i, environment: *a9}}")
    #expect(merges.first?.message.contains("more than 100000 values") == true)
  }

  @Test("chains, nests and repetitions end in an error, not in a crash", .timeLimit(.minutes(3)))
  func depth() {
    #expect(
      diagnostics(String(repeating: "[", count: 100_000)).first?.message.contains("invalid YAML") == true)
    let nested = String(repeating: "${A:-", count: 100_000)
    #expect(diagnostics(file("hostname: '\(nested)'")).map(\.message) == ["`${A` is not closed"])
    let closed = file("hostname: '\(nested)\(String(repeating: "}", count: 100_000))'")
    #expect(
      diagnostics(closed + "x-variable-rules: compose").map(\.message) == ["variables are nested too deeply"])
    let aliases = "x: &x i\nx-many: [" + String(repeating: "*x, ", count: 2000) + "]\n"
    #expect(diagnostics(aliases + "services: {}").first?.message.contains("more than 1000 aliases") == true)
    var chain = "x-0: &a0 {k: v}\n"
    for level in 1...150 { chain += "x-\(level): &a\(level) {<<: *a\(level - 1)}\n" }
    let merged = diagnostics(chain + "services: {web: {image: i, environment: *a150}}")
    #expect(merged.first?.message.contains("merged through more than 100") == true)
    let services = (0..<5000).map { "  s\($0): {imag: i}\n" }.joined()
    #expect(diagnostics("services:\n" + services).count == 201)
  }

  @Test("a name that no stack can have is refused")
  func stackName() {
    let error = #expect(throws: StackFileError.self) {
      try StackFile.parse(text: "services: {web: {image: i}}", fileName: "f.yml", stackName: "-a/b")
    }
    #expect(error?.diagnostics.first?.message == "`-a/b` is not a valid stack name")
  }

  @Test("the stack's name is read only in a file that may be parsed")
  func nameOfAHostileFile() throws {
    func diagnostics(_ text: String) -> [String] {
      do {
        return try StackFile.parse(text: text, fileName: "x.yml", stackName: nil).1.map(\.message)
      } catch {
        return error.diagnostics.map(\.message)
      }
    }
    #expect(
      diagnostics("name: shop\na: &a [b]\n*a : c\n") == ["an alias of a list or mapping cannot be a key"])
    let long = "name: shop\n" + String(repeating: "# remark\n", count: 200_000)
    #expect(diagnostics(long).first?.contains("a stack file has at most") == true)
  }

  @Test("a stack has the given name, else its file's, else its directory's")
  func names() throws {
    func name(_ told: String?, _ first: String, directory: String?) throws -> String {
      let surroundings = StackFile.Surroundings(variables: { $0 == "X" ? "site" : nil }, directory: directory)
      return try StackFile.parse(
        text: first + "services: {web: {image: i}}\n", fileName: "x.yml", stackName: told,
        surroundings: surroundings
      ).0.name
    }
    #expect(try name("told", "name: own\n", directory: "/srv/shop") == "told")
    #expect(try name(nil, "name: own\n", directory: "/srv/shop") == "own")
    #expect(try name(nil, "name: ${X}\n", directory: "/srv/shop") == "site")
    #expect(try name(nil, "", directory: "/srv/shop") == "shop")
    #expect(throws: StackFileError.self) { try name(nil, "", directory: nil) }
  }
}
