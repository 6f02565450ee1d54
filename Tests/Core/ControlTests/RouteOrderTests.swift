import Cluster
import Testing
import Timing

@Suite("Orders for routes")
struct RouteOrderTests {
  @Test("many hosts are ordered a few at a time, and orders that hang make room")
  func pacing() {
    var scene = Scene(nodes: ["a1"]) { $0.isManager = true }
    scene.stampsProposals = true
    var service = Service(name: "web", template: TaskTemplate(image: "web"), mode: .replicated(0))
    service.setRoutes((1...10).map { HostRoute(host: "h\($0).org", port: 80) })
    scene.accept(
      .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())),
      .deploy(Stack(name: "shop", services: [service])))
    let content = SecretContent([1])
    for (name, certificate) in scene.state.certificates {
      let leaf = LeafCertificate(
        domains: certificate.specification.domains, directory: nil, serial: "0", issuedMilliseconds: 0,
        notAfterMilliseconds: 1)
      let bundle = CertificateBundle(chain: content, key: content, leaf: leaf)
      scene.accept(.certificate(name, .prepare(.init(accountKey: content, thumbprint: "t", bundle: bundle))))
    }
    for (seconds, running) in [(0, 4), (1, 4), (30, 8)] {
      scene.act(after: .seconds(seconds))
      #expect(scene.state.certificates.values.count { $0.order != nil } == running)
    }
  }
}
