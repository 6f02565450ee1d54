import Cluster
import StackFile
import Testing
import Timing

@Suite("x-databases")
struct DatabaseTests {
  @Test("a database with all keys")
  func whole() throws {
    let text = """
      x-databases:
        plone-site:
          zones: [b, a]
          port: 5433
          owner: plone
          password: ${DB_PASSWORD}
          parameters: {shared_buffers: 1GB, max_connections: 200, synchronous_commit: remote_apply}
          clients: [10.1.0.0/16, fd00::/8]
          relax_after: never
      """
    let (stack, diagnostics) = try parse(text, variables: ["DB_PASSWORD": "s3cret"])
    #expect(diagnostics.isEmpty)
    var expected = DatabaseSpecification(
      name: "plone-site", zones: ["b", "a"], port: 5433, owner: "plone", password: "s3cret",
      parameters: settings([
        "max_connections": "200", "shared_buffers": "1GB", "synchronous_commit": "remote_apply",
      ]), clientNetworks: ["10.1.0.0/16", "fd00::/8"], relaxAfter: nil)
    expected.clientScope = .ownNetworks
    #expect(stack.databases == [expected])
  }

  @Test("a database with its zones alone has the defaults")
  func defaults() throws {
    let (stack, _) = try parse("x-databases: {plone-site: {zones: [a]}}")
    var expected = DatabaseSpecification(
      name: "plone-site", zones: ["a"], port: 0, owner: "plone_site",
      clientNetworks: ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"], relaxAfter: .seconds(5))
    expected.clientScope = .unstated
    #expect(stack.databases == [expected])
  }

  @Test(
    "what cannot be is told at its line",
    arguments: [
      ("port: 1", "x-databases.d: the database has no zones"),
      ("zones: []", "x-databases.d.zones: a database needs one or two zones, not 0"),
      ("zones: [a, b, c]", "x-databases.d.zones: a database needs one or two zones, not 3"),
      ("zones: [a, a]", "x-databases.d.zones: the two zones are the same"),
      ("zones: [a b]", "x-databases.d.zones: `a b` is not a valid zone name"),
      ("zones: [a]\nreplicas: 2", "x-databases.d.replicas: unknown key"),
      ("zones: [a]\nport: 70000", "x-databases.d.port: `70000` is not a whole number from 1 to 65535"),
      ("zones: [a]\nowner: postgres", "x-databases.d.owner: `postgres` cannot own a database"),
      (
        "zones: [a]\nclients: [10.0.0.0]",
        "x-databases.d.clients[0]: `10.0.0.0` is not a network in CIDR form"
      ),
      (
        "zones: [a]\nclients: [10.0.0.0/33]",
        "x-databases.d.clients[0]: `10.0.0.0/33` is not a network in CIDR form"
      ),
      ("zones: [a]\nrelax_after: 0s", "x-databases.d.relax_after: the duration must be greater than zero"),
      (
        "zones: [a]\nrelax_after: soon",
        "x-databases.d.relax_after: `soon` is not a duration such as 30s, 1m30s or 500ms"
      ),
    ])
  func mistakes(_ keys: String, _ expected: String) {
    let lines = keys.split(separator: "\n").map { "    " + $0 }.joined(separator: "\n")
    let found = diagnostics("x-databases:\n  d:\n" + lines)
    #expect(found.map { "\($0.path): \($0.message)" } == [expected])
    #expect(found.first?.line == 2 + lines.split(separator: "\n").count)
  }

  @Test(
    "parameters that replication rests on are refused",
    arguments: [
      "synchronous_standby_names: ''", "primary_conninfo: x", "listen_addresses: '*'", "port: 5",
      "hot_standby: off",
      "wal_level: minimal", "fsync: off", "full_page_writes: off", "synchronous_commit: local",
      "synchronous_commit: off", "recovery_target_time: now", "Shared_Buffers: 1GB", "a-b: c",
      // Settings that do not interfere with a promotion.
      "wal_level: logical", "fsync: on", "synchronous_commit: true", "max_wal_senders: 20", "ssl: on",
    ])
  func ownedParameters(_ parameter: String) {
    let found = diagnostics("x-databases: {d: {zones: [a], parameters: {\n  \(parameter)}}}")
    #expect(found.map(\.severity) == [.error] && found.first?.line == 2)
  }

  @Test("two databases of one file cannot have one port")
  func samePort() {
    let found = diagnostics("x-databases:\n  a: {zones: [a], port: 5432}\n  b: {zones: [b], port: 5432}")
    #expect(found.map { "\($0.line) \($0.message)" } == ["3 port 5432 belongs to the database `a` already"])
  }
}
