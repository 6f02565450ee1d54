import Cluster
import Testing

@Suite("Declarations of internal networks")
struct InternalNetworkTests {
  private func deploy(on network: String, isInternal: Bool) -> Intent {
    var service = Service(name: "web", template: template())
    service.template.networks = [network]
    if isInternal {
      service.endpoint = ServiceEndpoint()
      service.endpoint?.internalNetworks = [network]
    }
    return .deploy(Stack(name: "shop", services: [service]))
  }

  @Test("a plain deployer isolates its own network, and not one that it shares")
  func roles() {
    var replica = Replica(withRolesAt: .current)
    replica.accept(deploy(on: "public", isInternal: false))
    let shared = replica.apply(deploy(on: "public", isInternal: true), by: "ci")
    let own = replica.apply(deploy(on: "shop_back", isInternal: true), by: "ci")
    #expect(
      "\(shared)".contains("public, as an internal network, is not the stack") && own == .accepted)
  }
}
