import Cluster
import Testing
import Timing
import WireFormat

/// The rules of 0.5.0, by which its log must still replay.
private let released = FeatureLevel(rawValue: 11)
private let levels = [released, .current]
private let built = "tercet.internal/shop/web"

private func deploy(_ stack: String = "shop", _ change: (inout Service) -> Void = { _ in }) -> Intent {
  var service = Service(name: "web", template: TaskTemplate(image: built))
  change(&service)
  return .deploy(Stack(name: stack, services: [service]))
}

private func mountHost(_ service: inout Service) {
  service.template.mounts = [Mount(kind: .bind, source: "/srv", target: "/srv")]
}

private func route(_ service: inout Service, _ change: (inout RouteOptions) -> Void) {
  var options = RouteOptions()
  change(&options)
  service.setRoutes([HostRoute(host: "a.test", port: 80)])
  service.endpoint?.routeOptions = options
}

private func pin(_ digit: Character) -> ImagePin {
  ImagePin(ids: [Setting("a", "sha256:" + String(repeating: digit, count: 64))], isPushed: true)
}

extension Replica {
  fileprivate init(withRoutesAt level: FeatureLevel) {
    self.init(withRolesAt: level)
    var node = described("b")
    node.runsBalancer = true
    accept(.register(node), .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
  }

  fileprivate mutating func endRollout(_ event: RolloutEvent, of name: ServiceName = shopWeb) {
    accept(.rollout(name, revision: state.services[name]?.revision ?? 0, event))
  }

  /// Empty if the log would accept the intent.
  fileprivate func refusal(_ intent: Intent, by name: String = "ci") -> String {
    var copy = self
    return copy.apply(intent, by: name).refusalText ?? ""
  }
}

extension State {
  fileprivate func allowsPush(_ image: String = built, by name: String = "ci") -> Bool {
    let grant = access.operators[name]?.grant ?? .admin
    return Policy(forOperator: name, grant, in: self).refusal(ofPushing: ImageName(image)) == nil
  }
}

@Suite("The policy judges what a failure brings back")
struct FailurePolicyTests {
  private func protected(_ image: String, _ action: UpdatePolicy.FailureAction) -> Intent {
    deploy {
      $0.template.image = image
      $0.update.failureAction = action
      route(&$0) { $0.allowedNetworks = ["192.0.2.0/24"] }
    }
  }

  @Test(
    "a deployer's failed update reopens no port beside a protected route", arguments: levels, [80, 8_080])
  func reopenedPort(level: FeatureLevel, port: Int) {
    var replica = Replica(withRoutesAt: level)
    replica.accept(
      deploy { $0.template.ports = [Port(target: 80, published: port)] }, protected("web:2", .pause))
    replica.endRollout(.paused(reason: "it crashes"))
    let failing = protected("web:3", .rollBack)
    guard level != released else {
      #expect(replica.apply(failing, by: "ci") == .accepted)
      replica.endRollout(.rollBack(reason: "it crashes"))
      #expect(replica.state.services[shopWeb]?.specification.template.ports.map(\.published) == [port])
      return
    }
    #expect(replica.refusal(failing).contains("publishing port \(port) beside a route"))
    #expect(replica.refusal(failing, by: "root") == "")
    #expect(replica.apply(protected("web:3", .pause), by: "ci") == .accepted)
    replica.endRollout(.completed)
    #expect(replica.refusal(protected("web:4", .rollBack)) == "")
  }

  @Test("a deployer scales during an admin's update that may roll back to a port, but does not deploy")
  func adminsUpdate() {
    var replica = Replica(withRoutesAt: .current)
    let update = protected("web:2", .rollBack)
    replica.accept(deploy { $0.template.ports = [Port(target: 80, published: 8_080)] }, update)
    #expect(replica.refusal(.scale(shopWeb, replicas: 2)) == "")
    #expect(replica.refusal(update).contains("automatic rollback"))
  }

  @Test("a password that is taken back reopens no port either", arguments: levels)
  func passwordTrial(level: FeatureLevel) {
    func withPassword(_ password: String, _ intent: Intent) -> Intent {
      guard case .deploy(var stack) = intent else { return intent }
      stack.databases = [DatabaseSpecification(name: "db", zones: ["a"], owner: "db")]
      stack.databases[0].password = password
      stack.services[0].template.environment = [Setting("PASSWORD", password)]
      return .deploy(stack)
    }
    var replica = Replica(withRoutesAt: level)
    replica.accept(
      withPassword("first-word", deploy { $0.template.ports = [Port(target: 80, published: 8_080)] }),
      withPassword("first-word", protected("web:2", .pause)))
    replica.endRollout(.paused(reason: "it crashes"))
    let refusal = replica.refusal(withPassword("second-word", protected("web:3", .pause)))
    #expect(level == released ? refusal == "" : refusal.contains("publishing port 8080"))
  }

  @Test("new labels do not redirect the mounts that a paused rollback would start again", arguments: levels)
  func pausedRollback(level: FeatureLevel) {
    var replica = Replica(withRolesAt: level)
    replica.accept(
      deploy(),
      deploy {
        $0.template.mounts = [
          Mount(kind: .bind, source: #"/srv/{{index .Service.Labels "d"}}"#, target: "/d")
        ]
      })
    replica.endRollout(.completed)
    replica.accept(.rollBack(shopWeb))
    #expect(replica.refusal(deploy()) == "")
    let refusal = replica.refusal(deploy { $0.labels = [Setting("d", "../etc")] })
    #expect(level == released ? refusal == "" : refusal.contains("earlier version"))
  }

  @Test("a deployer takes no port that another stack's rollback needs", arguments: levels)
  func othersPort(level: FeatureLevel) {
    let publish: (inout Service) -> Void = { $0.template.ports = [Port(target: 80, published: 8_080)] }
    let database = DatabaseSpecification(name: "db", zones: ["a"], port: 8_080, owner: "db")
    let blog = ServiceName(stack: "blog", service: "web")
    var replica = Replica(withRolesAt: level)
    replica.accept(deploy("blog", publish), deploy("blog"))
    replica.endRollout(.completed, of: blog)
    for intent in [deploy("shop", publish), .deploy(Stack(name: "shop", databases: [database]))] {
      let refusal = replica.refusal(intent)
      #expect(level == released ? refusal == "" : refusal.contains("blog/web needs port 8080"))
      #expect(replica.refusal(intent, by: "root") == "")
    }
    replica.accept(deploy("blog") { $0.template.image = "web:3" })
    #expect(replica.refusal(deploy("shop", publish)) == "")
  }

  @Test("a withheld config cannot be read as a route's page, and an admin's page may stay", arguments: levels)
  func page(level: FeatureLevel) {
    func config(_ name: String) -> Intent {
      let content = SecretContent(Array("<p>private</p>".utf8))
      return .secret(
        .create(SecretDefinition(SecretID(.config, name), version: "1", content: content), replaces: false))
    }
    func showing(_ name: String) -> Intent { deploy { route(&$0) { $0.unavailablePage = name } } }
    var replica = Replica(withRoutesAt: level)
    replica.accept(
      config("shop_private"), config("shop_page"), showing("shop_page"),
      deploy("blog") { $0.template.secrets = [SecretMount(SecretID(.config, "shop_private"), target: "/c")] },
      .remove(stack: "blog"))
    #expect(replica.refusal(showing("shop_page")) == "")
    let refusal = replica.refusal(showing("shop_private"))
    #expect(level == released ? refusal == "" : refusal.contains("an admin has to deploy any other use"))
  }
}

@Suite("The images that a plain deployer may push")
struct PushPolicyTests {
  @Test("only its stacks' names, and none that runs with a privilege", arguments: levels, [nil, pin("a")])
  func privilegedService(level: FeatureLevel, pin: ImagePin?) {
    var replica = Replica(withRolesAt: level)
    replica.accept(deploy { $0.template.imagePin = pin })
    #expect(replica.state.allowsPush())
    #expect(!replica.state.allowsPush("tercet.internal/blog/web") && !replica.state.allowsPush("nginx"))
    replica.accept(
      deploy {
        $0.template.imagePin = pin
        mountHost(&$0)
      })
    #expect(!replica.state.allowsPush() && !replica.state.allowsPush(built + ":latest"))
    #expect(replica.state.allowsPush(built + ":next"))
    #expect(replica.state.allowsPush(by: "root") && replica.state.allowsPush(by: "ana"))
  }

  @Test("another stack's use of the name counts if it has a privilege")
  func otherStack() {
    var replica = Replica(withRolesAt: .current)
    replica.accept(deploy("ops"))
    #expect(replica.state.allowsPush())
    replica.accept(deploy("ops", mountHost))
    #expect(!replica.state.allowsPush())
    replica.accept(.remove(stack: "ops"))
    #expect(replica.state.allowsPush())
  }

  @Test("an earlier version counts while it can return, unless it is pinned", arguments: [nil, pin("a")])
  func earlierVersion(pin: ImagePin?) {
    var replica = Replica(withRolesAt: .current)
    replica.accept(
      deploy {
        $0.template.imagePin = pin
        mountHost(&$0)
      }, deploy())
    #expect(replica.state.allowsPush() == (pin != nil))
    replica.endRollout(.completed)
    #expect(replica.state.allowsPush() == (pin != nil))
    replica.accept(deploy { $0.template.command = ["serve"] })
    #expect(replica.state.allowsPush())
  }

  @Test(
    "a deployer that removes the privilege does not free the name",
    arguments: [deploy(), .remove(stack: "shop")])
  func removedPrivilege(removal: Intent) throws {
    var replica = Replica(withRolesAt: released)
    replica.accept(
      deploy {
        $0.template.imagePin = pin("a")
        mountHost(&$0)
      }, .raise(.current))
    #expect(replica.apply(removal, by: "ci") == .accepted)
    #expect(try !State(decoding: replica.state.encoded()).allowsPush())
    _ = replica.apply(deploy(), by: "ana")
    #expect(replica.state.allowsPush())
  }

  /// Only the record keeps the name now: the pinned version with the privilege cannot be replaced by a push.
  private func withRemovedPrivilege() -> Replica {
    var replica = Replica(withRolesAt: FeatureLevel(rawValue: 12))
    replica.accept(
      deploy {
        $0.template.imagePin = pin("a")
        mountHost(&$0)
      })
    #expect(replica.apply(deploy(), by: "ci") == .accepted)
    #expect(!replica.state.allowsPush())
    return replica
  }

  @Test("a name that was reserved before the raise to level 13 is still reserved after it")
  func laterRaise() {
    var replica = withRemovedPrivilege()
    replica.accept(.raise(FeatureLevel(rawValue: 13)))
    #expect(!replica.state.allowsPush())
    #expect(replica.apply(.raise(FeatureLevel(rawValue: 12))) == .unchanged)
    #expect(!replica.state.allowsPush())
  }

  @Test("a second raise to level 12 frees that name, as it does in the log of 0.6.0")
  func repeatedRaise() {
    var replica = withRemovedPrivilege()
    #expect(replica.apply(.raise(FeatureLevel(rawValue: 12))) == .unchanged)
    #expect(replica.state.allowsPush())
  }

  @Test("a job that follows the ingress counts if it has an admin's secret", arguments: [false, true])
  func lentSecret(isAdmins: Bool) {
    let token = SecretDefinition(SecretID(.secret, "shop_token"), version: "1", content: SecretContent([120]))
    var job = Service(name: "provider", template: TaskTemplate(image: built))
    var web = Service(name: "web", template: template())
    job.job = Job()
    job.job?.runsAfterIngressMove = true
    job.template.secrets = [SecretMount(token.id, target: "/token")]
    web.template.ports = [Port(target: 80, published: 8_080)]
    var stack = Stack(name: "shop", services: [job, web])
    stack.ingress = Ingress()
    var replica = Replica(withRolesAt: .current)
    if isAdmins { replica.accept(.secret(.create(token, replaces: false))) } else { stack.secrets = [token] }
    replica.accept(.deploy(stack))
    #expect(replica.state.allowsPush() == !isAdmins)
  }

  @Test("a worker refuses the push too, though it does not get the service's mounts")
  func worker() throws {
    var replica = Replica(withRolesAt: .current)
    replica.accept(deploy("shop", mountHost))
    var state = State(cluster: replica.state.cluster)
    var delta = StateDelta(cluster: state.cluster, appliedIndex: replica.state.appliedIndex)
    delta.addChanges(from: state, to: WorkerProjection(replica.state).state(for: "a"))
    try StateDelta(decoding: delta.encoded()).apply(to: &state, of: "a")
    #expect(state.services[shopWeb]?.specification.template.mounts == [])
    #expect(!state.allowsPush() && state.allowsPush(built + ":next"))
  }
}
