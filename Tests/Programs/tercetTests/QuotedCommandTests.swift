import ArgumentParser
import Foundation
import Repository
import TestTraits
import Testing

@testable import tercet

/// Checks the command lines in documents and help texts.
@Suite("Commands that are quoted", .serialized, .timed(.clients))
struct QuotedCommandTests {
  private static let repository = Repository.root

  /// Files that must quote at least one command.
  private static let filesWithCommands = [
    "README.md", "deploy/docs/guide/maintenance.md", "deploy/examples/shop/README.md",
    "deploy/examples/shop/stack.yml",
  ]

  /// The README, the manual, and the pages of the examples.
  private static let files: [String] = {
    let paths = (try? FileManager.default.subpathsOfDirectory(atPath: Repository.url("deploy").path)) ?? []
    return Set(filesWithCommands + paths.filter { $0.hasSuffix(".md") }.map { "deploy/\($0)" }).sorted()
  }()

  private static func descendants(of command: any ParsableCommand.Type) -> [any ParsableCommand.Type] {
    command.configuration.subcommands.flatMap { [$0] + descendants(of: $0) }
  }

  @Test("every command line in a document parses", arguments: files)
  func documents(_ document: String) async throws {
    let text = try String(contentsOf: Self.repository.appending(path: document), encoding: .utf8)
    if Self.filesWithCommands.contains(document) {
      #expect(!Quoted.commands(in: text).isEmpty, "no command was found")
    }
    #expect(await Self.errors(in: text) == [])
  }

  @Test("every command line in the help texts parses")
  func helpTexts() async {
    let texts = Self.descendants(of: Tercet.self).map { $0.configuration.discussion }
    #expect(texts.flatMap(Quoted.commands).count > 20)
    for text in texts { #expect(await Self.errors(in: text) == []) }
  }

  @Test("every command in a problem's next step parses")
  func nextSteps() async throws {
    let file = Repository.url("Sources/Interfaces/ServerSupport/View/ProblemCode+Advice.swift")
    let text = try String(contentsOf: file, encoding: .utf8).replacing(#/\\\(\w+\)/#, with: "shop/web")
    #expect(Quoted.inlineCommands(in: text).count > 20)
    #expect(await Self.errors(in: text) == [])
  }

  @Test(
    "a wrong command is noticed",
    arguments: [
      "Run `tercet explode`.", "Run `tercet network status`.", "Run `tercet db promote --explode`.",
      "Run `tercet db restart NAME [--explode]`.", "Run `tercet\ndoctor now`.",
      "Run `tercet scale shop/web`.",
      "Run `tercet db reinit NAME`.", "    tercet db promote", "```sh\ntercet status --explode\n```",
      "    sudo tercet explode",
    ])
  func wrong(_ text: String) async { #expect(await Self.errors(in: text).count == 1) }

  /// A command in a code block must be complete. So must one in a sentence, unless it only names a command or options.
  private static func errors(in text: String) async -> [String] {
    let inline = Set(Quoted.inlineCommands(in: text)).filter { !isReference($0) }
    var found: [String] = []
    for words in inline.union(Quoted.commands(in: text)) {
      if let message = error(words) { found.append(message) }
      // Parsing is slow in a debug build, and other tests' servers need the threads.
      await Task.yield()
    }
    return found.sorted()
  }

  private static func error(_ words: [String]) -> String? {
    // A debug build validates all commands below the one that parses, which is slow for `Tercet` itself.
    let (command, rest) = subcommand(of: words)
    do {
      _ = try command.parseAsRoot(
        rest.map { word in samples.reduce(word) { $0.replacing($1.key, with: $1.value) } })
      return nil
    } catch {
      // A request for help is thrown too.
      if command.exitCode(for: error).isSuccess { return nil }
      return "tercet \(words.joined(separator: " ")): \(command.message(for: error))"
    }
  }

  /// The command that the first words name, and the words after them.
  private static func subcommand(of words: [String]) -> (any ParsableCommand.Type, ArraySlice<String>) {
    var command: any ParsableCommand.Type = Tercet.self
    var rest = words[...]
    while let next = command.configuration.subcommands.first(where: { $0._commandName == rest.first }) {
      command = next
      rest = rest.dropFirst()
    }
    return (command, rest)
  }

  /// Values for the placeholders that are not valid as they stand.
  private static let samples: KeyValuePairs = [
    "STACK": "shop", "SERVICE": "web", "=N": "=2", "NAME": "shop", "NEW_ADDRESS": "10.0.1.21",
  ]

  /// Whether the words are a command's name followed only by options that it has, such as `db promote --node`.
  private static func isReference(_ words: [String]) -> Bool {
    let (command, rest) = subcommand(of: words)
    if rest.isEmpty { return true }
    let options = command.helpMessage(columns: 1_000).split(separator: "\n")
      .filter { $0.hasPrefix("  -") }.flatMap { $0.dropFirst(2).split(separator: "  ").prefix(1) }
      .flatMap { $0.matches(of: #/--?[\w-]+/#).map { String($0.output) } }
    return rest.allSatisfy(options.contains)
  }

  @Test("commands are found as people write them")
  func finding() {
    let text = """
      Say `tercet explode` to nobody.

          $ SHOP_VERSION=2 tercet plan --stack example stack.yml   # a remark
          for zone in a b; do deploy/lab exec $zone tercet status; done
          tercet drain a && ssh a reboot; tercet activate a
          tercet maintain --run 'a && b' && tercet join - < token
          #   tercet purge 'a b' \\
                /c
      """
    #expect(
      Quoted.commands(in: text) == [
        ["plan", "--stack", "example", "stack.yml"], ["status"], ["drain", "a"], ["activate", "a"],
        ["maintain", "--run", "a && b"], ["join", "-"], ["purge", "a b", "/c"],
      ])
    #expect(
      Quoted.inlineCommands(
        in: "Run `tercet db psql NAME [--replica]` or `tercet log \\| head`, not `tercetd`.") == [
          ["db", "psql", "NAME"], ["db", "psql", "NAME", "--replica"], ["log"],
        ])
  }
}

/// Finds the command lines of tercet in a text.
private enum Quoted {
  /// Those in indented or fenced code blocks.
  static func commands(in text: String) -> [[String]] {
    var isFenced = false
    return text.replacingOccurrences(of: "\\\n", with: " ").split(separator: "\n").flatMap {
      line -> [[String]] in
      if line.drop(while: \.isWhitespace).hasPrefix("```") { isFenced.toggle() }
      let isCode = isFenced || line.hasPrefix("  ") || line.hasPrefix("#  ") || line.hasPrefix("$ ")
      return isCode ? commands(inLine: String(line)) : []
    }
  }

  /// Those between backticks, also across a line break.
  static func inlineCommands(in text: String) -> [[String]] {
    func pieces(of text: String, between mark: String, inside: Bool) -> [String] {
      text.components(separatedBy: mark).enumerated().filter { $0.offset.isMultiple(of: 2) != inside }
        .map(\.element)
    }
    let prose = pieces(of: text, between: "```", inside: false).joined()
    return pieces(of: prose, between: "`", inside: true).filter { $0.contains("tercet") }.flatMap {
      commands(inLine: $0.replacing("\n", with: " ").replacing("\\|", with: "|"))
    }
  }

  /// A line may have several commands. One with `[optional parts]` counts without them, and with each.
  private static func commands(inLine line: String) -> [[String]] {
    guard line.contains("tercet ") else { return [] }
    return line.matches(of: #/(?:'[^']*'|"[^"]*"|(?!&&|\s[<>]\s)[^;|])+/#).flatMap { match -> [[String]] in
      let text = String(match.0.trimmingPrefix("&"))
      let optional = #/\s\[([^\]]*)\]/#
      let required = text.replacing(optional, with: "")
      return ([required] + text.matches(of: optional).map { "\(required) \($0.1)" }).compactMap(command)
    }
  }

  /// The words after `tercet`, if that is what the command runs: only a prompt, settings, or `deploy/lab exec`,
  /// `sudo` and `do` may stand before it.
  private static func command(in text: String) -> [String]? {
    guard
      let match = text.firstMatch(
        of: #/^[#\s$]*((do|sudo|\w+=\S+|deploy/lab\s+exec\s+\S+)\s+)*tercet\s+(.*)$/#)
    else {
      return nil
    }
    return words(String(match.3))
  }

  private static func words(_ text: String) -> [String] {
    text.matches(of: #/\s(#.*)$|'([^']*)'|"([^"]*)"|[^\s'"]+/#).compactMap { match in
      match.1 != nil ? nil : String(match.2 ?? match.3 ?? match.0)
    }
  }
}
