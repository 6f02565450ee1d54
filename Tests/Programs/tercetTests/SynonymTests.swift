import ArgumentParser
import Foundation
import TestTraits
import Testing

@testable import tercet

@Suite("Second spellings of commands and options", .serialized, .timed(.clients))
struct SynonymTests {
  /// The description from which man pages and completions are made.
  private struct Command: Decodable {
    struct Dump: Decodable { let command: Command }
    struct Name: Decodable { let kind, name: String }
    struct Argument: Decodable {
      let names: [Name]?
      let shouldDisplay: Bool
    }

    let commandName: String
    let superCommands, aliases: [String]?
    let arguments: [Argument]?
    let subcommands: [Command]?

    var path: [String] { Array(((superCommands ?? []) + [commandName]).dropFirst()) }
    var tree: [Command] { [self] + (subcommands ?? []).flatMap(\.tree) }
    var shownOptions: [[String]] {
      (arguments ?? []).filter(\.shouldDisplay).map {
        ($0.names ?? []).filter { $0.kind == "long" }.map(\.name)
      }
    }
  }

  /// By the spelling that help shows.
  private static let commands = ["ls": "list", "remove": "rm"]
  private static let options = ["node": "on"]

  @Test("help shows one spelling, and the other works too", arguments: ["tercet", "tercetd", "tercet-sim"])
  func everywhere(program: String) async throws {
    func answer(_ words: [String]) async throws -> String {
      let run = try await CommandLineTool.run(words, program: program)
      return run.output + run.errors
    }
    let dump = Data(try await answer(["--experimental-dump-help"]).utf8)
    let tree = try JSONDecoder().decode(Command.Dump.self, from: dump).command.tree
    #expect(tree.count > 3)
    for command in tree {
      let path = command.path
      #expect(command.aliases ?? [] == [] && !Self.commands.values.contains(command.commandName), "\(path)")
      if let other = Self.commands[command.commandName] {
        let help = try await answer(path.dropLast() + [other, "--help"])
        #expect(help.contains("USAGE: \(program) \(path.joined(separator: " ")) "), "\(path)")
      }
      for names in command.shownOptions where !names.isEmpty {
        #expect(names.count == 1 && !Self.options.values.contains(names[0]), "\(path) \(names)")
        guard let other = Self.options[names[0]] else { continue }
        // Only a flag or an option that the parser knows gets one of these errors, and nothing runs.
        let error = try await answer(path + ["--\(other)=x", "--\(other)"])
        #expect(
          error.contains("Missing value for '--\(names[0]) ") || error.contains("does not take any value"),
          "\(path)")
      }
    }
  }

  @Test(
    "both spellings make the same command",
    arguments: [
      ("promote shop --on b --accept-lost-commits", "db promote shop --node b --accept-lost-commits"),
      ("drain a --detach=true", "node drain a --detach"), ("activate drain", "node activate drain"),
      ("forget a", "node forget a"), ("help drain", "help node drain"), ("rm rm", "remove rm"),
      ("secret rm list -- --on", "secret remove list -- --on"),
      ("image list --on a --node b --on=c", "image ls --node a --node b --node=c"),
      ("exec -iu root --on a shop/web rm --on b", "exec -iu root --node a shop/web rm --on b"),
      ("run --on=a shop/web tool --on=b -d=true", "run --node=a shop/web tool --on=b -d=true"),
    ])
  func resolves(given: String, declared: String) throws {
    let words = Tercet.resolvingSynonyms(in: given.components(separatedBy: " "))
    #expect(words.joined(separator: " ") == declared)
    _ = try Tercet.parseAsRoot(words)
  }

  @Test(
    "an error quotes what was typed",
    arguments: ["status --on a", "run --rm shop/web", "db list-all", "db drain a"])
  func unknown(line: String) {
    let words = line.components(separatedBy: " ")
    #expect(Tercet.resolvingSynonyms(in: words) == words)
  }
}
