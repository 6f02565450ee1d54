import TestTraits
import Testing

@Suite("The outside probe's configuration", .timed(.servers))
struct OutsideConfigurationTests {
  private func check(_ targets: String) async throws -> (code: Int, errors: String) {
    var result = (code: -1, errors: "")
    try await ManagerDirectory.with(ManagerDirectory.sound + "\noutside: {targets: [\(targets)]}\n") {
      directory in
      let daemon = try await directory.check()
      result = (Int(daemon.code), daemon.errors)
    }
    return result
  }

  @Test("addresses, names and URLs are targets")
  func valid() async throws {
    let result = try await check(#""127.0.0.1:9", "[::1]:9", "localhost:9", "https://localhost/up?token=1""#)
    #expect(result.code == 0, "\(result.errors)")
  }

  @Test(
    "anything else is refused, and not repeated",
    arguments: ["localhost", "localhost:0", "localhost:9/x", "ftp://localhost", "http://ana:pw@localhost/"])
  func invalid(target: String) async throws {
    let result = try await check("\"\(target)\"")
    #expect(result.code == 78)
    #expect(result.errors.contains("outside.targets[0] must be HOST:PORT"))
    #expect(!result.errors.contains(target))
  }

  @Test("there is no default target")
  func empty() async throws {
    #expect(try await check("").errors.contains("outside.targets needs 1 to 8 entries"))
  }
}
