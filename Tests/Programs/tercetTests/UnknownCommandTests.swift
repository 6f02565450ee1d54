import ArgumentParser
import Foundation
import TestTraits
import Testing

@testable import tercet

@Suite("Commands that do not exist", .timed(.clients))
struct UnknownCommandTests {
  private static func unknown(_ line: String) -> UnknownCommand? {
    UnknownCommand(in: Tercet.resolvingSynonyms(in: line.components(separatedBy: " ")))
  }

  @Test(
    "a mistyped, misplaced or foreign command gets a suggestion",
    arguments: [
      ("stauts", "status"), ("help deplyo", "deploy"), ("db stauts shop", "db status"), ("nodes", "node"),
      ("ingress mvoe shop", "ingress move"), ("cluster backup enabel", "cluster backup enable"),
      ("psql shop", "db psql"), ("db drain a", "node drain"), ("stack ls", "ls"), ("stack list --help", "ls"),
      ("stack deploy -c stack.yml shop", "deploy"), ("stack rm shop", "remove"), ("stack", "ls"),
      ("service logs shop_web", "logs"), ("service rm shop_web", "deploy --prune"),
      ("compose up -d", "deploy"),
      ("node update a", "node drain"), ("switchover", "db promote"), ("db failover shop", "db promote"),
      ("swichover", "db promote"), ("reinit shop b", "db reinit"),
    ])
  func suggests(line: String, command: String) { #expect(Self.unknown(line)?.suggestions == [command]) }

  @Test(
    "known commands and options are left to the parser",
    arguments: [
      "status shop", "db", "ingress --json", "help", "help db ls", "--version", "promote shop", "list",
    ])
  func known(line: String) { #expect(Self.unknown(line) == nil) }

  @Test("every equivalent is a command")
  func equivalents() {
    for line in UnknownCommand.equivalents.values { #expect(Self.unknown(line) == nil, "\(line)") }
  }

  @Test("the program exits with 64, and escapes what was typed")
  func program() async throws {
    let docker = try await CommandLineTool.run(["stack", "ls"])
    #expect(docker.code == 64)
    #expect(docker.errors == "tercet: there is no command `tercet stack ls`; did you mean `tercet ls`?\n")
    let other = try await CommandLineTool.run(["db", "\u{1b}[2Jexplode"])
    #expect(
      other.code == 64 && other.errors.hasSuffix("\\x1b[2Jexplode`; see `tercet db --help`\n"), "\(other)")
  }
}
