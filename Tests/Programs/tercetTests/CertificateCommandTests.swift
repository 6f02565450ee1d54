import ClusterAuthority
import Eventually
import Foundation
import TestTraits
import Testing

/// The identity in a directory's `postgres.pem`.
func postgresIdentity(in directory: String) throws -> PostgresIdentity? {
  PostgresIdentity(certificatePEM: try String(contentsOfFile: "\(directory)/postgres.pem", encoding: .utf8))
}

@Suite("tercet db certificate", .timed(.clients))
struct CertificateCommandTests {
  /// Runs `body` with the directory of a cluster that is bootstrapped and not started.
  private static func withCluster(_ body: (String) async throws -> Void) async throws {
    try await withDirectory { directory in
      let made = try await CommandLineTool.run(
        ["bootstrap", "--output", "\(directory)/shop", "--cluster", "shop", "--manager", "a@a=127.0.0.9"])
      try #require(made.code == 0, "\(made.errors)")
      try await body("\(directory)/shop")
    }
  }

  private static func certificate(_ cluster: String, _ arguments: String...) async throws -> CommandLineTool {
    try await CommandLineTool.run(["db", "certificate", "--authority", "\(cluster)/authority"] + arguments)
  }

  @Test(
    "it completes an older manager's directory with the address from operator.yaml, and overwrites nothing")
  func upgrade() async throws {
    try await Self.withCluster { cluster in
      func run() async throws -> CommandLineTool {
        try await Self.certificate(cluster, "a", "--output", "\(cluster)/a", "--home", "\(cluster)/operator")
      }
      for file in ["postgres.key", "postgres.pem"] {
        let refused = try await run()
        #expect(refused.code == 1 && refused.errors.contains("\(file) is there already"), "\(refused.errors)")
        try FileManager.default.removeItem(atPath: "\(cluster)/a/\(file)")
      }
      let tool = try await run()
      #expect(tool.code == 0, "\(tool.errors)")
      for words in [
        "(127.0.0.9)", "restart tercetd", "readable by the user postgres",
        "`tercet manager replace a`",
      ] {
        #expect(tool.output.contains(words), "\(tool.output)")
      }
      #expect(try postgresIdentity(in: "\(cluster)/a")?.node == "a")
      let key = try FileManager.default.attributesOfItem(atPath: "\(cluster)/a/postgres.key")
      #expect(key[.posixPermissions] as? Int == 0o600)
    }
  }

  @Test("with --address it needs only the authority, and a bad address leaves nothing behind")
  func addresses() async throws {
    try await Self.withCluster { cluster in
      let output = "\(cluster)/d"
      let bad = try await Self.certificate(cluster, "d", "--output", output, "--address", "10.0.0.256")
      #expect(bad.code == 1 && bad.errors.contains("neither an IP address nor a DNS name"), "\(bad.errors)")
      #expect(!FileManager.default.fileExists(atPath: output))
      let tool = try await Self.certificate(
        cluster, "d", "--output", output, "--address", "10.0.0.4", "--address", "db.example.org", "--json")
      let report = try JSONSerialization.jsonObject(with: Data(tool.output.utf8)) as? [String: Any]
      #expect(report?["addresses"] as? [String] == ["10.0.0.4", "db.example.org"])
      #expect(try postgresIdentity(in: output)?.node == "d")
    }
  }

  @Test("the cluster is asked for a node that operator.yaml lacks", .slow)
  func fromCluster() async throws {
    try await DaemonCluster.run { cluster in
      let file = "\(cluster.home("operator"))/operator.yaml"
      try String(contentsOfFile: file, encoding: .utf8).replacing(#/(?m)^  - \{name: c,.*\n/#, with: "")
        .write(toFile: file, atomically: false, encoding: .utf8)
      let options = ["--authority", cluster.home("authority"), "--output", cluster.home("new")]
      let unknown = try await cluster.tercet(["db", "certificate", "x"] + options)
      #expect(unknown.code == 1 && unknown.errors.contains("there is no node x"), "\(unknown.errors)")
      // A node registers a moment after its manager votes.
      try await eventually {
        try await cluster.tercet(["db", "certificate", "c"] + options).output.contains(
          "(\(cluster.address(3)))")
      }
    }
  }
}
