import Testing

@testable import Cluster

@Suite("State: assigned ports and the rest of Docker's format")
struct FullFormatTests {
  private func stack(_ name: String, _ ports: [(published: Int, target: Int)]) -> Stack {
    var template = template()
    template.ports = ports.map { Port(target: $0.target, published: $0.published) }
    return Stack(name: name, services: [Service(name: "web", template: template)])
  }

  private func published(_ name: String, _ replica: Replica) -> [Int]? {
    replica.state.services[ServiceName(stack: name, service: "web")]?.specification.template.ports.map(
      \.published)
  }

  @Test("a port gets the lowest free number and keeps it")
  func assigned() {
    var replica = Replica()
    replica.accept(.raise(.assignsPorts), .deploy(stack("other", [(30_000, 80)])))
    replica.accept(.deploy(stack("shop", [(0, 80), (30_001, 81)])))
    #expect(published("shop", replica) == [30_002, 30_001])
    replica.accept(.remove(stack: "other"))
    #expect(replica.apply(.deploy(stack("shop", [(0, 80), (30_001, 81)]))) == .unchanged)
    replica.accept(.deploy(stack("shop", [(0, 79), (0, 80)])))
    #expect(published("shop", replica) == [30_000, 30_002])
    replica.accept(.deploy(stack("shop", [(0, 80), (30_002, 82)])))
    #expect(published("shop", replica) == [30_003, 30_002])
  }

  @Test("a stack is refused when the range is used up")
  func exhausted() {
    var replica = Replica()
    let many = (1...1_000).map { (published: 0, target: $0) }
    replica.accept(.raise(.assignsPorts), .deploy(stack("a", many)), .deploy(stack("b", many)))
    #expect(
      replica.apply(.deploy(stack("c", many)))
        == .refused(reason: "too few ports from 30000 to 32767 are free; name the published ports"))
  }

  @Test("below the level, entries are applied as older programs apply them")
  func level() {
    var platform = template()
    platform.hostname = "{{.Node.Platform.OS}}"
    for stack in [shop(platform), stack("shop", [(0, 80)])] {
      var replica = Replica()
      #expect(replica.apply(.deploy(stack)) != .accepted)
      replica.accept(.raise(.fullStackFormat), .deploy(stack))
    }
  }

  @Test(
    "constraints ignore case, and node.ip takes a subnet",
    arguments: [
      (Constraint.Attribute.hostname, "A1", true), (.address, "10.0.0.1", true),
      (.address, "10.0.0.0/24", true),
      (.address, "10.0.1.0/24", false), (.label("absent"), "x", false),
    ])
  func constraints(_ attribute: Constraint.Attribute, _ value: String, _ matches: Bool) {
    let node = Node(description: described("a1"))
    for isEqual in [true, false] {
      #expect(
        node.satisfies([Constraint(attribute: attribute, isEqual: isEqual, value: value)])
          == (matches == isEqual))
    }
  }

  @Test(
    "a name sounds secret by its words",
    arguments: [
      ("KEYCLOAK_URL", false), ("traefik.http.routers.keycloak.rule", false), ("GIT_AUTHOR", false),
      ("traefik.http.routers.auth.rule", false), ("PASSENGER_ENV", false), ("KEYCLOAK_ADMIN_PASSWORD", true),
      ("apiKeyValue", true), ("SSHKEY2", true), ("DBPASS", true), ("AUTHORIZATION", true),
      ("traefik.http.middlewares.m.basicauth.users", true),
    ])
  func secrets(_ name: String, _ isSecret: Bool) {
    #expect(Setting.soundsSecret(name) == isSecret)
  }
}
