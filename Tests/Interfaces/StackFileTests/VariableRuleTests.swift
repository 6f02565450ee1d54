import Cluster
import StackFile
import Testing

@Suite("Compose's and Swarm's rules for variables")
struct VariableRuleTests {
  /// - Parameter files: `.env` is the implicit file, and `named.env` an `--env-file`.
  private func read(_ texts: [String], files: [String: String] = [:], rules: VariableRules? = nil)
    throws(StackFileError) -> (StackFile.Contents, [Diagnostic])
  {
    func variableFile(_ name: String) -> VariableFile? {
      files[name].map { VariableFile(name: name, bytes: Array($0.utf8)) }
    }
    let surroundings = StackFile.Surroundings(
      variables: { VariableCase.environment[$0] }, readFile: { files[$0].map { Array($0.utf8) } })
    let sources = texts.enumerated().map {
      StackFile.Source(bytes: Array($1.utf8), fileName: "\($0).yml", surroundings: surroundings)
    }
    let options = VariableOptions(
      rules: rules, files: [variableFile("named.env")].compactMap(\.self), implicitFile: variableFile(".env"))
    return try StackFile.parse(sources, stackName: "shop", variables: options, readsBuilds: true)
  }

  /// Nil if the files are refused.
  private func environment(_ texts: [String], files: [String: String] = [:], rules: VariableRules? = nil)
    -> [String: String]?
  {
    let settings = try? read(texts, files: files, rules: rules).0.stack.services[0].template.environment
    return settings.map { Dictionary(uniqueKeysWithValues: $0.map { ($0.name, $0.value) }) }
  }

  private func refusal(_ texts: [String], files: [String: String] = [:]) -> [String] {
    let error = #expect(throws: StackFileError.self) { try read(texts, files: files) }
    return error?.diagnostics.map(\.description) ?? []
  }

  private static let question =
    "0.yml:1:1: error: Compose and Swarm read this stack's variables differently; add `x-variable-rules: compose` "
    + "or `x-variable-rules: swarm` at the top level, or pass --variable-rules"

  @Test(
    "each choice gives its program's values, and no choice needs them to agree", arguments: VariableCase.all)
  func values(_ example: VariableCase) {
    let expected = example.expected
    #expect(environment(example.stackFiles, files: example.files, rules: .compose) == expected.compose)
    #expect(environment(example.stackFiles, files: example.files, rules: .swarm) == expected.swarm)
    guard expected.compose != expected.swarm else {
      #expect(environment(example.stackFiles, files: example.files) == expected.swarm)
      return
    }
    let lines = refusal(example.stackFiles, files: example.files)
    #expect(lines.first == Self.question && lines.count > 1)
    #expect(!lines.joined().contains("workstation"))
  }

  @Test("the flag overrides the key, and a later file's key an earlier file's")
  func precedence() {
    let base = file("environment: {TOKEN: ''}", rest: "x-variable-rules: swarm\n")
    #expect(environment([base]) == ["TOKEN": "workstation"])
    #expect(environment([base], rules: .compose) == ["TOKEN": ""])
    #expect(environment([base, "x-variable-rules: compose"]) == ["TOKEN": ""])
    for value in ["docker", "$SET", "[compose]"] {
      #expect(
        refusal([base, "x-variable-rules: \(value)"])
          == ["1.yml:1:19: error: x-variable-rules: the value is neither `compose` nor `swarm`"])
    }
  }

  @Test("a refusal names the variables by cause, and shows no value")
  func causes() {
    let base = file(
      """
      env_file: web.env
      environment:
        DEBUG: ${APP_DEBUG:-true}
        SAME: ${SAME:-1}
        TOKEN: ''
        MODE: hush-1
      command: ['${SET:-{"b":1}}']
      """)
    let files = [".env": "APP_DEBUG=hush-2\nSAME=1\nUNUSED=1\n", "web.env": "A='hush-3'\nB=b\nC=hush # 4\n"]
    #expect(
      refusal([base, file("environment: [MODE=]")], files: files) == [
        Self.question,
        "0.yml:4:15: error: services.web.env_file: Compose and Swarm take different values from `web.env`; "
          + "this changes `A`, `C`",
        "0.yml:6:14: error: services.web.environment.DEBUG: only Compose reads `.env`; "
          + "this changes `APP_DEBUG`, `DEBUG`",
        "0.yml:8:14: error: services.web.environment.TOKEN: only Swarm replaces an empty value with this "
          + "command's variable of the same name; this changes `TOKEN`",
        "0.yml:10:15: error: services.web.command[0]: Compose and Swarm read `$` in this value differently; "
          + "this changes `SET`",
        "1.yml:4:19: error: services.web.environment[0]: only Compose lets an empty value override an earlier "
          + "file's value; this changes `MODE`",
      ])
  }

  @Test(
    "a part of a secret is not taken for a variable's name",
    arguments: [
      ("env_file: e", "KEY=\"-----BEGIN-----\nhush1\nhush2=\n-----END-----\"\n"),
      ("env_file: e", "KEY=\"open\nhush=\n"), ("env_file: e", "KEY=a$hush\n"), ("user: a$hush-b", ""),
    ])
  func secretParts(keys: String, text: String) {
    let lines = refusal([file(keys)], files: ["e": text])
    #expect(lines.first == Self.question && !lines.joined().contains("hush"))
  }

  @Test(
    "`.env` is noticed wherever a variable counts",
    arguments: [
      ("V", [file("deploy: {replicas: '${V:-1}'}")]),
      ("V", [file("build: {context: 'https://a.test/a.git', args: [V]}")]),
      ("V", [file("secrets: [s]", rest: "secrets: {s: {environment: V}}")]),
      ("V", [file("user: a"), file("user: $V")]),
      ("COMPOSE_PROFILES", [file("user: a", rest: "  other: {image: i, profiles: [p]}")]),
    ])
  func implicitFile(name: String, texts: [String]) {
    let lines = refusal(texts, files: [".env": "V=2\nCOMPOSE_PROFILES=p\n"])
    #expect(lines.contains { $0.hasSuffix("only Compose reads `.env`; this changes `\(name)`") }, "\(lines)")
  }

  @Test("`.env` does not count beside an --env-file, or if the environment has every variable")
  func unusedImplicitFile() {
    let files = [".env": "A=implicit\nB=implicit", "named.env": "A=named"]
    for rules in [nil, VariableRules.compose, .swarm] {
      let found = environment([file("environment: {A: $A, B: '${B:-b}'}")], files: files, rules: rules)
      #expect(found == ["A": "named", "B": "b"])
    }
    #expect(environment([file("environment: {A: $SET}")], files: [".env": "source other"]) == ["A": "set"])
  }

  @Test("an --env-file has Compose's surprises only by Compose's rules")
  func namedFile() {
    let texts = [file("environment: [A]")]
    let files = ["named.env": "A=a\t# note"]
    #expect(environment(texts, files: files, rules: .compose) == ["A": "a\t# note"])
    #expect(environment(texts, files: files, rules: .swarm) == ["A": "a"])
    #expect(refusal(texts, files: files).last?.hasSuffix("this changes `A`") ?? false)
  }

  @Test(
    "a mistake under both rules is reported without the question",
    arguments: ["user: ${UNSET:?}", "usr: $SET"])
  func sharedError(keys: String) {
    let lines = refusal([file(keys)])
    #expect(lines.count == 1 && lines != [Self.question])
  }

  @Test(
    "Swarm's rules refuse what `docker stack` would silently cut",
    arguments: ["user: $(date) $SET", "user: ${UNSET:?} $SET", "env_file: e"])
  func stricterThanDocker(keys: String) {
    #expect(environment([file(keys)], files: ["e": "A=\"a\nb\"\n"], rules: .swarm) == nil)
  }

  @Test("`!reset` removes a variable, and `!override` empties it, under both rules")
  func tags() {
    let texts = [
      file("environment: {TOKEN: a, B: b}"), file("environment: {TOKEN: !reset null, B: !override ''}"),
    ]
    #expect(environment(texts) == ["B": ""])
  }

  @Test(
    "an empty value of another key overrides only by Compose's rules", arguments: ["user: ''", "command: []"])
  func emptyOverride(keys: String) throws {
    let base = file("user: a\ncommand: a")
    let plain = try read([base]).0.stack
    #expect(try read([base, file(keys)], rules: .swarm).0.stack == plain)
    #expect(try read([base, file(keys)], rules: .compose).0.stack != plain)
    #expect(refusal([base, file(keys)]).last?.contains("only Compose lets an empty value override") ?? false)
  }

  @Test("the unset variables of an `env_file` get one warning, without their names")
  func unsetVariables() throws {
    let files = ["e": "hush\nA=a\nB=a$hush$other\nOTHER\n"]
    #expect(
      try read([file("env_file: e")], files: files, rules: .compose).1.map(\.message)
        == ["`e` names variables that are not set, on line 1, 3, 4"])
  }
}
