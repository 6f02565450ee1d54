import APIClient
import APIDocuments
import ClusterAuthority
import Foundation
import TestTraits
import Testing
import YAMLReader

@testable import tercet

@Suite("tercet bootstrap", .timed(.clients))
struct BootstrapTests {
  private static let managers = [
    "--manager", "a@east=10.0.0.1", "--manager", "b@west=fd00::2", "--manager", "c@watch=10.0.0.3",
  ]

  private static func mode(_ path: String) throws -> Int? {
    try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
  }

  @Test("every machine gets a directory with its certificate; keys are their owner's alone")
  func files() async throws {
    try await withDirectory { directory in
      let output = "\(directory)/shop"
      let tool = try await CommandLineTool.run(
        ["bootstrap", "--output", output, "--cluster", "shop", "--operator", "ana"] + Self.managers)
      #expect(tool.code == 0)
      #expect(tool.output.contains("10.0.0.3") && tool.output.contains("authority/ off these machines"))
      for key in ["authority/authority.key", "a/manager.key", "a/postgres.key", "operator/operator.key"] {
        #expect(try Self.mode("\(output)/\(key)") == 0o600)
      }
      let pem = try String(contentsOfFile: "\(output)/b/manager.pem", encoding: .utf8)
      guard case .manager(let cluster, 2, "b") = try PeerIdentity(certificatePEM: pem) else {
        Issue.record("the second manager's certificate names another")
        return
      }
      #expect(cluster.wholeMatch(of: #/shop-[0-9a-f]{8}/#) != nil)
      for node in ["a", "b", "c"] {
        #expect(
          try postgresIdentity(in: "\(output)/\(node)") == PostgresIdentity(cluster: cluster, node: node))
      }
      let operatorPEM = try String(contentsOfFile: "\(output)/operator/operator.pem", encoding: .utf8)
      #expect(try PeerIdentity(certificatePEM: operatorPEM) == .operator(cluster: cluster, name: "ana"))
    }
  }

  @Test(
    "another operator, or the same with a new certificate, gets a directory of its own, without the cluster")
  func anotherOperator() async throws {
    try await withDirectory { directory in
      let output = "\(directory)/shop"
      _ = try await CommandLineTool.run(
        ["bootstrap", "--output", output, "--cluster", "shop", "--operator", "ana"] + Self.managers)
      let arguments = ["operator", "add", "ben", "--home", "\(output)/operator", "--output", "\(output)/ben"]
      let lost = try await CommandLineTool.run(arguments + ["--authority", directory])
      #expect(lost.code == 1 && lost.errors.contains("\(directory)/authority.pem cannot be read"))
      let authority = ["--authority", "\(output)/authority"]
      #expect(try await CommandLineTool.run(arguments + authority).code == 0)
      let old = OperatorHome(path: "\(output)/operator")
      let new = OperatorHome(path: "\(output)/ben")
      let ana = try old.read()
      let ben = try new.read()
      #expect(ben.managers == ana.managers && ben.authorityPEM == ana.authorityPEM)
      #expect(
        try PeerIdentity(certificatePEM: ben.certificatePEM) == .operator(cluster: ana.cluster, name: "ben"))
      #expect(try Self.mode("\(output)/ben/operator.key") == 0o600)
      let again = try await CommandLineTool.run(arguments + authority)
      #expect(again.code == 1 && again.errors.contains("exists and is not overwritten"))
    }
  }

  @Test("the manager's configuration is YAML with all that the daemon has to know")
  func daemonConfiguration() throws {
    let managers = try Self.managers.filter { $0 != "--manager" }.map {
      try #require(ManagerArgument(argument: $0))
    }
    let members = zip(managers, UInt64(1)...).map { $0.member(id: $1) }
    let text = DaemonConfigurationText(
      cluster: "shop-1", node: members[1], membership: .foundingManager, managers: members,
      dataDirectory: "/srv/tercet"
    ).text
    let root = try #require(try YAML.parse(text))
    let values = ["cluster", "node", "zone", "id", "address", "dataDirectory"].compactMap { root[$0]?.text }
    #expect(values == ["shop-1", "b", "west", "2", "fd00::2", "/srv/tercet"])
    let listen = try #require(root["listen"])
    let endpoints = ["operators", "peers", "zoneEndpoint"].compactMap { listen[$0]?.text }
    #expect(
      listen.entries?.count == 3 && endpoints == ["[fd00::2]:7443", "[fd00::2]:7444", "[fd00::2]:7480"])
    let entries = try #require(root["managers"]?.items)
    #expect(entries.map { $0["id"]?.text } == ["1", "2", "3"])
    #expect(entries.map { $0["operators"]?.text } == ["7443", "7443", "7443"])
    let allowed = try #require(root["zoneEndpoint"]?["allow"]?.items).map(\.text)
    #expect(allowed == ["127.0.0.0/8", "::1/128", "10.0.0.1/32", "fd00::2/128", "10.0.0.3/32"])
  }

  @Test(
    "the examples in a manager's configuration are what its daemon takes, once the marks before them are gone",
    .needs("root, Postgres, Varnish and HAProxy"))
  func examples() async throws {
    try await withDirectory { directory in
      let output = "\(directory)/shop"
      _ = try await CommandLineTool.run(
        ["bootstrap", "--output", output, "--cluster", "shop"] + Self.managers)
      let file = "\(output)/a/tercetd.yaml"
      let text = try String(contentsOfFile: file, encoding: .utf8)
      let examples = text.replacing(#/(?m)^# (?=  |[a-z]+: [{\[]|haproxy:)/#, with: "")
      for key in ["purge", "docker", "postgres", "varnish", "caches", "haproxy", "labels", "timings"] {
        #expect(examples.contains("\n\(key):"), "\(key)")
      }
      try examples.write(toFile: file, atomically: false, encoding: .utf8)
      let daemon = try await CommandLineTool.run(["--check", "--configuration", file], program: "tercetd")
      #expect(daemon.code == 0 && daemon.errors.isEmpty, "\(daemon.errors)")
    }
  }

  @Test("the operator's directory is what the other commands read")
  func operatorDirectory() async throws {
    try await withDirectory { directory in
      let output = "\(directory)/shop"
      _ = try await CommandLineTool.run(
        ["bootstrap", "--output", output, "--cluster", "shop"] + Self.managers)
      let configuration = try OperatorHome(path: "\(output)/operator").read()
      #expect(configuration.managers.map(\.name) == ["a", "b", "c"])
      #expect(configuration.managers.map(\.address) == ["10.0.0.1", "fd00::2", "10.0.0.3"])
      #expect(configuration.managers.allSatisfy { $0.port == 7_443 })
    }
  }

  @Test("a directory that is there is left alone, and a failure leaves nothing behind")
  func refusal() async throws {
    try await withDirectory { directory in
      let again = try await CommandLineTool.run(
        ["bootstrap", "--output", directory, "--cluster", "shop"] + Self.managers)
      #expect(again.code == 1 && again.errors.contains("is not overwritten"))
      let bad = try await CommandLineTool.run(
        ["bootstrap", "--output", "\(directory)/x", "--cluster", "_shop"] + Self.managers)
      #expect(bad.code == 1 && bad.errors.contains("cannot be the name of a cluster"))
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == [])
    }
  }

  @Test(
    "an invalid manager is a usage error",
    arguments: [
      ["--manager", "a=10.0.0.1"], ["--manager", "a@z"], ["--manager", "a@z=host.example.org"],
      ["--manager", "a@z=10.0.0.256"], ["--manager", "@z=10.0.0.1"], ["--manager", "authority@z=10.0.0.1"],
      ["--manager", "a@z=10.0.0.1", "--manager", "a@y=10.0.0.2"],
      ["--manager", "a@z=10.0.0.1", "--manager", "b@y=10.0.0.1"], [],
    ])
  func usage(managers: [String]) async throws {
    let tool = try await CommandLineTool.run(
      ["bootstrap", "--output", "/nonexistent/x", "--cluster", "shop"] + managers)
    #expect(tool.code == 64, "\(tool.errors)")
  }
}
