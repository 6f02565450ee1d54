import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@Suite("The output in a failure", .timed(.clients))
struct FailureOutputTests {
  private static let job = UpdateCommands.Stage.before.job(of: ServiceName(stack: "shop", service: "web"))
  private static let deployer = Grant(.deployer, stacks: ["shop", "data"])
  private let manager = FakeManager.withDatabase()

  /// Runs a `tercet.before-update` on a.
  private func runCommand(_ phase: JobTask.Phase, message: FailureText = "") async throws -> TaskID {
    var stack = FakeManager.webStack()
    stack.services[0].template.environment = [Setting("PASSWORD", "hunter2")]
    stack.services[0].updateCommands = UpdateCommands(before: ["migrate"])
    manager.decide(.deploy(stack))
    let revision = try #require(await manager.view().state.services[Self.job]?.revision)
    let assignment = Assignment(service: Self.job, slot: 1, node: "a", revision: revision)
    manager.decide(.job(Self.job, .start(run: 1, [assignment])))
    let task = try #require(await manager.view().state.tasks(of: Self.job).first?.id)
    manager.decide(.job(Self.job, .endTask(task, phase, message: message)))
    return task
  }

  @Test(
    "a worker masks its failed update command's output, and gives none that it cannot mask",
    arguments: [JobTask.Phase.failed, .succeeded])
  func worker(phase: JobTask.Phase) async throws {
    let task = try await runCommand(phase)
    let projection = WorkerProjection(await manager.view().state)
    let lines = ["a", "b"].map { projection.state(for: $0).maskedOutput("got hunter2", of: task) }
    #expect(lines == [phase == .failed ? "got ***" : nil, nil])
  }

  @Test(
    "a deployer reads why its job and its restore failed, and a viewer does not",
    arguments: [deployer, Grant(.viewer)])
  func disclosure(grant: Grant) async throws {
    let failure: FailureText = "it failed: \(quoting: "printed")"
    _ = try await runCommand(.failed, message: failure)
    manager.decide(.job(Self.job, .finish(run: 1, .failed, reason: .other(failure))))
    var stack = FakeManager.databaseStack()
    stack.databases[0].backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    manager.decide(.deploy(stack))
    let restore = manager.decide(.backup("plone", .begin(BackupRequest(.restore)))).index
    manager.decide(.backup("plone", .finish(run: restore, BackupOutcome(.failed, failure))))
    let status = ViewReader(await manager.view(), grant: grant).status
    let run = status.jobs?.first?.last
    for text in [run?.reason, run?.tasks.first?.message, status.databases[0].lastRestore?.message] {
      #expect(
        FailureText(text ?? "").summary == "it failed: "
          + (grant.role == .viewer ? "[output hidden]" : "printed"))
    }
  }

  @Test("a mask confirms no deployer's guess of a backup's key")
  func guess() async throws {
    var stack = FakeManager.databaseStack()
    stack.databases[0].backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    stack.databases[0].backup?.passphrase = "hunter2"
    manager.decide(.deploy(stack))
    let text = FailureText("\(quoting: "hunter1 hunter2")")
    let state = await manager.view().state
    #expect(text.disclosed(to: Self.deployer, in: state) == "hunter1 hunter2")
    #expect(text.disclosed(to: .admin, in: state) == "hunter1 ***")
  }

  @Test("a stack and an export keep text that looks like a quote", arguments: ["stacks/shop", "export"])
  func verbatim(path: String) async throws {
    var stack = FakeManager.webStack()
    stack.services[0].labels = [Setting("note", FailureText("\(quoting: "secret")").encoded)]
    manager.decide(.deploy(stack))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      #expect(try await client.ask("/v1/\(path)").text.contains("\u{fff9}secret\u{fffb}"))
    }
  }

  @Test("a shortened quote does not hide the remedy after it")
  func shortened() {
    for count in 0...16 {
      let text = FailureText("it: \(quoting: "printed") so").shortened(to: count)
      #expect((text + "; retry").summary.hasSuffix("; retry"), "\(count)")
    }
  }
}
