import ArgumentParser
import Spelling

/// A command line that names a command that does not exist.
struct UnknownCommand {
  /// The words of the known commands before the unknown word, such as `db`.
  private let path: [String]
  private let parent: any ParsableCommand.Type
  private let word: String
  private let nextWord: String?

  /// Docker's groups of commands, most of which are at the top level here.
  private static let dockerGroups = ["stack", "service", "compose", "swarm", "container", "system"]

  /// Tercet's commands for those of Docker and Patroni. They are only suggested, because their arguments differ.
  static let equivalents = [
    "stack": "ls", "stacks": "ls", "stack services": "status", "stack config": "inspect",
    "service": "ps", "services": "ps", "service ls": "status", "service create": "deploy",
    "service update": "deploy", "service remove": "deploy --prune",
    "swarm join-token": "token create", "swarm leave": "machine remove", "swarm ca": "authority",
    "node ps": "ps", "node inspect": "node ls", "node update": "node drain", "node promote": "manager add",
    "node demote": "manager remove", "node add": "machine add",
    "up": "deploy", "down": "remove", "build": "deploy --build", "images": "image ls", "stats": "top",
    "events": "log", "info": "status", "version": "--version", "context": "login",
    "database": "db", "databases": "db ls", "switchover": "db promote", "failover": "db promote",
    "topology": "db status", "query": "db psql", "edit-config": "deploy", "reload": "deploy",
    "show-config": "inspect",
  ]

  /// Returns nil if the line names only commands that exist.
  ///
  /// - Parameter arguments: with their synonyms resolved.
  init?(in arguments: [String]) {
    var rest = arguments.dropFirst(arguments.first == "help" ? 1 : 0)
    var path: [String] = []
    var command: any ParsableCommand.Type = Tercet.self
    while let next = rest.first.flatMap({ command.subcommand(named: $0) }) {
      path.append(rest.removeFirst())
      command = next
    }
    guard !command.configuration.subcommands.isEmpty, let word = rest.popFirst(), !word.hasPrefix("-"),
      word != "help"
    else { return nil }
    self.path = path
    self.word = word
    parent = command
    nextWord = rest.first.flatMap { Self.dockerGroups.contains(word) && !$0.hasPrefix("-") ? $0 : nil }
  }

  var message: String {
    let typed = (["tercet"] + path + [word, nextWord].compactMap(\.self)).joined(separator: " ")
    let choices = suggestions.prefix(3).map { "`tercet \($0)`" }.joined(separator: " or ")
    let help = (["tercet"] + path + ["--help"]).joined(separator: " ")
    return "there is no command `\(typed)`; "
      + (choices.isEmpty ? "see `\(help)`" : "did you mean \(choices)?")
  }

  /// Command lines without `tercet`.
  var suggestions: [String] {
    let verb = nextWord.map { Tercet.commandSynonyms[$0]?.last ?? $0 }
    let phrase = (path + [word, verb].compactMap(\.self)).joined(separator: " ")
    if let equivalent = Self.equivalents[phrase] { return [equivalent] }
    if let verb, Tercet.subcommand(named: verb) != nil { return [verb] }
    if let equivalent = Self.equivalents[verb ?? word] ?? Self.equivalents[word] { return [equivalent] }
    let namesakes = Tercet.commandPaths.filter { $0.last == word }.map { $0.joined(separator: " ") }
    guard namesakes.isEmpty else { return namesakes }
    let siblings = parent.configuration.subcommands.map { $0._commandName }
    if let near = Suggestion.nearest(to: word, among: siblings) {
      return [(path + [near]).joined(separator: " ")]
    }
    let foreign = Suggestion.nearest(to: word, among: Self.equivalents.keys.sorted())
    return [foreign.flatMap { Self.equivalents[$0] }].compactMap(\.self)
  }
}

extension ParsableCommand {
  static func subcommand(named name: String) -> (any ParsableCommand.Type)? {
    configuration.subcommands.first { $0._commandName == name }
  }

  /// The words of every command below this one.
  fileprivate static var commandPaths: [[String]] {
    configuration.subcommands.flatMap { command in
      ([[]] + command.commandPaths).map { [command._commandName] + $0 }
    }
  }
}
