import Cluster
import FakeManager
import Foundation
import TestTraits
import Testing

@Suite("stack files on the command line", .timed(.clients))
struct StackArgumentTests {
  private static let files = [
    "base.yml":
      "services: {web: {image: '$WHO/web:${TAG}', command: 'run $DB_PASSWORD', ports: [80]}}",
    "prod/prod.yml": "services: {web: {env_file: [first.env, own.env], deploy: {replicas: 0}}}",
    "first.env": "FIRST=1", "prod/first.env": "SECOND=2", "prod/own.env": "OWN=3",
    "vars.env": "TAG='2'\nWHO=file\nDB_PASSWORD=hunter2",
    "prod/.env": "TAG=2\nSAME=1\nCOMPOSE_PROFILES=extra\n",
    "prod/default.yml": "services: {web: {image: 'web:${TAG:-1}'}}",
    "prod/required.yml": "services: {web: {image: 'web:${TAG:?}'}}",
    "prod/same.yml": "services: {web: {image: 'web:${SAME:-1}'}}",
    "prod/compose.yml": "x-variable-rules: compose",
    "prod/profiles.yml": "services: {web: {image: web}, extra: {image: extra, profiles: [extra]}}",
  ]

  /// Runs a shell line in a directory with the files above.
  private func withShell(
    _ body: @escaping @Sendable (@Sendable (String) async throws -> CommandLineTool) async throws -> Void
  ) async throws {
    let manager = FakeManager()
    manager.registerNodes()
    try await Operator.withManager(manager) { ana async throws in
      try FileManager.default.createDirectory(atPath: "\(ana.home)/prod", withIntermediateDirectories: true)
      for (name, text) in Self.files {
        try text.write(toFile: "\(ana.home)/\(name)", atomically: false, encoding: .utf8)
      }
      let environment = ["TERCET_HOME": ana.home, "TERCET": try CommandLineTool.path(), "WHO": "shell"]
      try await body { line in
        try await CommandLineTool.run(
          ["-c", "cd $TERCET_HOME; \(line)"], environment: environment, executable: "/bin/sh")
      }
    }
  }

  @Test("files are merged, variables come from a file, and its secrets are hidden")
  func merged() async throws {
    try await withShell { shell in
      for files in [
        "-c base.yml -c prod/prod.yml", "-c - --compose-file prod/prod.yml", "-c base.yml,prod/prod.yml",
      ] {
        let tool = try await shell("$TERCET plan \(files) --env-file vars.env shop < base.yml")
        let lines = tool.output.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
        #expect(tool.errors.ranges(of: "`first.env` is read from").count == 1)
        #expect(tool.code == 2, "\(tool.errors)")
        for line in [
          "Stack shop: 1 to add, 0 to change, 0 to remove", "image: shell/web:2", "replicas: 0",
          "command: (hidden)", "environment.FIRST: (hidden)", "environment.OWN: (hidden)",
        ] { #expect(lines.contains(line), "\(line)") }
      }
    }
  }

  @Test("a `.env` beside the file that would change the stack needs a choice of rules")
  func implicitFile() async throws {
    try await withShell { shell in
      for (line, name) in [
        ("$TERCET plan prod/default.yml", "TAG"), ("$TERCET deploy prod/required.yml", "TAG"),
        ("$TERCET plan prod/profiles.yml", "COMPOSE_PROFILES"),
      ] {
        let tool = try await shell(line)
        #expect(tool.code == 1 && tool.errors.contains("add `x-variable-rules: compose`"), "\(line)")
        #expect(
          tool.errors.contains("only Compose reads `prod/.env`; this changes `\(name)`"), "\(tool.errors)")
      }
      for (line, image) in [
        ("$TERCET plan prod/same.yml", "web:1"), ("TAG=3 $TERCET plan prod/default.yml", "web:3"),
        ("$TERCET plan prod/default.yml --env-file first.env", "web:1"),
        ("$TERCET plan prod/default.yml --variable-rules swarm", "web:1"),
        ("$TERCET plan prod/default.yml --variable-rules compose", "web:2"),
        ("$TERCET plan -c prod/default.yml -c prod/compose.yml shop", "web:2"),
        ("cd prod; $TERCET plan -c - --variable-rules compose shop < default.yml", "web:2"),
      ] {
        let tool = try await shell(line)
        #expect(tool.code == 2 && tool.output.contains(image), "\(line): \(tool.errors)")
        #expect(!tool.errors.contains(".env"))
      }
    }
  }

  @Test("a profile comes from the flag or from the variable")
  func profiles() async throws {
    try await withShell { shell in
      for (line, count) in [
        ("$TERCET plan", 1), ("$TERCET plan --profile extra", 2), ("COMPOSE_PROFILES=extra $TERCET plan", 2),
      ] {
        let tool = try await shell(line + " prod/profiles.yml --variable-rules swarm")
        #expect(tool.output.contains("\(count) to add"), "\(line): \(tool.errors)")
      }
    }
  }

  @Test("a command line that cannot be meant is refused")
  func mistakes() async throws {
    try await withShell { shell in
      for (arguments, message) in [
        ("", "Name a stack file"), ("-c - -c - shop", "only once"),
        ("-c base.yml prod.yml", "Write -c before"),
        ("-c base.yml a --stack b", "two names"), ("- --env-file vars.env", "the stack has no name"),
        ("base.yml --variable-rules docker", "compose"),
        ("base.yml --env-file gone.env", "gone.env does not exist"), ("-c - shop", "<stdin>:1:25: error"),
      ] {
        let tool = try await shell("$TERCET deploy \(arguments) < base.yml")
        #expect([1, 64].contains(tool.code) && tool.errors.contains(message), "\(tool.errors)")
      }
    }
  }
}
