import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("Waiting for jobs", .timed(.clients))
struct JobGoalTests {
  @Test(
    "a deploy and a drain wait for a running job, and the deploy fails with it", arguments: [true, false])
  func waits(succeeds: Bool) async throws {
    let manager = FakeManager()
    func progress(_ goal: some Goal) async -> Progress {
      goal.progress(in: ViewReader(await manager.view()).progress(ofStack: nil))
    }
    let name = ServiceName(stack: "shop", service: "migrate")
    var service = Service(name: "migrate", template: TaskTemplate(image: "shop:1"))
    service.job = Job(runsOnDeploy: true)
    manager.registerNodes()
    let index = manager.decide(.deploy(Stack(name: "shop", services: [service]))).index
    manager.decide(
      .job(name, .start(run: 1, [Assignment(service: name, slot: 1, node: "a", revision: index)])))
    await manager.reportTasks(.serving)
    let deploy = ServicesGoal(index: index, names: ["shop/migrate"])
    let drain = DrainGoal(
      index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"])
    #expect(await progress(deploy) == .moving)
    #expect(await progress(drain) == .moving)

    await manager.reportTasks(.ended(succeeded: succeeds, message: ""))
    let task = try #require(await manager.view().state.tasks.keys.first)
    manager.decide(.job(name, .endTask(task, succeeds ? .succeeded : .failed, message: "")))
    manager.decide(
      .job(name, .finish(run: 1, succeeds ? .succeeded : .failed, reason: succeeds ? "" : "code 3")))
    let failure = "job shop/migrate: run 1 failed: code 3"
    #expect(await progress(drain) == .done)
    #expect(
      await progress(deploy)
        == (succeeds ? .done : .failed(failure + "; see `tercet job logs shop/migrate --run 1`")))
    #expect(ViewReader(await manager.view()).status.problems.contains(failure) != succeeds)
  }

  @Test("a deploy fails with a command before the update, also one that an earlier deploy has asked for")
  func updateCommand() async {
    let manager = FakeManager()
    var service = Service(name: "web", template: TaskTemplate(image: "shop:1"))
    service.updateCommands = UpdateCommands(before: ["migrate"], after: ["upgrade"])
    let stack = Stack(name: "shop", services: [service])
    manager.registerNodes()
    manager.decide(.deploy(stack))
    let goal = DeployGoal(
      services: ServicesGoal(index: manager.decide(.deploy(stack)).index, names: ["shop/web"]), databases: [],
      commands: UpdateCommandGoal.all(in: stack))
    #expect(goal.progress(in: ViewReader(await manager.view()).progress(ofStack: nil)) == .moving)
    manager.decide(
      .job(
        ServiceName(stack: "shop", service: "web-before-update"), .finish(run: 1, .failed, reason: "code 3")))
    let failure =
      "no task of the new shop/web has started: its `tercet.before-update` did not succeed: run 1 failed: code 3"
    #expect(goal.progress(in: ViewReader(await manager.view()).progress(ofStack: nil)) == .failed(failure))
  }
}
