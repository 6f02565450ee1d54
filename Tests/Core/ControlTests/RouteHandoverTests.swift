import Cluster
import Testing
import Timing

@Suite("Handovers of routes")
struct RouteHandoverTests {
  private var scene = Self.scene(at: .current)

  private static func scene(at level: FeatureLevel) -> Scene {
    var scene = Scene(nodes: ["a1"], level: level) {
      $0.isManager = true
      $0.runsBalancer = true
    }
    scene.accept(.network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
    return scene
  }

  private func service(_ name: String, _ paths: String..., port: Int = 80, from: String? = nil) -> Service {
    var service = Service(name: name, template: TaskTemplate(image: "web"), mode: .replicated(1))
    if let from { service.labels = [Setting("tercet.route.from", from)] }
    service.setRoutes(paths.map { HostRoute(host: "a.test", path: $0, port: port) })
    return service
  }

  private mutating func deploy(_ services: Service..., in stack: String = "shop") {
    scene.accept(.deploy(Stack(name: stack, services: services)))
    for _ in 0..<3 { scene.act() }
  }

  /// Those of `/` and `/api`.
  private var targets: [String?] {
    let table = RouteTable(WorkerProjection(scene.state).state(for: "a1").services)
    return ["a.test", "a.test/api"].map {
      table.activeTarget(of: $0).map { "\($0.service.service):\($0.route.port)" }
    }
  }

  private var names: [String] { scene.state.services.keys.map(\.service) }

  @Test("a split path follows its former service until the new one serves, and never returns")
  mutating func split() {
    deploy(service("web", ""))
    deploy(service("api", "/api"), service("web", "", port: 90))
    #expect(targets == ["web:90", "web:90"])
    scene.settle()
    #expect(targets == ["web:90", "api:80"])
    for task in scene.state.tasks.keys { scene.phases[task] = .starting }
    deploy(service("api", "/api"), service("web", "", port: 90), service("worker"))
    #expect(targets == ["web:90", "api:80"])
  }

  @Test("a report from before the route does not prove its port")
  mutating func staleReport() {
    deploy(service("app"), service("web", ""))
    scene.settle()
    scene.appliedIndexes["a1"] = scene.state.appliedIndex
    deploy(service("app", ""), service("web"))
    #expect(targets == ["web:80", "web:80"])
    scene.appliedIndexes["a1"] = nil
    scene.act()
    #expect(targets == ["app:80", "app:80"])
  }

  @Test("a former service gets no path that it did not have, and none that was removed")
  mutating func noNewRequests() {
    deploy(service("api", "/api"))
    deploy(service("api"), service("web", ""))
    #expect(targets == ["web:80", "api:80"])
    deploy(service("api", "/api"), service("web", ""))
    deploy(service("api"), service("web", ""))
    scene.settle()
    #expect(targets == ["web:80", "web:80"])
    deploy(service("api", ""), service("web"))
    deploy(service("api"), service("web"))
    #expect(targets == [nil, nil])
  }

  /// Lets the tasks of these services serve, and keeps all others starting.
  private mutating func start(_ ready: String...) {
    for task in scene.state.tasks.values {
      scene.phases[task.id] = ready.contains(task.service.service) ? .serving : .starting
    }
    for _ in 0..<3 { scene.act() }
  }

  @Test("a removed path stays with its service until the route that covers it is ready")
  mutating func joinedPath() {
    deploy(service("api", "/api"), service("web", ""))
    start("api")
    deploy(service("web", ""))
    #expect(targets == ["web:80", "api:80"])
    start("api", "web")
    #expect(targets == ["web:80", "web:80"])
  }

  @Test(
    "a removed path ends at once if it would admit other visitors than its service does",
    arguments: [true, false])
  mutating func removedProtectedPath(hadNetworks: Bool) {
    func admitting(_ network: String, to service: Service) -> Service {
      var service = service
      var options = RouteOptions()
      options.allowedNetworks = [network]
      service.endpoint?.routeOptions = options
      return service
    }
    let web = hadNetworks ? admitting("10.0.0.0/8", to: service("web", "")) : service("web", "")
    let api = service("api", "/api")
    deploy(hadNetworks ? admitting("10.1.0.0/16", to: api) : api, web)
    deploy(admitting("10.1.0.0/16", to: service("api", "/other")), web)
    #expect(targets == ["web:80", "web:80"])
  }

  @Test("a path that is with its declared service does not fall to the keeper of a shorter one")
  mutating func movedTwice() {
    deploy(service("old", ""))
    deploy(service("api", "/api"), service("old"), service("web", ""))
    start("web")
    #expect(targets == ["web:80", "old:80"])
    deploy(service("api"), service("old", ""), service("web"))
    #expect(targets == ["web:80", "old:80"])
    start("old")
    #expect(targets == ["old:80", "old:80"])
    scene.act(after: .seconds(30))
    #expect(scene.state.services.values.allSatisfy { $0.keptRoutes.isEmpty })
  }

  @Test("a path whose service is scaled to zero goes to its declared service, not to another keeper")
  mutating func givenUpPath() {
    deploy(service("api", "/api"), service("web", ""))
    deploy(service("api"), service("app", ""), service("web"))
    scene.accept(.scale(ServiceName(stack: "shop", service: "api"), replicas: 0))
    start()
    #expect(targets == ["web:80", "app:80"])
  }

  @Test("at feature level 11 a removed path ends at once, as that release's entries expect")
  mutating func releasedRule() {
    scene = Self.scene(at: FeatureLevel(rawValue: 11))
    deploy(service("api", "/api"), service("web", ""))
    deploy(service("api"), service("web", ""))
    #expect(targets == ["web:80", "web:80"])
  }

  @Test("a removed service outlasts a broken successor, and waits for the load balancers")
  mutating func rename() {
    deploy(service("web", ""))
    deploy(service("broken", ""))
    deploy(service("app", ""))
    #expect(targets[0] == "web:80" && names == ["app", "web"])
    scene.settle()
    #expect(targets[0] == "app:80" && names == ["app", "web"])
    scene.act(after: .seconds(30))
    #expect(names == ["app"])
  }

  @Test("a removed service stays for good if the file names it again")
  mutating func revert() {
    deploy(service("web", ""))
    let tasks = scene.state.tasks
    deploy(service("broken", ""))
    deploy(service("web", ""))
    #expect(names == ["web"] && scene.state.tasks == tasks && !scene.state.services.values[0].isLeaving)
  }

  @Test("a removed service does not write to a volume beside its successor")
  mutating func volume() {
    var web = service("web", "")
    web.template.mounts = [
      Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data", isReadOnly: false)
    ]
    deploy(web)
    deploy(service("app", ""))
    #expect(targets[0] == "app:80" && names == ["app"])
  }

  @Test("a service without replicas ends the handover", arguments: ["app", "web"])
  mutating func noReplicas(name: String) {
    deploy(service("web", ""))
    deploy(service("app", ""), service("web"))
    scene.accept(.scale(ServiceName(stack: "shop", service: name), replicas: 0))
    scene.act()
    #expect(targets[0] == "app:80")
  }

  @Test("a stack takes a host only from the stack that it names, with the right to both")
  mutating func otherStack() {
    deploy(service("api", "/api"), service("web", ""))
    let intents = ["wiki", "shop"].map {
      Intent.deploy(Stack(name: "blog", services: [service("app", "", from: $0)]))
    }
    let mistaken = scene.apply(intents[0])
    #expect(mistaken.isRefused)
    for (stacks, isPrivileged) in [(["blog"], true), (["blog", "shop"], false), (["blog", "shop"], true)] {
      let grant = Grant(.deployer, stacks: stacks, isPrivileged: isPrivileged)
      let verdict = Policy(forOperator: "ci", grant, in: scene.state).verdict(on: intents[1])
      #expect((verdict == .allowed) == (stacks.count == 2 && isPrivileged), "\(verdict)")
    }
    scene.accept(intents[1])
    #expect(targets == ["web:80", "api:80"])
    scene.accept(.remove(stack: "shop"))
    #expect(targets == ["app:80", "app:80"])
  }

  @Test("an earlier release's entries move a route at once")
  mutating func earlierRelease() {
    scene = Self.scene(at: FeatureLevel(rawValue: 10))
    deploy(service("web", ""))
    deploy(service("app", ""))
    #expect(targets[0] == "app:80" && names == ["app"])
  }
}
