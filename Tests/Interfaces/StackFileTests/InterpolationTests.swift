import Cluster
import StackFile
import Testing

@Suite("variables")
struct InterpolationTests {
  private static let variables = ["SET": "value", "EMPTY": "", "OTHER": "other", "DOLLAR": "$SET"]

  @Test(
    "each form gives what Compose gives",
    arguments: [
      ("$SET", "value"), ("${SET}", "value"), ("a${SET}b$SET", "avaluebvalue"), ("$$SET $$", "$SET $"),
      ("${SET:-d}", "value"), ("${EMPTY:-d}", "d"), ("${EMPTY-d}", ""), ("${UNSET-d}", "d"),
      ("${UNSET:-}", ""),
      ("${SET:+x}", "x"), ("${EMPTY:+x}", ""), ("${EMPTY+x}", "x"), ("${UNSET+x}", ""),
      ("${SET:?needed}", "value"), ("${EMPTY?needed}", ""),
      ("${UNSET:-${OTHER:-d}}", "other"), ("${UNSET:-a${UNSET:-b}c}d", "abcd"),
      ("${SET:-${UNSET:?no}}", "value"),
      ("${UNSET:-http://x:80/}", "http://x:80/"), ("$DOLLAR", "$SET"), ("${UNSET:-$$5}", "$5"),
      ("ü$SET.", "üvalue."),
    ])
  func forms(_ text: String, _ expected: String) throws {
    let found = try service(
      "hostname: 'x'\nlabels: {l: \"\(text)\"}", variables: Self.variables, rest: "x-variable-rules: compose")
    #expect(found.template.labels["l"] == expected)
  }

  @Test("an unset variable warns with its line and stands for nothing")
  func unset() throws {
    let (stack, diagnostics) = try parse(file("user: root\nlabels: {l: 'a${GONE}b'}"))
    #expect(stack.services[0].template.labels["l"] == "ab")
    #expect(
      diagnostics.map(\.description) == [
        "shop.yml:5:17: warning: services.web.labels.l: the variable `GONE` is not set and expands to an empty string; "
          + "set it, or write a default: ${GONE:-value}"
      ])
  }

  @Test(
    "an invalid variable reference is an error at its line",
    arguments: [
      ("${UNSET:?tell me}", "the variable `UNSET` is required: tell me"),
      ("${EMPTY:?}", "the variable `EMPTY` is required, but is empty"),
      ("${UNSET:?}", "the variable `UNSET` is required, but is not set"),
      ("costs 5$", "a dollar sign is not followed by a variable's name"),
      ("$1", "a dollar sign is not followed by a variable's name"),
      ("${SET", "`${SET` is not closed"), ("${SET:-a", "`${SET` is not closed"),
      ("${SET!}", "`${SET` is followed by an unknown operator"),
      ("${}", "`${` is not followed by a variable's name"),
    ])
  func errors(_ text: String, _ message: String) {
    let found = diagnostics(
      file("hostname: '\(text)'", rest: "x-variable-rules: swarm"), variables: Self.variables)
    #expect(found.map(\.message) == [message])
    #expect(found.map(\.line) == [4] && found.map(\.severity) == [.error])
  }

  @Test("unread values are not interpolated: comments, extensions, ignored keys")
  func unread() {
    #expect(diagnostics(file("x-note: $5\n# $5", rest: "x-more: [$GONE]\n")).isEmpty)
  }
}
