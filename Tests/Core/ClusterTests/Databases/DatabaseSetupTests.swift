import Testing
import Timing

@testable import Cluster

@Suite("A database's extensions, roles, locale and assigned port")
struct DatabaseSetupTests {
  private var replica = Replica(withRolesAt: .current)

  private func deploy(_ change: (inout DatabaseSpecification) -> Void = { _ in }) -> Intent {
    var database = DatabaseSpecification(name: "db", zones: ["a"], port: 0, owner: "db")
    database.extensions = [DatabaseExtension(name: "postgis")]
    database.roles = [DatabaseRole(name: "reports", access: .read, password: "one")]
    change(&database)
    return .deploy(Stack(name: "shop", databases: [database]))
  }

  @Test("a plain deployer may only keep extensions and roles")
  mutating func policy() {
    #expect(replica.apply(deploy(), by: "ci").isRefused)
    #expect(replica.apply(deploy(), by: "root") == .accepted)
    #expect(replica.apply(deploy { $0.password = "new" }, by: "ci") == .accepted)
    let changes = [
      deploy { $0.extensions?.append(DatabaseExtension(name: "file_fdw")) },
      deploy { $0.extensions?[0].schema = "gis" }, deploy { $0.roles?[0].access = .write },
      deploy { $0.roles?[0].password = "two" },
      deploy {
        $0.roles = nil
        $0.extensions = nil
      },
    ]
    for change in changes {
      #expect(
        "\(replica.apply(change, by: "ci"))".contains("extensions or roles needs a privileged deployer"))
    }
  }

  @Test("a role's password follows its secret, and an earlier report does not pass for the new one")
  mutating func secret() throws {
    func create(_ text: String) -> Intent {
      let content = SecretContent(Array(text.utf8))
      return .secret(
        .create(.init(SecretID(.secret, "key"), version: text, content: content), replaces: true))
    }
    let deployment = deploy { $0.roles?[0].passwordSecret = "key" }
    replica.accept(create("first"))
    #expect(replica.apply(deployment, by: "root").isRefused)
    replica.accept(deployment)
    let first = try #require(replica.state.databases["db"]).specification
    replica.accept(create("second"))
    let second = try #require(replica.state.databases["db"]).specification
    #expect(
      [first, second, second.withoutSecretValues].map { $0.roles?[0].password } == ["first", "second", ""])
    var seen = DatabaseObservation(database: "db", data: .absent, server: .stopped, epoch: 1)
    seen.setup = SetupResult(of: first)
    #expect(seen.isSetUp(for: first) && !seen.isSetUp(for: second))
    seen.setup = SetupResult(of: first, failure: "no")
    #expect([first, second].map(seen.setupFailure) == ["no", nil])
  }

  @Test("the state refuses invalid values from any client")
  mutating func invalid() {
    let changes = [
      deploy { $0.roles?[0].name = "postgres" }, deploy { $0.roles?[0].name = "tercet_replication" },
      deploy { $0.roles?[0].name = "db" }, deploy { $0.owner = "tercet_read" }, deploy { $0.locale = "de'" },
      deploy { $0.extensions?[0].schema = "a'b" }, deploy { $0.extensions?[0].name = "../x" },
      deploy {
        $0.name = "postgres"
        $0.locale = "de"
      },
    ]
    for change in changes { #expect(replica.apply(change).isRefused) }
  }

  @Test("an assigned port avoids named and published ones, and stays")
  mutating func ports() {
    var service = Service(name: "web", template: template())
    service.template.ports = [Port(target: 80, published: 5433)]
    var stack = Stack(
      name: "shop", services: [service],
      databases: [("x", 0), ("y", 0), ("z", 5432)].map { .init(name: $0, zones: ["a"], port: $1, owner: $0) })
    replica.accept(.deploy(stack))
    stack.services = []
    stack.databases[2].port = 0
    replica.accept(.deploy(stack))
    #expect(replica.state.databases.values.map(\.specification.port) == [5434, 5435, 5432])
    var older = Replica(withRolesAt: .authorizesEntries)
    #expect(older.apply(.deploy(stack)).isRefused)
  }
}
