import APIDocuments
import Cluster
import Manager
import OperatorServer
import ServerSupport
import Testing

@Suite("A change that ends a route's protection")
struct RouteProtectionTests {
  private static let name = ServiceName(stack: "shop", service: "web")
  private var view = ClusterView.stopped(node: "a")

  init() {
    commit(.raise(.current), .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
  }

  private mutating func commit(_ intents: Intent...) {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      #expect(view.state.apply(proposal, at: view.state.appliedIndex + 1).outcome == .accepted)
    }
  }

  private func web(host: String? = "a.test", isProtected: Bool = false, port: Int? = nil) -> Service {
    var service = Service(name: "web", template: TaskTemplate(image: "web"))
    service.template.ports = port.map { [Port(target: 80, published: $0)] } ?? []
    guard let host else { return service }
    service.setRoutes([HostRoute(host: host, port: 80)])
    guard isProtected else { return service }
    var options = RouteOptions()
    options.allowedNetworks = ["10.0.0.0/8"]
    service.endpoint?.routeOptions = options
    service.labels = (service.labels + [Setting("tercet.route.allow", "10.0.0.0/8")]).sorted {
      $0.name < $1.name
    }
    return service
  }

  private func deploy(_ service: Service) -> Intent { .deploy(Stack(name: "shop", services: [service])) }

  private func review(_ intent: Intent) -> RouteReview { RouteReview(of: intent, origin: "test", in: view) }

  @Test("a deploy needs --prune to open the pages, at their host, at another host or at a port")
  mutating func deploys() {
    commit(deploy(web(isProtected: true)))
    let opening = [
      ("https://a.test loses", web()), ("https://b.test loses", web(host: "b.test")),
      ("port 80 is published", web(host: nil, port: 81)),
      ("port 80 is published", web(isProtected: true, port: 81)),
    ]
    for (text, service) in opening {
      let found = review(deploy(service)).unrequestedOpening ?? ""
      #expect(found.contains(text), "\(text)")
    }
    for service in [web(host: "b.test", isProtected: true), web(host: nil)] {
      #expect(review(deploy(service)).unrequestedOpening == nil)
    }
    #expect(review(.remove(stack: "shop")).unrequestedOpening == nil)
  }

  @Test("of Docker's clients, only an update of the one service may remove the label")
  mutating func edits() {
    commit(deploy(web(isProtected: true)))
    var edit = Edit(
      .service(web(), stack: "shop", login: nil, restarts: false),
      version: view.state.version(ofService: Self.name))
    #expect(review(.edit(edit)).unrequestedOpening == nil && review(.edit(edit)).openingWarnings.count == 1)
    edit.isRollback = true
    #expect(review(.edit(edit)).unrequestedOpening != nil)
  }

  @Test("the status names a running service whose protection has no effect, which blocks no other change")
  mutating func status() {
    func messages() -> [String] {
      let problems = ViewReader(view).status(measuredBy: []).problemDetails ?? []
      return problems.filter { $0.code == .protectionIneffective }.map(\.message)
    }
    var service = web(isProtected: true, port: 81)
    commit(deploy(service))
    #expect(messages().map { $0.contains("service shop/web: port 80 is published") } == [true])
    service.mode = .replicated(2)
    #expect(review(deploy(service)).unrequestedOpening == nil)

    service = web(isProtected: true)
    commit(deploy(service))
    #expect(messages() == [])
    service.labels.append(Setting("traefik.http.middlewares.m.basicauth.users", "a:hash"))
    commit(deploy(service))
    #expect(messages().map { $0.contains("basicauth") && !$0.contains("a:hash") } == [true])
  }
}
