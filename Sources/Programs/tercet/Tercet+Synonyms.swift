import ArgumentParser

// Commands declare one spelling, which help, man pages and completions show. The others are rewritten here, because
// the parser would show its own aliases.
extension Tercet {
  static let commandSynonyms = [
    "list": ["ls"], "rm": ["remove"], "promote": ["db", "promote"], "drain": ["node", "drain"],
    "activate": ["node", "activate"], "forget": ["node", "forget"],
  ]
  private static let optionSynonyms = ["--on": "--node"]
  /// Docker's flags take a value, and the parser's do not.
  private static let flagValues = [
    "--detach=true": ["--detach"], "-d=true": ["--detach"], "--detach=false": [], "-d=false": [],
  ]

  /// A command line in the spellings that the commands declare.
  static func resolvingSynonyms(in arguments: [String]) -> [String] {
    var resolved = arguments.first == "help" ? ["help"] : []
    var rest = arguments.dropFirst(resolved.count)
    var command: any ParsableCommand.Type = self
    while let word = rest.first {
      let names = command.subcommand(named: word) == nil ? commandSynonyms[word] ?? [word] : [word]
      guard let next = command.subcommand(named: names[0]) else { break }
      command = next
      rest = names.dropFirst() + rest.dropFirst()
      resolved.append(names[0])
    }
    while let word = rest.first, word != "--" {
      let replacement = flagValues[word] ?? option(for: word, of: command)
      // If the line parses as it is, the word belongs to a program that `exec` or `run` starts.
      if replacement != nil, (try? parseAsRoot(resolved + rest)) != nil { break }
      resolved += replacement ?? [word]
      rest.removeFirst()
    }
    return resolved + rest
  }

  /// The option's words, or nil if the command lacks the option, so that the error quotes what was typed.
  private static func option(for word: String, of command: any ParsableCommand.Type) -> [String]? {
    let name = word.prefix { $0 != "=" }
    guard let own = optionSynonyms[String(name)], helpMessage(for: command).contains("\(own) <") else {
      return nil
    }
    return [own + word[name.endIndex...]]
  }
}
