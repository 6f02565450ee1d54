import Foundation
import TestTraits
import Testing
import YAMLReader

/// Neither program needs a daemon for `config`. They come from `deploy/install compose swarm`.
@Suite("The expected variables are those of Docker's programs", .long, .serialized, .timed(.blocking))
struct DockerProgramTests {
  @Test("docker-compose config", arguments: VariableCase.all)
  func compose(_ example: VariableCase) throws {
    let command = ["/opt/tercet-compose/bin/docker-compose", "--project-name", "shop"]
    let values = try environment(of: example) { command + $0.flatMap { ["--file", $0] } + ["config"] }
    // Compose's output is a Compose file again, so it doubles each dollar sign.
    #expect(values?.mapValues { $0.replacing("$$", with: "$") } == example.expected.compose)
  }

  @Test("docker stack config", arguments: VariableCase.all)
  func swarm(_ example: VariableCase) throws {
    let command = ["/opt/tercet-docker-29/bin/docker", "stack", "config"]
    #expect(try environment(of: example) { command + $0.flatMap { ["-c", $0] } } == example.expected.swarm)
  }

  /// Nil if the program refuses the files.
  ///
  /// - Parameter command: gets the names of the stack files.
  private func environment(of example: VariableCase, command: ([String]) -> [String]) throws -> [String:
    String]?
  {
    let directory = FileManager.default.temporaryDirectory.appending(path: "tercet-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let names = example.stackFiles.indices.map { "\($0).yml" }
    for (name, text) in Array(zip(names, example.stackFiles)) + example.files.map({ ($0.key, $0.value) }) {
      try Data(text.utf8).write(to: directory.appending(path: name))
    }
    guard let output = try run(command(names), in: directory) else { return nil }
    var node = try YAML.parse(output)
    for key in ["services", "web", "environment"] {
      node = node?.entries?.first { $0.key.text == key }?.value
    }
    var values: [String: String] = [:]
    for (key, value) in node?.entries ?? [] where !(value.isPlain && value.text == "null") {
      values[try #require(key.text)] = value.text
    }
    return values
  }

  /// The standard output; nil if the program fails.
  private func run(_ command: [String], in directory: URL) throws -> String? {
    let process = Process()
    let output = Pipe()
    process.executableURL = URL(fileURLWithPath: command[0])
    process.arguments = Array(command.dropFirst())
    process.currentDirectoryURL = directory
    process.environment = VariableCase.environment.merging(["DOCKER_CONFIG": directory.path]) { own, _ in own
    }
    process.standardOutput = output
    process.standardError = FileHandle.nullDevice
    try process.run()
    let data = try output.fileHandleForReading.readToEnd() ?? Data()
    process.waitUntilExit()
    return process.terminationStatus == 0 ? String(decoding: data, as: UTF8.self) : nil
  }
}
