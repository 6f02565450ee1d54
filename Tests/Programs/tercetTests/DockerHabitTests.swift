import ArgumentParser
import Cluster
import Testing

@testable import tercet

@Suite("Docker's spellings on the command line")
struct DockerHabitTests {
  @Test("STACK_SERVICE names the one service that it can mean")
  func names() throws {
    let known = ["my_shop/web", "a_b/c", "a/b_c"]
    func name(_ text: String) throws -> String? {
      try ServiceArgument(argument: text)?.name(among: known).description
    }
    #expect(try name("my_shop_web") == "my_shop/web")
    #expect(try name("my_shop_web.2") == "my_shop/web.2")
    #expect(try name("a/b_c") == "a/b_c")
    #expect(try name("web") == nil)
    #expect(throws: CommandFailure.self) { try name("a_b_c") }
    #expect(throws: CommandFailure.self) { try name("no_such_service") }
  }

  @Test(
    "-d and --detach=true detach, and --detach=false waits",
    arguments: ["-d", "--detach=true", "--detach=false"])
  func detach(option: String) throws {
    let words = Tercet.resolvingSynonyms(in: ["deploy", option, "-c", "stack.yml", "shop"])
    let command = try #require(try Tercet.parseAsRoot(words) as? Deploy)
    #expect(command.waiting.detach == (option != "--detach=false"))
    let passed = ["exec", "shop_web", "tool", option]
    #expect(Tercet.resolvingSynonyms(in: passed) == passed)
  }
}
