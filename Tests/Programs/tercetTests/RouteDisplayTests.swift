import APIDocuments
import Cluster
import Foundation
import Manager
import ServerSupport
import Testing

@testable import tercet

@Suite("Routes in status, plan and deploy")
struct RouteDisplayTests {
  private static let day: Int64 = 86_400_000
  /// From `openssl req`, for 192.0.2.1 and *.A.test.
  private static let certificate = """
    MIIBjjCCATWgAwIBAgIUNIu0H1PhXBnQ3ET5W9uw/CsGsOcwCgYIKoZIzj0EAwIw
    DjEMMAoGA1UEAwwDb3duMB4XDTI2MTIzMTE0Mzg0NVoXDTI3MDEzMDE0Mzg0NVow
    DjEMMAoGA1UEAwwDb3duMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAELy3cZvz0
    4cUZAXKEvloyOHJDOAGSWwbl+Ouk71OckhhP6iRFzqWADhroR609JbobnhrrhOas
    eaeXmRfT/NEtOaNxMG8wHQYDVR0OBBYEFJeGYr04AOW4u6EwCSsnsfebjXonMB8G
    A1UdIwQYMBaAFJeGYr04AOW4u6EwCSsnsfebjXonMA8GA1UdEwEB/wQFMAMBAf8w
    HAYDVR0RAQH/BBIwEIcEwAACAYIIKi5BLnRlc3QwCgYIKoZIzj0EAwIDRwAwRAIg
    BXs0IYQKMUMgg6l6tLQj6s4lAUnOXl0mPohtdsXyTE4CIAiE6LT9vruR1aVMHvDz
    YY4xOiXj5yquTDRoi6ZhlWOj
    """
  private static let end: Int64 = 1_801_319_925_000

  private func stack(_ routes: HostRoute...) -> Stack {
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"))
    service.setRoutes(routes)
    return Stack(name: "shop", services: [service])
  }

  private func status(of host: String, at time: Int64, certificate: String = Self.certificate)
    -> ClusterStatus
  {
    var stack = stack(HostRoute(host: host, port: 80))
    var settings = RouteTLS()
    settings.pair = ["shop_chain", "shop_key"]
    stack.services[0].endpoint?.routeTLS = settings
    let pem = "a comment\r\n-----BEGIN CERTIFICATE-----\r\n\(certificate)\r\n-----END CERTIFICATE-----\r\n"
    stack.secrets = settings.pairSecrets.map {
      SecretDefinition($0, version: "1", content: SecretContent(Array(pem.utf8)))
    }
    var view = ClusterView.stopped(node: "a")
    view.wallClockMilliseconds = time
    let network: [Intent] = [.network(.enable(NetworkSettings())), .network(.activate(NetworkSettings()))]
    for intent in [Intent.raise(.current)] + network + [.deploy(stack)] {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      let outcome = view.state.apply(proposal, at: view.state.appliedIndex + 1).outcome
      #expect(outcome == .accepted)
    }
    return ViewReader(view).status
  }

  @Test(
    "an own certificate is a problem if it ends soon or lacks the host",
    arguments: [
      ("www.a.test", 15, nil), ("www.a.test", 13, "expires in 13 days"), ("www.a.test", 0, "has expired"),
      ("a.test", 15, "is for other names"),
    ] as [(String, Int64, String?)])
  func ownCertificate(host: String, daysLeft: Int64, fault: String?) {
    let status = status(of: host, at: Self.end - daysLeft * Self.day)
    let problem = status.problemDetails?.first { $0.code == .certificateUnfit }
    #expect(problem?.message == fault.map { "the certificate of \(host) \($0)" })
    #expect(status.routes?.map(\.notAfterMilliseconds) == [Self.end])
  }

  @Test("a damaged certificate leaves the status readable")
  func damaged() throws {
    let bytes = try #require(Data(base64Encoded: Self.certificate, options: .ignoreUnknownCharacters))
    for place in bytes.indices {
      var changed = bytes
      changed[place] = [0x83, 0xff, 0][place % 3]
      #expect(status(of: "www.a.test", at: 0, certificate: changed.base64EncodedString()).routes?.count == 1)
    }
  }

  @Test("a deploy needs the nodes to have a route, and only warns of a missing certificate")
  func deploy() {
    var report = ViewReader(.stopped(node: "a")).progress(ofStack: "shop")
    var route = RouteStatus(HostRoute(host: "a.test", path: "/x", port: 80), service: "shop/web")
    let goal = DeployGoal(services: ServicesGoal(index: 0, names: []), databases: [])
    route.certificateState = .selfSigned
    route.awaitsOrder = true
    report.routes = [route]
    #expect(goal.progress(in: report) == .done && goal.sequel?.progress(in: report) == .moving)
    #expect(goal.sequel?.warnings(in: report).first?.contains("its order has not ended") == true)

    route.certificateState = .issued
    route.awaitsOrder = false
    route.pendingNodes = ["b"]
    report.routes = [route]
    #expect(goal.progress(in: report) == .moving)
    #expect(goal.items(in: report) == [.init(name: "routes", text: "loading on b")])

    report.routes?[0].obstacle = "node b: no answer"
    let reason =
      "HAProxy on b has not loaded the routes or the certificate of a.test: node b: no answer; see `tercet status`"
    #expect(goal.progress(in: report) == .halted(reason))
    #expect(goal.sequel?.warnings(in: report) == [reason])

    report.routes?[0].obstacle = nil
    report.routes?[0].pendingNodes = []
    #expect(goal.progress(in: report) == .done && goal.sequel?.warnings(in: report) == [])
    #expect(goal.urls(in: report) == ["https://a.test/x"])
  }

  @Test("plan shows each changed host, and no rollout")
  func plan() {
    let kept = HostRoute(host: "a.test", port: 80)
    let old = stack(kept, HostRoute(host: "b.test", port: 80))
    let changes = Plan(from: old, to: stack(kept, HostRoute(host: "c.test", path: "/x", port: 81))).changes
    #expect(changes.map { "\($0.action) \($0.name)" } == ["change web", "remove b.test", "add c.test"])
    #expect(changes.first?.effect == nil && changes.last?.keys.map(\.new) == ["web, port 81", "self-signed"])
  }
}
