import Cluster
import Testing
import Timing
import WireFormat

@Suite("Edits of single objects")
struct StateEditTests {
  private var replica = Replica(withRolesAt: .current)

  private func put(_ name: String, _ image: String = "web:1", version: UInt64? = nil) -> Intent {
    let service = Service(name: name, template: template(image))
    return .edit(Edit(.service(service, stack: "shop", login: nil, restarts: false), version: version))
  }

  private func secret(_ text: String, stack: String? = "shop", version: UInt64? = nil) -> Intent {
    let definition = SecretDefinition(
      SecretID(.secret, "shop_key"), version: text, content: SecretContent(Array(text.utf8)))
    return .edit(Edit(.secret(definition, stack: stack, labels: []), version: version))
  }

  private var webVersion: UInt64? { replica.state.version(ofService: shopWeb) }

  @Test("two writers to one stack keep each other's services, and the second write of one version is refused")
  mutating func concurrent() {
    replica.accept(put("web"), put("worker"))
    let read = webVersion
    replica.accept(put("cron"), put("web", "web:2", version: read))
    let outcome = replica.apply(put("web", "web:3", version: read))
    #expect("\(outcome)".contains(Edit.outOfSequence))
    let repeated = replica.apply(put("worker"))
    #expect(repeated.isRefused)
    #expect(replica.state.services.keys.map(\.service) == ["cron", "web", "worker"])
    #expect(replica.state.services[shopWeb]?.specification.template.image == "web:2")
  }

  @Test("an edit cannot take a port or a job's name from another service of its stack, in either order")
  func rivals() {
    var web = Service(name: "web", template: template("web:1"))
    web.template.ports = [Port(target: 80, published: 8_080)]
    web.updateCommands = UpdateCommands(after: ["true"])
    var proxy = Service(name: "proxy", template: template("proxy:1"))
    proxy.template.ports = web.template.ports
    let namesake = Service(name: UpdateCommands.Stage.after.job(of: "web"), template: template("web:1"))
    for (first, second) in [(web, proxy), (proxy, web), (web, namesake), (namesake, web)] {
      var replica = replica
      let edits = [first, second].map {
        Intent.edit(Edit(.service($0, stack: "shop", login: nil, restarts: false)))
      }
      replica.accept(edits[0], put("worker"))
      let outcome = replica.apply(edits[1])
      #expect(outcome.isRefused, "\(second.name) after \(first.name)")
    }
  }

  @Test("every change of a service changes its version, and the placement of its tasks does not")
  mutating func versions() {
    replica.accept(put("web"))
    var seen = [webVersion]
    replica.accept(.assign(remove: [], add: [task(1, on: "a", revision: replica.state.appliedIndex)]))
    #expect(webVersion == seen[0])
    for intent in [Intent.scale(shopWeb, replicas: 5), .restart(shopWeb), .deploy(shop(template("web:2")))] {
      replica.accept(intent)
      #expect(!seen.contains(webVersion))
      seen.append(webVersion)
    }
  }

  @Test("versions rise, also for an object that is removed and created again")
  mutating func risingVersions() {
    let id = SecretID(.secret, "shop_key")
    var versions: [UInt64?] = []
    for intent in [put("web"), .scale(shopWeb, replicas: 5), .scale(shopWeb, replicas: 1)] {
      replica.accept(intent)
      versions.append(webVersion)
    }
    replica.accept(.edit(Edit(.removeService(shopWeb))))
    #expect(replica.state.record(of: .service(shopWeb)) == nil)
    replica.accept(put("web"))
    versions.append(webVersion)
    replica.accept(secret("1"))
    versions.append(replica.state.version(ofSecret: id))
    replica.accept(secret("2", version: replica.state.version(ofSecret: id)))
    versions.append(replica.state.version(ofSecret: id))
    for intent in [Intent.drain(node: "a"), .activate(node: "a")] {
      replica.accept(intent)
      versions.append(replica.state.version(ofNode: "a"))
    }
    let numbers = versions.compactMap { $0 }
    #expect(numbers.count == 8 && numbers == Set(numbers).sorted())
  }

  @Test("a service keeps its document and its previous version, in a snapshot too, and no worker gets them")
  mutating func documents() throws {
    func edit(_ image: String, version: UInt64?) -> Intent {
      let service = Service(name: "web", template: template(image))
      let change = Edit.Change.service(service, stack: "shop", login: nil, restarts: false)
      return .edit(Edit(change, version: version, document: "with \(image)"))
    }
    replica.accept(edit("web:1", version: nil))
    replica.accept(edit("web:2", version: webVersion))
    let written = try #require(replica.state.record(of: .service(shopWeb)))
    #expect(written.document?.text == "with web:2" && written.document?.service == nil)
    #expect(written.previous?.template.image == "web:1" && written.previousDocument?.text == "with web:1")
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    #expect(WorkerProjection(replica.state).state(for: "a").record(of: .service(shopWeb)) == nil)

    var scaled = replica
    scaled.accept(.scale(shopWeb, replicas: 4))
    #expect(scaled.state.record(of: .service(shopWeb))?.document?.service?.mode == .replicated(1))
    replica.accept(.rollout(shopWeb, revision: replica.state.appliedIndex, .rollBack(reason: "failed")))
    let restored = replica.state.record(of: .service(shopWeb))
    #expect(restored?.document?.text == "with web:1" && restored?.previous == nil)
  }

  @Test("deploying the restored version ends the report of an automatic rollback")
  mutating func afterRollback() {
    replica.accept(put("web"))
    let good = replica.state.appliedIndex
    replica.accept(put("web", "web:2", version: webVersion))
    replica.accept(.rollout(shopWeb, revision: replica.state.appliedIndex, .rollBack(reason: "failed")))
    replica.accept(.rollout(shopWeb, revision: good, .completed))
    replica.accept(put("web", version: webVersion))
    let service = replica.state.services[shopWeb]
    #expect(
      service?.revision == good && service?.rollout?.phase == .completed && service?.rollbackTarget == nil)
  }

  @Test("an edit does not retry the paused rollout of another service")
  mutating func pausedNeighbour() {
    replica.accept(put("web"))
    replica.accept(put("web", "web:2", version: webVersion))
    replica.accept(.rollout(shopWeb, revision: replica.state.appliedIndex, .paused(reason: "failed")))
    replica.accept(put("worker"))
    #expect(replica.state.services[shopWeb]?.rollout?.isPaused == true)
  }

  @Test("a stack's database, purger, ingress and certificate outlive its services, and keep their names")
  mutating func declarations() throws {
    var database = DatabaseSpecification(name: "shop", zones: ["a"], owner: "shop")
    database.service = ProvidedService(name: "db")
    var stack = shop(template(published: 8080))
    stack.databases = [database]
    stack.purger = Purger(service: ProvidedService(name: "purger"), cache: "web", port: 80, sites: [])
    stack.ingress = Ingress(addresses: ["203.0.113.10/24"])
    stack.certificates = [
      CertificateSpecification(name: "site", domains: ["shop.example"], email: "ops@shop.example")
    ]
    replica.accept(
      .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())), .deploy(stack))
    let before = replica.state
    let outcomes = [replica.apply(put("db")), replica.apply(put("purger"))]
    #expect(outcomes == [.unchanged, .unchanged])
    replica.accept(.edit(Edit(.removeService(shopWeb))))
    #expect(replica.state.services.isEmpty && replica.state.stacks == ["shop"])
    replica.accept(put("worker"), put("web"))
    let after = replica.state
    #expect(after.databases == before.databases && after.purgers == before.purgers)
    #expect(after.ingresses == before.ingresses && after.certificates == before.certificates)
  }

  @Test("a stack exists from its first part to its last, and a snapshot keeps created networks")
  mutating func lifetime() throws {
    let network = Edit(.network("shop_default", labels: [Setting("a", "b")]))
    replica.accept(.edit(network), secret("1"), put("web"))
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    let used = replica.apply(.edit(Edit(.removeNetwork("shop_default"))))
    #expect(used.isRefused)
    replica.accept(.edit(Edit(.removeService(shopWeb))))
    #expect(replica.state.stacks == ["shop"])
    replica.accept(
      .edit(Edit(.removeSecret(SecretID(.secret, "shop_key")))), .edit(Edit(.removeNetwork("shop_default"))))
    #expect(replica.state.stacks.isEmpty && replica.state.createdNetworks.isEmpty)
  }

  @Test("a secret's new content is rolled out, but only from its own stack")
  mutating func rotation() {
    let id = SecretID(.secret, "shop_key")
    var web = Service(name: "web", template: template())
    web.template.secrets = [SecretMount(id, target: "/key")]
    replica.accept(secret("1"), .edit(Edit(.service(web, stack: "shop", login: nil, restarts: false))))
    let read = replica.state.version(ofSecret: id)
    let outcomes = [secret("1", version: read), secret("2", stack: "blog", version: read), secret("2")]
      .map { replica.apply($0) }
    #expect(outcomes[0] == .unchanged && outcomes[1].isRefused && outcomes[2].isRefused)
    replica.accept(secret("2", version: read))
    #expect(replica.state.services[shopWeb]?.specification.template.secrets?.first?.version == "2")
    #expect(replica.state.secrets[id]?.stack == "shop")
  }

  @Test("only an admin deploys a stack that may write to the Swarm API")
  mutating func optIn() {
    var stack = shop()
    stack.services[0].labels = [Setting("tercet.swarm-api", "write")]
    let first = replica.apply(.deploy(stack), by: "root")
    replica.accept(.deploy(stack))
    stack.services[0].template.image = "web:2"
    let later = replica.apply(.deploy(stack), by: "root")
    let edit = replica.apply(put("worker"), by: "root")
    #expect(first.isRefused && later.isRefused && edit.isRefused)
  }
}
