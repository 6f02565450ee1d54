import Cluster
import Manager
import ManagerSubject
import Testing
import Timing

@Suite("A job's container starts once")
struct JobContainerTests {
  private static let name = ServiceName(stack: "shop", service: "pack")
  private var subject: Subject
  private let task: DesiredTask

  init() throws {
    var node = Subject.described("a")
    node.runsContainers = true
    var service = Service(name: "pack", template: TaskTemplate(image: "shop:1"))
    service.job = Job(runsOnDeploy: true)
    subject = Subject(managers: 3, node: node)
    subject.commit(.register(node), .deploy(Stack(name: "shop", services: [service])))
    let revision = try #require(subject.manager.state.services[Self.name]).revision
    subject.commit(
      .job(
        Self.name, .start(run: 1, [Assignment(service: Self.name, slot: 1, node: "a", revision: revision)])))
    task = try #require(subject.manager.state.tasks.values.first)
    subject.step(.observed(.containers([])))
    #expect(subject.actions.count == 1)
    subject.finishActions()
    _ = subject.takeActions()
  }

  @Test(
    "a container that is removed before the log has its result is not created again",
    arguments: [
      (ContainerObservation.Condition.exited(code: 0, outOfMemory: false, message: ""), true),
      (.running, false),
    ])
  mutating func pruned(condition: ContainerObservation.Condition, succeeded: Bool) {
    let container = ContainerObservation(
      task: task.id, identity: task.identity, name: task.containerName, container: "0", condition: condition,
      health: .unchecked)
    subject.step(.observed(.containers([container])))
    subject.step(.observed(.containers([])))
    subject.pass(.seconds(15))
    #expect(subject.takeActions().isEmpty)
    let message: FailureText = succeeded ? "ended with code 0" : "its container was removed"
    #expect(subject.report?.tasks.map(\.phase) == [.ended(succeeded: succeeded, message: message)])
  }
}
