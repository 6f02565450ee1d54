import Cluster
import Testing
import Timing
import WireFormat

@Suite("A database's new password, and the revisions that have the former one")
struct PasswordChangeTests {
  private var replica = Replica(withRolesAt: .current)
  private let worker = ServiceName(stack: "shop", service: "worker")
  private let key = SecretID(.secret, "shop_key")

  private var database: DatabaseSpecification? { replica.state.databases["db"]?.specification }
  private var variables: [String?] {
    [shopWeb, worker].map { replica.state.services[$0]?.specification.template.environment["LOGIN"] }
  }

  private mutating func deploy(
    _ password: String, as text: String? = nil, _ change: (inout Stack) -> Void = { _ in }
  ) {
    var template = template()
    template.environment = [Setting("LOGIN", text ?? password)]
    var stack = Stack(
      name: "shop", services: ["web", "worker"].map { Service(name: $0, template: template) },
      databases: [DatabaseSpecification(name: "db", zones: ["a"], owner: "db", password: password)])
    change(&stack)
    #expect(replica.apply(.deploy(stack), by: "root") == .accepted)
  }

  private mutating func report(_ event: RolloutEvent, of names: ServiceName...) {
    for name in names {
      let intent = Intent.rollout(name, revision: replica.state.services[name]?.revision ?? 0, event)
      for intent in [intent, .assign(remove: [], add: [])] {
        let proposal = Proposal(request: nil, origin: "leader/a", wallClockMilliseconds: 0, intent: intent)
        #expect(replica.apply(proposal).outcome == .accepted)
      }
    }
  }

  private mutating func setSecret(_ text: String) {
    let secret = SecretDefinition(key, version: text, content: SecretContent(Array(text.utf8)))
    #expect(replica.apply(.secret(.create(secret, replaces: true))) == .accepted)
  }

  @Test(
    "a pause or any rollback restores the password, also for a service that had finished",
    arguments: [RolloutEvent.paused(reason: "exit code 1"), .rollBack(reason: "exit code 1"), nil])
  mutating func failure(event: RolloutEvent?) {
    deploy("one")
    deploy("two")
    report(.completed, of: worker)
    #expect(database?.password == "two")
    if let event {
      report(event, of: shopWeb)
    } else {
      #expect(replica.apply(.rollBack(shopWeb), by: "root") == .accepted)
    }
    #expect(database?.password == "one" && variables == ["one", "one"])
    #expect(replica.state.services[worker]?.rollbackTarget == nil && replica.state.formerLogins.isEmpty)
  }

  @Test(
    "a finished change refuses the rollback, however the password is written",
    arguments: [
      ["one", "one", "two", "two"], ["a/b@c", "postgres://db:a%2fb%40c@db", "two", "postgres://db:two@db"],
      ["a:b", #"db:5432:db:db:a\:b"#, "two", "db:5432:db:db:two"], ["one", "one", "one!", "one%21"],
      ["db", "user=db password=db", "two", "user=db password=two"], ["one", "one", "", "none"],
    ])
  mutating func refusal(texts: [String]) {
    deploy(texts[0], as: texts[1])
    deploy(texts[2], as: texts[3])
    report(.completed, of: shopWeb, worker)
    #expect("\(replica.apply(.rollBack(shopWeb), by: "root"))".contains("no longer accepts"))
    deploy(texts[2], as: texts[3] + " later")
    report(.rollBack(reason: "exit code 1"), of: shopWeb)
    #expect(database?.password == texts[2] && variables[0] == texts[3])
  }

  @Test("Docker's client, which writes the earlier specification, cannot roll back either")
  mutating func swarmRollback() throws {
    deploy("one")
    let earlier = try #require(replica.state.services[shopWeb]?.specification)
    deploy("two")
    report(.completed, of: shopWeb, worker)
    var edit = Edit(
      .service(earlier, stack: "shop", login: nil, restarts: false),
      version: replica.state.version(ofService: shopWeb), document: "{}")
    edit.isRollback = true
    #expect("\(replica.apply(.edit(edit)))".contains("no longer accepts"))
  }

  @Test("a password that has ended for one login, and still opens another, blocks no return")
  mutating func sharedPassword() {
    for (owner, role) in [("one", "one"), ("other", "one"), ("other", "two")] {
      deploy(owner, as: role) {
        $0.databases[0].roles = [DatabaseRole(name: "app", access: .write, password: role)]
      }
    }
    report(.paused(reason: "exit code 1"), of: shopWeb)
    #expect(database?.logins.map(\.password) == ["other", "one"] && variables == ["one", "one"])
  }

  @Test(
    "a plain deployer cannot bring back a role or a privilege that an update removes",
    arguments: [true, false])
  mutating func policy(isRole: Bool) throws {
    deploy(isRole ? "" : "one", as: "one") {
      if isRole {
        $0.databases[0].roles = [DatabaseRole(name: "app", access: .write, password: "one")]
      } else {
        $0.services[1].template.addedCapabilities = ["SYS_ADMIN"]
      }
    }
    deploy("two")
    report(.completed, of: worker)
    let next = Stack(
      name: "shop", services: replica.state.services.values.map(\.specification),
      databases: [try #require(database)])
    for intent in [Intent.rollBack(shopWeb), .deploy(next)] {
      #expect("\(replica.apply(intent, by: "ci"))".contains("privileged deployer"))
    }
    report(.completed, of: shopWeb)
    #expect(!replica.apply(.deploy(next), by: "ci").isRefused)
  }

  @Test("the failure of a service that does not have the password changes nothing")
  mutating func unrelated() {
    deploy("one", as: "someone")
    deploy("two", as: "other")
    report(.paused(reason: "exit code 1"), of: shopWeb)
    #expect(database?.password == "two" && replica.state.formerLogins.isEmpty)
    #expect(replica.apply(.rollBack(shopWeb), by: "root") == .accepted)
  }

  @Test("several changes during one trial return to the last proven password", arguments: ["one", "three"])
  mutating func nested(last: String) {
    deploy("one")
    deploy("two")
    report(.completed, of: worker)
    deploy(last)
    report(.completed, of: shopWeb)
    report(.paused(reason: "exit code 1"), of: worker)
    #expect(database?.password == "one" && variables == ["one", "one"])
  }

  @Test("a role that was removed with the update returns, and so does a job's version, without a run")
  mutating func removedRole() {
    for (name, password) in [("blue", "one"), ("green", "two")] {
      deploy("", as: password) {
        $0.databases[0].roles = [DatabaseRole(name: name, access: .owner, password: password)]
        $0.services[1].job = Job()
      }
    }
    let runs = replica.state.jobs[worker]?.runs.count
    report(.paused(reason: "exit code 1"), of: shopWeb)
    #expect(database?.roles?.map(\.name) == ["blue", "green"] && variables == ["one", "one"])
    #expect(replica.state.jobs[worker]?.runs.count == runs)
  }

  @Test("a replaced secret returns with the password, and can be replaced again")
  mutating func replacedSecret() {
    setSecret("one")
    deploy("") { [key] in
      $0.databases[0].passwordSecret = key.name
      $0.services[0].template.secrets = [SecretMount(key, target: "/run/secrets/key")]
    }
    setSecret("two")
    report(.paused(reason: "exit code 1"), of: shopWeb)
    #expect(database?.password == "one" && replica.state.secrets.content(of: key)?.text == "one")
    setSecret("two")
    report(.completed, of: shopWeb)
    #expect(database?.password == "two" && replica.apply(.rollBack(shopWeb), by: "root").isRefused)
  }

  @Test("a former password is forgotten with the last revision that has it")
  mutating func forgetting() {
    deploy("one")
    for (text, count) in [("two", 1), ("two later", 0)] {
      deploy("two", as: text)
      report(.completed, of: shopWeb, worker)
      #expect(replica.state.formerLogins.count == count)
    }
  }

  @Test("a stack's rollback restores the password, and is no failure")
  mutating func stackRollback() {
    deploy("one")
    deploy("two")
    report(.completed, of: worker)
    #expect(replica.apply(.rollBackStack("shop"), by: "root") == .accepted)
    #expect(database?.password == "one" && variables == ["one", "one"])
    #expect(replica.state.services.values.allSatisfy { $0.rollout?.phase == .rollingBack(.requested) })
  }

  @Test(
    "a failure passes through a service from its image to its password, and back",
    arguments: ["mail", "worker"])
  mutating func imageAndPassword(failing: String) {
    let mail = ServiceName(stack: "shop", service: "mail")
    for password in ["one", "two"] {
      deploy(password) {
        $0.services[0].template.image = "app:\(password)"
        $0.services.append(Service(name: "mail", template: template("app:\(password)")))
        $0.services[2].update.failureAction = .rollBack
      }
    }
    report(.completed, of: shopWeb, failing == "mail" ? worker : mail)
    #expect(replica.state.services.values.allSatisfy { $0.rollout?.phase == .updating })
    report(.paused(reason: "exit code 1"), of: ServiceName(stack: "shop", service: failing))
    #expect(database?.password == "one" && variables == ["one", "one"])
    #expect(
      replica.state.services[mail]?.specification.template.image
        == (failing == "mail" ? "app:two" : "app:one"))
    #expect(replica.state.groups.isEmpty)
  }

  /// The first version of `blog/web` has the password as an ordinary word, and its second version fails.
  private mutating func failOtherStack(raisesLevel: Bool = false) -> Outcome {
    func blog(_ mode: String) -> Intent {
      var template = template()
      template.environment = [Setting("MODE", mode)]
      return .deploy(Stack(name: "blog", services: [Service(name: "web", template: template)]))
    }
    replica.accept(blog("staging"))
    for password in ["staging", "two"] { deploy(password) }
    report(.completed, of: shopWeb, worker)
    if raisesLevel { replica.accept(.raise(.current)) }
    replica.accept(blog("broken"))
    let name = ServiceName(stack: "blog", service: "web")
    return replica.apply(
      .rollout(name, revision: replica.state.appliedIndex, .rollBack(reason: "exit code 1")))
  }

  @Test("the same word in a stack that cannot reach the database blocks no rollback")
  mutating func otherStack() {
    #expect(failOtherStack() == .accepted)
  }

  @Test("level 11 blocks that rollback, until the level is raised", arguments: [false, true])
  mutating func otherStackAsReleased(isRaised: Bool) {
    replica = Replica(withRolesAt: FeatureLevel(rawValue: 11))
    #expect(failOtherStack(raisesLevel: isRaised).isRefused == !isRaised)
  }

  @Test("a service of another stack that mounts the password's secret returns with it, but waits for nobody")
  mutating func clientInOtherStack() {
    let client = ServiceName(stack: "blog", service: "web")
    var mounting = template()
    mounting.secrets = [SecretMount(key, target: "/run/secrets/key")]
    setSecret("one")
    let database = DatabaseSpecification(name: "db", zones: ["a"], owner: "db")
    var shop = Stack(
      name: "shop", services: [Service(name: "web", template: mounting)], databases: [database])
    shop.databases[0].passwordSecret = key.name
    replica.accept(.deploy(shop), .deploy(Stack(name: "blog", services: shop.services)))
    setSecret("two")
    report(.completed, of: client)
    #expect(replica.state.services[client]?.rollout?.phase == .completed)
    report(.paused(reason: "exit code 1"), of: shopWeb)
    #expect(replica.state.services[client]?.specification.template.secrets?.first?.version == "one")
  }

  @Test(
    "a change that level 11 has begun ends in the same way, also after an upgrade", arguments: [false, true])
  mutating func upgrade(isRaised: Bool) throws {
    replica = Replica(withRolesAt: FeatureLevel(rawValue: 11))
    deploy("one")
    deploy("two")
    report(.completed, of: worker)
    if isRaised { replica.accept(.raise(.current)) }
    #expect(replica.state.groups.count == (isRaised ? 1 : 0) && replica.state.passwordGroups.count == 1)
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
    report(.paused(reason: "exit code 1"), of: shopWeb)
    #expect(database?.password == "one" && variables == ["one", "one"])
  }

  @Test("the entries of an earlier release keep their meaning")
  mutating func released() {
    replica = Replica(withRolesAt: FeatureLevel(rawValue: 10))
    deploy("one")
    deploy("two")
    report(.rollBack(reason: "exit code 1"), of: shopWeb)
    #expect(database?.password == "two" && variables == ["one", "two"])
  }
}
