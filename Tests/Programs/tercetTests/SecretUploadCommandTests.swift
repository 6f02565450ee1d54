import Cluster
import FakeManager
import Foundation
import Manager
import StackFile
import TestTraits
import Testing

@Suite("A deploy that fails after its uploads", .timed(.clients))
struct SecretUploadCommandTests {
  @Test("it leaves no upload behind, except one that another command relies on")
  func refused() async throws {
    let manager = FakeManager()
    manager.registerNodes()
    var template = TaskTemplate(image: "web:1")
    template.ports = [Cluster.Port(target: 80, published: 8080)]
    manager.decide(.deploy(Stack(name: "rival", services: [Service(name: "web", template: template)])))
    let text = String(repeating: "x", count: 600 << 10)
    let shared = SecretDefinition(
      SecretID(.config, "shop_page"), content: SecretContent(Array(text.utf8)), isTemplate: false)
    manager.decide(.secret(.stage(shared)))
    try await Operator.withManager(manager) { ana async throws in
      let stack = """
        name: shop
        services: {web: {image: "web:1", ports: ["8080:80"], configs: [page], secrets: [key]}}
        configs: {page: {file: large}}
        secrets: {key: {file: large}}
        """
      try stack.write(toFile: "\(ana.home)/stack.yml", atomically: false, encoding: .utf8)
      try text.write(toFile: "\(ana.home)/large", atomically: false, encoding: .utf8)
      let deploy = try await ana.tercet("deploy", "\(ana.home)/stack.yml", "--detach")
      #expect(deploy.code == 1 && deploy.errors.contains("8080"), "\(deploy)")
      #expect(await manager.view().state.secrets.keys == [shared.id])
    }
  }
}
