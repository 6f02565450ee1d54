import ArgumentParser
import Testing

@testable import tercet

@Suite("Help and option names")
struct HelpTests {
  @Test("every command is in exactly one group, and the help shows the groups")
  func groups() {
    let configuration = Tercet.configuration
    #expect(configuration.ungroupedSubcommands.isEmpty)
    let commands = configuration.groupedSubcommands.flatMap { $0.subcommands }.map { ObjectIdentifier($0) }
    #expect(commands.count >= 35 && Set(commands).count == commands.count)
    let help = Tercet.helpMessage()
    for group in configuration.groupedSubcommands {
      #expect(help.contains("\(group.name.uppercased()) SUBCOMMANDS:"))
    }
  }

  @Test("log and logs point to each other")
  func logs() {
    #expect(LogCommand.configuration.discussion.contains("`tercet logs`"))
    #expect(Logs.configuration.discussion.contains("`tercet log`"))
    for (words, other) in [
      (["log", "shop/web", "--tail", "5"], "`tercet logs`"), (["logs", "-f"], "`tercet log`"),
    ] {
      let error = #expect(throws: (any Error).self) { try Tercet.parseAsRoot(words) }
      #expect(error.map { Tercet.fullMessage(for: $0).contains(other) } == true)
      #expect(error.map { Tercet.exitCode(for: $0) } == .validationFailure)
    }
  }
}
