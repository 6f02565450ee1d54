import Foundation
import TestTraits
import Testing

@Suite("Configuration keys with two names", .timed(.servers))
struct KeySynonymTests {
  /// The names from before 0.2.0, and the current ones.
  static let spellings = [("door", "dataFolder"), ("zoneEndpoint", "dataDirectory")]

  private static func configuration(_ endpoint: String, _ data: String) -> String {
    (ManagerDirectory.sound + "postgres: {dataFolder: servers}\n")
      .replacing("door:", with: "\(endpoint):").replacing("dataFolder:", with: "\(data):")
  }

  private static func errors(_ text: String) async throws -> String {
    try await ManagerDirectory.with(text) { directory in
      let daemon = try await directory.check()
      #expect(daemon.code == 78)
      return daemon.errors
    }
  }

  @Test(
    "either name is accepted, also beside the other name of another key", .needs("Postgres"),
    arguments: ["door", "zoneEndpoint"], ["dataFolder", "dataDirectory"])
  func accepted(_ endpoint: String, _ data: String) async throws {
    try await ManagerDirectory.with(Self.configuration(endpoint, data)) { directory in
      let daemon = try await directory.check()
      #expect(daemon.code == 0, "\(daemon.errors)")
    }
  }

  @Test("the value is read under either name, and errors use the name in the file", arguments: spellings)
  func errorsUseWrittenName(_ endpoint: String, _ data: String) async throws {
    let cases: [(valid: String, invalid: String, message: String)] = [
      ("127.0.0.1:17480", "127.0.0.1:http", "listen.\(endpoint) must be an IP address"),
      ("127.0.0.1:17480", "127.0.0.1:17443", "listen.\(endpoint) has the port 17443 of listen.operators"),
      ("127.0.0.0/8", "127.0.0.0/33", "\(endpoint).allow: "),
      (
        "{allow:", "{purge: [10.0.0.0/8], allow:",
        "\(endpoint).purge: 10.0.0.0/8 is not within \(endpoint).allow"
      ),
      (": log\n", ": /nonexistent/log\n", "\(data): the parent directory /nonexistent "),
      (": servers}", ": /nonexistent/servers}", "postgres.\(data): the parent directory /nonexistent "),
      (": servers}", ": log/servers}", "postgres.\(data) must not be inside"),
      ("\n\(data):", "\n\(data)x:", "unknown key \(data)x; did you mean \(data)?"),
    ]
    for (valid, invalid, message) in cases {
      let errors = try await Self.errors(Self.configuration(endpoint, data).replacing(valid, with: invalid))
      #expect(errors.contains("error: \(message)"), "\(errors)")
    }
  }

  @Test(
    "giving both names is an error",
    arguments: [
      ("\ntimings:", "\nzoneEndpoint: {allow: []}\ntimings:", "door and zoneEndpoint"),
      ("listen: {", "listen: {zoneEndpoint: \"127.0.0.1:17481\", ", "listen.zoneEndpoint and listen.door"),
      ("\ntimings:", "\ndataDirectory: log\ntimings:", "dataFolder and dataDirectory"),
      ("servers}", "servers, dataDirectory: servers}", "postgres.dataFolder and postgres.dataDirectory"),
    ])
  func bothNames(_ valid: String, _ invalid: String, _ names: String) async throws {
    let errors = try await Self.errors(
      Self.configuration("door", "dataFolder").replacing(valid, with: invalid))
    #expect(errors.contains("error: \(names) are two names of one key; remove one of them"), "\(errors)")
  }

  @Test("a missing key is reported under its current name")
  func missing() async throws {
    let errors = try await Self.errors(ManagerDirectory.sound.replacing("dataFolder: log\n", with: ""))
    #expect(errors.contains("the key dataDirectory is missing"), "\(errors)")
  }
}
