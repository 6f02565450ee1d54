import Testing

/// A stack's files, and the environment that each program gives their service. `VariableRuleTests` checks the expected
/// values against Tercet, and `DockerProgramTests` against the real programs.
struct VariableCase: Sendable, CustomTestStringConvertible {
  /// Nil if the program refuses the files.
  struct Expected {
    let compose: [String: String]?
    let swarm: [String: String]?

    static func both(_ values: [String: String]?) -> Expected { Expected(compose: values, swarm: values) }

    static func each(compose: [String: String]?, swarm: [String: String]?) -> Expected {
      Expected(compose: compose, swarm: swarm)
    }
  }

  /// The command's own variables.
  static let environment = ["SET": "set", "EMPTY": "", "TOKEN": "workstation"]
  static let all = environmentFiles + dollarSigns + emptyValues + implicitFiles

  let stackFiles: [String]
  let files: [String: String]
  let expected: Expected

  var testDescription: String { "\(stackFiles) \(files.sorted { $0.key < $1.key }.map(\.value))" }

  /// - Parameter keys: the service's keys in each stack file.
  private static func keys(_ keys: [String], files: [String: String] = [:], _ expected: Expected)
    -> VariableCase
  {
    VariableCase(
      stackFiles: keys.map { "services: {web: {image: i, \($0)}}\n" }, files: files, expected: expected)
  }

  private static func file(_ text: String, _ expected: Expected) -> VariableCase {
    keys(["env_file: e"], files: ["e": text], expected)
  }

  /// The text is the value of `A`.
  private static func text(_ text: String, _ expected: Expected) -> VariableCase {
    keys(["environment: {A: '\(text.replacing("\n", with: "\n\n  "))'}"], expected)
  }

  private static let environmentFiles: [VariableCase] = [
    file(
      "A=two words\nB=a#b\nC=a=b\nD=it's\nE=say \"a\"\nF=a\\nb\nG=ü\nH=\n",
      .both([
        "A": "two words", "B": "a#b", "C": "a=b", "D": "it's", "E": #"say "a""#, "F": #"a\nb"#, "G": "ü",
        "H": "",
      ])),
    file("\u{feff}# note\r\n\r\n  A=a\r\nB=b", .both(["A": "a", "B": "b"])),
    file("A=1\nA=2\n", .both(["A": "2"])),
    file("A=\"a\"\n", .each(compose: ["A": "a"], swarm: ["A": #""a""#])),
    file("A='a'\n", .each(compose: ["A": "a"], swarm: ["A": "'a'"])),
    file("A='a' # note\n", .each(compose: ["A": "a"], swarm: ["A": "'a' # note"])),
    file("A=a # note\n", .each(compose: ["A": "a"], swarm: ["A": "a # note"])),
    file("A=a\t# note\n", .both(["A": "a\t# note"])),
    file("A= # note\n", .each(compose: ["A": "# note"], swarm: ["A": " # note"])),
    file("A= a\n", .each(compose: ["A": "a"], swarm: ["A": " a"])),
    file("A=a \n", .each(compose: ["A": "a"], swarm: ["A": "a "])),
    file("A=a\r\r\n", .each(compose: ["A": "a"], swarm: ["A": "a\r"])),
    file("A = a\n", .each(compose: ["A": "a"], swarm: nil)),
    file("A: a\n", .each(compose: ["A": "a"], swarm: nil)),
    file("export A=a\n", .each(compose: ["A": "a"], swarm: nil)),
    file("export=a\n", .both(["export": "a"])),
    file("a.b-c[0]=a\n", .both(["a.b-c[0]": "a"])),
    file("A/B=a\n", .each(compose: nil, swarm: ["A/B": "a"])),
    file("A B=a\n", .both(nil)),
    file(
      "A=\"a\\tb\\n\\\"c\\\" \\\\ \\$SET \\x \\b\"\n",
      .each(compose: ["A": "a\tb\n\"c\" \\ $SET \\x \u{8}"], swarm: ["A": #""a\tb\n\"c\" \\ \$SET \x \b""#])),
    file(
      "A='a\\tb \\'c\\' \\\\ $SET'\n",
      .each(compose: ["A": #"a\tb 'c' \\ $SET"#], swarm: ["A": #"'a\tb \'c\' \\ $SET'"#])),
    file("A=\"\\0101 \\01\"\n", .each(compose: ["A": #"A \1"#], swarm: ["A": #""\0101 \01""#])),
    file("A=\"a\" B=\"b\"\n", .each(compose: ["A": "a", "B": "b"], swarm: ["A": #""a" B="b""#])),
    file("A=\"a\n", .each(compose: nil, swarm: ["A": #""a"#])),
    file("A=\"a\nB=b\"\n", .each(compose: ["A": "a\nB=b"], swarm: ["A": #""a"#, "B": #"b""#])),
    file("A='a\r\nB=b'\r\n", .each(compose: ["A": "a\r\nB=b"], swarm: ["A": "'a", "B": "b'"])),
    file("A=$SET\n", .each(compose: ["A": "set"], swarm: ["A": "$SET"])),
    file(
      "A=a\nB=${A}-${UNSET:-d}\n",
      .each(compose: ["A": "a", "B": "a-d"], swarm: ["A": "a", "B": "${A}-${UNSET:-d}"])),
    file(
      "SET=own\nA=$SET\n", .each(compose: ["A": "set", "SET": "own"], swarm: ["A": "$SET", "SET": "own"])),
    file("A=a$UNSET\n", .each(compose: ["A": "a"], swarm: ["A": "a$UNSET"])),
    file("A=a$$b\n", .each(compose: ["A": "a$b"], swarm: ["A": "a$$b"])),
    file("A=5$ $1 $(date)\n", .both(["A": "5$ $1 $(date)"])),
    file("A=${UNSET:?}\n", .each(compose: nil, swarm: ["A": "${UNSET:?}"])),
    file("A=${\n", .each(compose: nil, swarm: ["A": "${"])),
    file("SET\nEMPTY\nUNSET\n", .both(["EMPTY": "", "SET": "set"])),
    file("UNSET=1\nUNSET\n", .both(["UNSET": "1"])),
    file("TOKEN=\n", .each(compose: ["TOKEN": ""], swarm: ["TOKEN": "workstation"])),
    file("TOKEN=\"\"\n", .each(compose: ["TOKEN": ""], swarm: ["TOKEN": #""""#])),
  ]

  private static let dollarSigns: [VariableCase] = [
    text("$SET ${SET} $$SET $$", .both(["A": "set set $SET $"])),
    text("${EMPTY:-d} ${EMPTY-d} ${UNSET-d} a${UNSET}b", .both(["A": "d  d ab"])),
    text("${UNSET:-a-b:c}", .both(["A": "a-b:c"])),
    text(#"${UNSET:-{"b":1}}"#, .both(["A": #"{"b":1}"#])),
    text(#"${SET:-{"b":1}}"#, .each(compose: ["A": "set"], swarm: ["A": "set}"])),
    text(#"${UNSET:-{"a":{"b":1}}}"#, .both(["A": #"{"a":{"b":1}}"#])),
    text(#"${SET:-{"a":{"b":1}}} $SET"#, .each(compose: ["A": "set set"], swarm: ["A": "set}} set"])),
    text("${UNSET:-{}}", .both(["A": "{}"])),
    text("${SET:-{}}", .each(compose: ["A": "set"], swarm: ["A": "set}"])),
    text("${SET:-{}} ${SET}", .each(compose: ["A": "set"], swarm: ["A": "set} set"])),
    text("${UNSET:-{}} ${SET}", .each(compose: nil, swarm: ["A": "{} set"])),
    text("${UNSET:-{a}", .both(["A": "{a"])),
    text("${UNSET:-a}}", .both(["A": "a}"])),
    text("${UNSET:-${SET}}", .each(compose: ["A": "set"], swarm: ["A": "${SET}"])),
    text(
      #"${UNSET:-${UNSET:-{"b":$SET}}}"#,
      .each(compose: ["A": #"{"b":set}"#], swarm: ["A": #"${UNSET:-{"b":$SET}}"#])),
    text("${SET:-${UNSET:?}}", .each(compose: ["A": "set"], swarm: ["A": "set}"])),
    text("${UNSET:-$$5}", .each(compose: ["A": "$5"], swarm: ["A": "$$5"])),
    text("${UNSET:-a\nb}", .each(compose: nil, swarm: ["A": "a\nb"])),
    text("$SET-b", .each(compose: ["A": "set-b"], swarm: ["A": "set"])),
    text("$UNSET-b", .each(compose: ["A": "-b"], swarm: ["A": "b"])),
    text("${SET-a:-b}", .each(compose: ["A": "set"], swarm: ["A": "b"])),
    text("${SET:?a-b}", .each(compose: ["A": "set"], swarm: ["A": "b"])),
    text("${SET:+a}${EMPTY:+b}${EMPTY+c}", .each(compose: ["A": "ac"], swarm: nil)),
    text("$(date)", .each(compose: ["A": "$(date)"], swarm: nil)),
    text("5$", .each(compose: ["A": "5$"], swarm: nil)),
    text("$1", .each(compose: ["A": "$1"], swarm: nil)),
    text("${UNSET:?}", .both(nil)),
    text("${EMPTY:?}", .both(nil)),
    text("${EMPTY?}", .both(["A": ""])),
    text("${SET", .both(nil)),
    text("${}", .both(nil)),
    text("${SET!}", .both(nil)),
    text("${COMPOSE_PROJECT_NAME}", .each(compose: ["A": "shop"], swarm: ["A": ""])),
  ]

  private static let emptyValues: [VariableCase] = [
    keys(["environment: {TOKEN: ''}"], .each(compose: ["TOKEN": ""], swarm: ["TOKEN": "workstation"])),
    keys(["environment: [TOKEN=]"], .each(compose: ["TOKEN": ""], swarm: ["TOKEN": "workstation"])),
    keys(
      ["environment: {TOKEN: '${UNSET:-}'}"], .each(compose: ["TOKEN": ""], swarm: ["TOKEN": "workstation"])),
    keys(["environment: {A: '', EMPTY: ''}"], .both(["A": "", "EMPTY": ""])),
    keys(["environment: {TOKEN: null, UNSET: null}"], .both(["TOKEN": "workstation"])),
    keys(["environment: [TOKEN, EMPTY, UNSET]"], .both(["EMPTY": "", "TOKEN": "workstation"])),
    keys(["env_file: e, environment: [A]"], files: ["e": "A=a\n"], .both([:])),
    keys(["env_file: e, environment: [A=]"], files: ["e": "A=a\n"], .both(["A": ""])),
    keys(["environment: [A=a]", "environment: [A=]"], .each(compose: ["A": ""], swarm: ["A": "a"])),
    keys(["environment: [A=a]", "environment: {A: null}"], .each(compose: [:], swarm: ["A": "a"])),
    keys(
      ["environment: [TOKEN=a]", "environment: [TOKEN=]"],
      .each(compose: ["TOKEN": ""], swarm: ["TOKEN": "workstation"])),
    keys(["environment: [TOKEN=a]", "environment: [TOKEN]"], .both(["TOKEN": "workstation"])),
    keys(["environment: [A=]", "environment: [A=b]"], .both(["A": "b"])),
    keys(
      ["env_file: e", "environment: [A=]"], files: ["e": "A=a\n"],
      .each(compose: ["A": ""], swarm: ["A": "a"])),
    keys(
      ["environment: [A=a]", "env_file: e"], files: ["e": "A=b\n"],
      .each(compose: ["A": "a"], swarm: ["A": "b"])),
    keys(
      ["env_file: e", "env_file: f"], files: ["e": "A=a\nB=a\n", "f": "A=b\nB=\n"],
      .each(compose: ["A": "b", "B": ""], swarm: ["A": "b", "B": "a"])),
    keys(
      ["env_file: [e, f]", "env_file: e"], files: ["e": "A=a\n", "f": "A=b\n"],
      .each(compose: ["A": "b"], swarm: ["A": "a"])),
    keys(
      ["env_file: [e, f], environment: [C=c]"], files: ["e": "A=a\nC=e\n", "f": "B=$A$C\n"],
      .each(compose: ["A": "a", "B": "ac", "C": "c"], swarm: ["A": "a", "B": "$A$C", "C": "c"])),
  ]

  private static let implicitFiles: [VariableCase] = [
    keys(
      ["environment: {DEBUG: '${DEBUG:-true}'}"], files: [".env": "DEBUG=false\n"],
      .each(compose: ["DEBUG": "false"], swarm: ["DEBUG": "true"])),
    keys(["environment: {A: '${A:-a}'}"], files: [".env": "A=a\n"], .both(["A": "a"])),
    keys(["environment: {A: $SET}"], files: [".env": "SET=file\n"], .both(["A": "set"])),
    keys(
      ["environment: {A: '${A:?}'}"], files: [".env": "\u{feff}export B=b\r\nA=\"$B $SET\" # note\r\n"],
      .each(compose: ["A": "b set"], swarm: nil)),
    keys(["environment: [A]"], files: [".env": "A=a\n"], .each(compose: ["A": "a"], swarm: [:])),
    keys(["environment: [A=]"], files: [".env": "A=a\n"], .both(["A": ""])),
    keys(["env_file: .env"], files: [".env": "A=a\nSET=file\n"], .both(["A": "a", "SET": "file"])),
    keys(
      ["env_file: e"], files: ["e": "A=$B\nB\n", ".env": "B=b\n"],
      .each(compose: ["A": "b", "B": "b"], swarm: ["A": "$B"])),
    keys(
      ["environment: {A: '${A:-a}'}"], files: [".env": "not a line\n"], .each(compose: nil, swarm: ["A": "a"])
    ),
  ]
}
