import APIDocuments
import Cluster
import ClusterAuthority
import FakeManager
import Foundation
import Manager
import TestTraits
import Testing
import Timing

@Suite("Roles in the operator API", .timed(.clients))
struct RoleTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private static let deployer = Grant(.deployer, stacks: ["shop"])

  private static func manager(_ grant: Grant) -> FakeManager {
    let manager = FakeManager()
    manager.registerNodes()
    manager.decide(.access(.grant(operator: "ana", grant, key: nil)))
    manager.decide(.deploy(FakeManager.webStack()))
    return manager
  }

  private static func request(_ intent: OperatorIntent) -> String {
    JSON.text(IntentRequest(requestID: .random(), intent: intent))
  }

  private static func secret(_ name: String, version: String) -> SecretDefinition {
    SecretDefinition(SecretID(.secret, name), version: version, content: SecretContent(Array("hunter2".utf8)))
  }

  @Test(
    "a container's output is only for operators who may read its logs, and is never in the history",
    arguments: [
      (Grant.admin, true), (deployer, true), (Grant(.deployer, stacks: ["blog"]), false),
      (Grant(.viewer), false),
    ])
  func containerOutput(grant: Grant, isShown: Bool) async throws {
    let manager = Self.manager(grant)
    let revision = manager.decide(.deploy(FakeManager.webStack(image: "web:2"))).index
    await manager.place(Self.web)
    await manager.reportTasks(.ended(succeeded: false, message: "exit code 3: printed"))
    // As an earlier release has recorded it.
    manager.decide(.rollout(Self.web, revision: revision, .paused(reason: "exit code 3: printed")))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      #expect(try await client.ask("/v1/services").text.contains("printed") == isShown)
      for path in ["/v1/status", "/v1/history", "/v1/operations?id=rollout:shop/web:\(revision)"] {
        let text = try await client.ask(path).text
        #expect(text.contains("exit code 3") && !text.contains("printed"), "\(path)")
      }
    }
  }

  @Test(
    "another program's output is masked and escaped for admins and the stack's deployers, and hidden from others",
    arguments: [
      (Grant.admin, true), (deployer, true), (Grant(.deployer, stacks: ["blog"]), false),
      (Grant(.viewer), false),
    ])
  func quotes(grant: Grant, coversStack: Bool) async throws {
    let manager = Self.manager(grant)
    var stack = FakeManager.webStack()
    stack.services[0].template.environment = [Setting("PASSWORD", "hunter2")]
    let revision = manager.decide(.deploy(stack)).index
    let failure: FailureText = "it \"failed\": \(quoting: "printed \"hunter2\" \u{1b}[2J")"
    await manager.place(Self.web)
    await manager.reportTasks(.ended(succeeded: false, message: failure))
    manager.decide(.rollout(Self.web, revision: revision, .paused(reason: failure)))
    manager.updateReport(of: "a") {
      $0.problems = [Problem(.balancerFailed, "HAProxy: \(quoting: "rejected")")]
    }
    try await OperatorServerTests.withOperator(manager) { client async throws in
      let isAdmin = grant.role == .admin
      for (path, isShown) in [("services", coversStack), ("status", coversStack), ("history", isAdmin)] {
        let text = try await client.ask("/v1/\(path)").text
        #expect(text.contains(isShown ? #"printed \"***\""# : #"it \"failed\": [output hidden]"#), "\(path)")
        #expect(text.contains("printed") == isShown, "\(path)")
        #expect(!["hunter2", #"\u001b"#, "\u{fff9}"].contains { text.contains($0) }, "\(path)")
      }
      #expect(try await client.ask("/v1/status").text.contains("HAProxy: rejected") == isAdmin)
    }
  }

  @Test(
    "every role lists volumes, and only an admin accepts or deletes data",
    arguments: [Grant.admin, deployer, Grant(.viewer)])
  func volumes(grant: Grant) async throws {
    let changes = [
      ("/v1/intents", Self.request(.acceptVolume(AcceptOrder(source: "shop_files")))),
      ("/v1/intents", Self.request(.batch(.recover(stacks: ["shop"])))),
      ("/v1/volume-copies/delete", JSON.text(CopyDeletion(source: "shop_files", path: "/none"))),
      ("/v1/volumes/delete", JSON.text(VolumeDeletion(source: "shop_files"))),
      ("/v1/intents", Self.request(.forgetVolume(source: "shop_files"))),
      ("/v1/intents", Self.request(.deleteSharedVolume(source: "shop_files"))),
      ("/v1/removed-databases/delete", JSON.text(RemovedDataDeletion(path: "/none"))),
    ]
    try await OperatorServerTests.withOperator(Self.manager(grant)) { client async throws in
      #expect(try await client.ask("/v1/volumes").status == 200)
      #expect(try await client.ask("/v1/volume-copies?seconds=601").status == 400)
      #expect((try await client.ask("/v1/removed-databases").status == 403) == (grant != .admin))
      for (path, body) in changes {
        let status = try await client.ask(path, post: body).status
        #expect((status == 403) == (grant != .admin), "\(path)")
      }
    }
  }

  @Test(
    "every role lists operations, and a cancellation needs the role of its kind",
    arguments: [Grant.admin, deployer, Grant(.viewer)])
  func operations(grant: Grant) async throws {
    let cancellation = try #require(OperationCancellation(ClusterOperation.ID(.drain, "a")))
    try await OperatorServerTests.withOperator(Self.manager(grant)) { client async throws in
      #expect(try await client.ask("/v1/operations").status == 200)
      #expect(try await client.ask("/v1/operations?id=walk").status == 400)
      let status = try await client.ask("/v1/intents", post: Self.request(.cancelOperation(cancellation)))
        .status
      // That node is not drained.
      #expect(status == (grant == .admin ? 409 : 403))
    }
  }

  @Test("a plan is refused as its deploy is, and confirms no guess of a secret")
  func plan() async throws {
    let manager = Self.manager(Self.deployer)
    manager.decide(.secret(.create(Self.secret("blog_key", version: "right"), replaces: false)))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      var stacks = Array(repeating: FakeManager.webStack(), count: 3)
      stacks[0].secrets = [Self.secret("blog_key", version: "right")]
      stacks[1].secrets = [Self.secret("blog_key", version: "wrong")]
      stacks[2].services[0].template.addedCapabilities = ["SYS_ADMIN"]
      var answers: [String] = []
      for stack in stacks {
        let plan = try await client.ask("/v1/plan", post: JSON.text(stack))
        #expect(plan.status == 403)
        #expect(try await client.ask("/v1/intents", post: Self.request(.deploy(stack))).text == plan.text)
        answers.append(plan.text)
      }
      #expect(answers[0] == answers[1])
      #expect(try await client.ask("/v1/plan", post: JSON.text(FakeManager.webStack())).status == 200)
    }
  }

  @Test(
    "a stack's configs are given out on request to its deployers and to admins, and its secrets never",
    arguments: [
      (Grant.admin, true), (deployer, true), (Grant(.deployer, stacks: ["blog"]), false),
      (Grant(.viewer), false),
    ])
  func configs(grant: Grant, isShown: Bool) async throws {
    let manager = Self.manager(grant)
    var stack = FakeManager.webStack()
    let page = SecretDefinition(
      SecretID(.config, "shop_page"), version: "1", content: SecretContent([1, 2, 3]))
    stack.secrets = [page, Self.secret("shop_token", version: "1")]
    #expect(manager.decide(.deploy(stack)).outcome == .accepted)
    try await OperatorServerTests.withOperator(manager) { client async throws in
      #expect(try await !client.ask("/v1/stacks/shop").text.contains(#""content""#))
      let answer = try await client.ask("/v1/stacks/shop?configs=1")
      #expect(answer.status == (isShown ? 200 : 403))
      #expect(answer.text.ranges(of: #""content""#).count == (isShown ? 1 : 0))
      #expect(answer.text.contains("AQID") == isShown)
    }
  }

  @Test("a backup's keys from secrets are not given out, and placeholders for them are no change")
  func backupKeys() async throws {
    let manager = Self.manager(Self.deployer)
    var database = DatabaseSpecification(name: "db", zones: ["zone-a"], owner: "db")
    database.backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    database.backup?.passphraseSecret = "phrase"
    manager.decide(.secret(.create(Self.secret("phrase", version: "its-hash"), replaces: false)))
    #expect(manager.decide(.deploy(Stack(name: "shop", databases: [database]))).outcome == .accepted)
    database.replaceSecretsByPlaceholders()
    let planned = JSON.text(Stack(name: "shop", databases: [database]))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      let stack = try await client.ask("/v1/stacks/shop").text
      #expect(stack.contains("/backups") && !stack.contains("hunter2"))
      let body = #"{"requestID": "\#(RequestID.random().hexadecimal)", "intent": {"deploy": \#(stack)}}"#
      #expect(try await client.ask("/v1/intents", post: body).text.contains("unchanged"))
      #expect(try await client.ask("/v1/plan", post: planned).status == 200)
      let secrets = try await client.ask("/v1/secrets").text
      #expect(secrets.contains("phrase") && !secrets.contains("its-hash"))
    }
  }

  @Test("a deployer's rollback that is sent again is answered, though a second one is forbidden")
  func repeatedRequest() async throws {
    let manager = Self.manager(Self.deployer)
    var privileged = FakeManager.webStack()
    privileged.services[0].template.addedCapabilities = ["SYS_ADMIN"]
    manager.decide(.rollout(Self.web, revision: manager.decide(.deploy(privileged)).index, .completed))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      let body = Self.request(.rollBack(Self.web))
      #expect(try await client.ask("/v1/intents", post: body).status == 200)
      let revision = await manager.view().state.services[Self.web]?.revision ?? 0
      manager.decide(.rollout(Self.web, revision: revision, .completed))
      #expect(try await client.ask("/v1/intents", post: body).text.contains(#""repeated":true"#))
      #expect(try await client.ask("/v1/intents", post: Self.request(.rollBack(Self.web))).status == 403)
    }
  }

  @Test("large placeholders are refused", arguments: [Grant.admin, deployer])
  func largePlaceholders(grant: Grant) async throws {
    let manager = Self.manager(grant)
    var stack = FakeManager.webStack()
    stack.services[0].labels = [Setting("big", String(repeating: "x", count: 50_000))]
    stack.services[0].template.hostname = String(repeating: "{{.Service.Labels}}", count: 10)
    let requests = [("/v1/plan", JSON.text(stack)), ("/v1/intents", Self.request(.deploy(stack)))]
    try await OperatorServerTests.withOperator(manager) { client async throws in
      for (path, body) in requests {
        #expect(try await client.ask(path, post: body).text.contains("more than 256 KiB"), "\(path)")
      }
      #expect(await manager.view().state.services[Self.web]?.specification.labels == [])
    }
  }

  @Test("a manager seals an export if it is asked to", arguments: [false, true])
  func sealedExport(isSealed: Bool) async throws {
    try await OperatorServerTests.withOperator(Self.manager(.admin)) { client async throws in
      let answer = try await client.ask("/v1/export?sealed=\(isSealed)")
      #expect(answer.status == 200 && answer.text.contains("ciphertext") == isSealed)
    }
  }

  @Test("a manager that cannot read a repository does not call a new passphrase wrong")
  func uncheckedPassphrase() async throws {
    let manager = Self.manager(.admin)
    var database = DatabaseSpecification(name: "db", zones: ["zone-a"], owner: "db")
    database.backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    manager.decide(.deploy(Stack(name: "shop", databases: [database])))
    for mode in [Database.Mode.initializing(primary: "a"), .solo(primary: "a")] {
      let epoch = await manager.view().state.databases["db"]?.epoch ?? 0
      manager.decide(
        .database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
    let run = manager.decide(.backup("db", .begin(BackupRequest(.backup)))).index
    #expect(
      manager.decide(.backup("db", .finish(run: run, BackupOutcome(.succeeded, "")))).outcome == .accepted)
    database.backup?.passphrase = "another"
    let body = Self.request(.deploy(Stack(name: "shop", databases: [database])))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      let text = try await client.ask("/v1/intents", post: body).text
      #expect(text.contains("could not be checked") && text.contains("--manager"), "\(text)")
    }
  }

  @Test("a deployer's intent that the state refuses is answered with the reason")
  func refusedByState() async throws {
    let manager = Self.manager(Self.deployer)
    try await OperatorServerTests.withOperator(manager) { client async throws in
      let answer = try await client.ask("/v1/intents", post: Self.request(.rollBack(Self.web)))
      #expect(answer.status == 409 && answer.text.contains("no earlier version"))
    }
  }
}
