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
    #expect(commands.count >= 39 && Set(commands).count == commands.count)
    let help = Tercet.helpMessage()
    for group in configuration.groupedSubcommands {
      #expect(help.contains("\(group.name.uppercased()) SUBCOMMANDS:"))
    }
  }

  @Test("the data directory has a new and a released name", arguments: ["--data-directory", "--data-folder"])
  func dataDirectory(_ option: String) throws {
    let given = [option, "/srv/tercet"]
    let bootstrap = try Bootstrap.parse(
      ["--output", "out", "--cluster", "shop", "--manager", "a@a=10.0.1.10"] + given)
    let node = try NodeOptions.parse(given)
    let joining = try JoiningOptions.parse(["--authority", "authority", "--output", "out"] + given)
    #expect(bootstrap.dataDirectory == "/srv/tercet")
    #expect(node.dataDirectory == "/srv/tercet")
    #expect(joining.dataDirectory == "/srv/tercet")
  }
}
