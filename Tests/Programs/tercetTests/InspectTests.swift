import Cluster
import FakeManager
import Foundation
import TestTraits
import Testing

@Suite("Reading what is deployed", .timed(.clients))
struct InspectTests {
  private static let stack = """
    name: shop
    services:
      web:
        image: web:1
        ports: ["80"]
        environment: {TOKEN: hush}
        configs: [page]
        deploy: {replicas: 1}
      worker: {image: "worker:1"}
    configs: {page: {file: page}}
    x-databases: {shop: {zones: [zone-a], password: hush}}
    """

  /// Runs `body` after a deploy of `stack`, whose files are in the operator's directory.
  static func withDeployedStack(_ body: @escaping @Sendable (Operator) async throws -> Void) async throws {
    let manager = FakeManager()
    manager.registerNodes()
    try await Operator.withManager(manager) { ana async throws in
      try stack.write(toFile: "\(ana.home)/stack.yml", atomically: false, encoding: .utf8)
      try "first\nhush\n".write(toFile: "\(ana.home)/page", atomically: false, encoding: .utf8)
      let deploy = try await ana.tercet("deploy", "\(ana.home)/stack.yml", "--detach")
      try #require(deploy.code == 0, "\(deploy)")
      try await body(ana)
    }
  }

  @Test("a plan of the output finds no change once the hidden values are supplied, also after a scale")
  func roundTrip() async throws {
    try await Self.withDeployedStack { ana async throws in
      #expect(try await ana.tercet("scale", "shop/web=3", "shop/worker=0", "--detach").code == 0)
      let inspect = try await ana.tercet("inspect", "shop")
      #expect(inspect.output.contains("replicas: 3") && !inspect.output.contains("hush"), "\(inspect)")
      let file = "\(ana.home)/inspected.yml"
      try inspect.output.write(toFile: file, atomically: false, encoding: .utf8)
      let variables = ["WEB_TOKEN": "hush", "SHOP_PASSWORD": "hush", "CONFIG_PAGE_FILE": "page"]
      let plan = try await ana.run("plan \(file)", variables: variables)
      #expect(plan.code == 0, "\(plan)")
    }
  }

  @Test("`plan` and `deploy` keep a manual scale, or say that the file's number undoes it")
  func manualScale() async throws {
    try await Self.withDeployedStack { ana async throws in
      let file = "\(ana.home)/stack.yml"
      #expect(try await ana.tercet("scale", "shop/web=2", "shop/worker=3", "--detach").code == 0)
      let plan = try await ana.tercet("plan", file)
      #expect(plan.output.contains("1 to change") && plan.output.contains("manual scale to 2"), "\(plan)")
      let deploy = try await ana.tercet("deploy", file, "--detach")
      #expect(
        deploy.errors.contains("shop/web: the deploy undoes the manual scale to 2")
          && !deploy.errors.contains("scale to 3"), "\(deploy)")
      #expect(try await ana.tercet("inspect", "shop/worker").output.contains("replicas: 3"))
      #expect(try await ana.tercet("plan", file).code == 0)
    }
  }

  @Test("a viewer may list, but not inspect")
  func viewer() async throws {
    let manager = FakeManager.withDatabase()
    manager.decide(.access(.grant(operator: "ana", Grant(.viewer), key: nil)))
    try await Operator.withManager(manager) { ana async throws in
      let inspect = try await ana.tercet("inspect", "data", "--reveal")
      #expect(
        inspect.code == 1 && inspect.output.isEmpty && inspect.errors.contains("needs a deployer"),
        "\(inspect)")
      for line in ["ls --json", "db ls --json", "status data --json"] {
        let tool = try await ana.run(line)
        #expect(tool.code == 0 && tool.output.contains("plone") && !tool.output.contains("secret"), "\(tool)")
      }
    }
  }

  @Test("one service is printed with its definitions, and with its values on request")
  func service() async throws {
    try await Self.withDeployedStack { ana async throws in
      let web = try await ana.tercet("inspect", "shop_web", "--reveal").output
      #expect(
        web.contains("TOKEN: hush") && web.contains("CONFIG_PAGE_FILE") && !web.contains("worker"), "\(web)")
      let json = try await ana.tercet("inspect", "shop/web", "--json").output
      #expect(
        json.contains(#""variables":["WEB_TOKEN","CONFIG_PAGE_FILE"]"#) && !json.contains("hush"), "\(json)")
      #expect(try await ana.tercet("inspect", "shop/wbe").errors.contains("did you mean shop/web?"))
    }
  }
}
