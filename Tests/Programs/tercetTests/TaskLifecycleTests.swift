import APIDocuments
import Cluster
import FakeManager
import Foundation
import Manager
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("Orphans, hung tasks and tasks that stop first, as commands show them", .timed(.clients))
struct TaskLifecycleTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private static let scheduler = Service(name: "web", template: TaskTemplate(image: "web:1"))

  private let manager = FakeManager()

  private func deploy(_ stack: Stack) async -> [DesiredTask] {
    manager.registerNodes()
    manager.decide(.deploy(stack))
    await manager.place(Self.web)
    await manager.reportTasks(.serving)
    return await manager.view().state.tasks(of: Self.web)
  }

  private func reader() async -> ViewReader { ViewReader(await manager.view()) }

  private func reportUnhealthy(_ task: DesiredTask, isHung: Bool) {
    manager.updateReport(of: task.node) {
      $0.tasks[0].phase = .unhealthy
      $0.tasks[0].wasHealthy = true
      $0.tasks[0].isHung = isHung
    }
  }

  @Test("ps tells a busy task from a hung one, and lists an orphan apart from the tasks")
  func ps() async {
    let tasks = await deploy(FakeManager.webStack())
    reportUnhealthy(tasks[0], isHung: false)
    reportUnhealthy(tasks[1], isHung: true)
    var list = await reader().serviceList(ofStack: nil)
    #expect(list.services[0].tasks.map(\.hung) == [false, true] && list.orphans == nil)
    let text = Ps.table(list, now: 0).text
    #expect(text.contains("unhealthy, busy") && text.contains("unhealthy, hung"))

    manager.decide(.assign(remove: [tasks[1].id], add: []))
    list = await reader().serviceList(ofStack: "shop")
    #expect(list.services[0].tasks.count == 1 && list.orphans?.map(\.slot) == [2])
    #expect(Ps.table(list, now: 0).text.contains("stopping, hung"))
    #expect(await reader().status.services[0].orphans == 1)
    #expect(await reader().serviceList(ofStack: "other").orphans == nil)
  }

  @Test("an orphan on a node of an earlier release is listed, also after its service is removed")
  func releasedNode() async {
    let tasks = await deploy(FakeManager.webStack(replicas: 1))
    manager.updateReport(of: tasks[0].node) { $0.tasks[0].identity = nil }
    manager.decide(.assign(remove: [tasks[0].id], add: []))
    let list = await reader().serviceList(ofStack: "shop")
    #expect(list.orphans?.map(\.service) == ["shop/web"])
    #expect(Ps.table(list, now: 0).text.contains("removed, still serving"))
    manager.decide(.remove(stack: "shop"))
    #expect(await reader().serviceList(ofStack: nil).orphans?.map(\.container) == [tasks[0].containerName])
  }

  @Test(
    "a drain announces a task that stops first, and waits for its replacement but not for a broken service")
  func drain() async {
    let old = await deploy(Stack(name: "shop", services: [Self.scheduler]))[0]
    manager.decide(.deploy(FakeManager.webStack("other")))
    let tasks = InterruptedTask.all(on: "a", among: await reader().services())
    let announcement =
      "shop/web stops before its replacement starts, because it listens on no port; it is down until the new task is ready"
    #expect(tasks.map(\.announcement) == [announcement])
    let goal = DrainGoal(
      index: manager.decide(.drain(node: "a")).index, node: "a", managers: ["a", "b", "c"], interrupted: tasks
    )
    func progress(with phase: TaskReport.Phase) async -> tercet.Progress {
      await manager.reportTasks(phase)
      return goal.progress(in: await reader().progress(ofStack: nil))
    }
    manager.decide(.assign(remove: [old.id], add: []))
    #expect(
      await progress(with: .starting)
        == .halted("shop/web has stopped, and its replacement has no place yet; see `tercet ps`"))
    manager.decide(
      .assign(remove: [], add: [Assignment(service: Self.web, slot: 1, node: "b", revision: old.revision)]))
    #expect(await progress(with: .starting) == .moving)
    #expect(
      await progress(with: .unhealthy)
        == .halted("shop/web has stopped, and its replacement does not work; see `tercet ps`"))
    #expect(await progress(with: .serving) == .done)
  }

  @Test("a drain announces no task that listens, and awaits no replacement of a task that did not work")
  func drainWithoutWait() async {
    _ = await deploy(Stack(name: "shop", services: [Self.scheduler]))
    manager.updateReport(of: "a") { $0.tasks[0].listensOnPort = true }
    #expect(InterruptedTask.all(on: "a", among: await reader().services()).isEmpty)
    await manager.reportTasks(.unhealthy)
    let report = await reader().progress(ofStack: nil)
    #expect(InterruptedTask.all(on: "a", among: report.services).map { $0.progress(in: report) } == [.done])
  }

  @Test("a newly recorded order replaces no task, and a plan shows it only for a single replica")
  func writtenOrder() async {
    var stack = Stack(name: "shop", services: [Self.scheduler])
    let tasks = await deploy(stack)
    stack.services[0].update.isStopFirstWritten = true
    let changes = Plan(from: stack.withoutWrittenOrder, to: stack).changes
    #expect(changes.count == 1 && changes[0].keys.isEmpty && changes[0].downtime == nil)
    #expect(changes[0].effect?.hasPrefix("no task is replaced") == true)

    manager.decide(.deploy(stack))
    let status = await reader().services()[0]
    #expect(
      status.revision == tasks[0].revision && status.rollout == nil && status.stopsFirst == .writtenOrder)

    stack.services[0].mode = .replicated(2)
    #expect(Plan(from: stack.withoutWrittenOrder, to: stack).isEmpty)
  }

  @Test("JSON has the key of the written order only if it is true")
  func writtenOrderInJSON() throws {
    var service = Self.scheduler
    service.update.isStopFirstWritten = true
    for policy in [service.update, .update] {
      let json = try JSONEncoder().encode(policy)
      #expect(try JSONDecoder().decode(UpdatePolicy.self, from: json) == policy)
      #expect(
        String(decoding: json, as: UTF8.self).contains("isStopFirstWritten") == policy.isStopFirstWritten)
    }
  }
}
