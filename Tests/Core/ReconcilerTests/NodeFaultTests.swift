import Cluster
import Manager
import ManagerSubject
import Testing
import Timing

@Suite("A node's own faults")
struct NodeFaultTests {
  @Test(
    "a refused launch is reported for two minutes, and a failed one is not",
    arguments: [(ActionResult.refused("the disk is full"), true), (.failed("no such image"), false)])
  func launch(result: ActionResult, isFault: Bool) throws {
    var node = Subject.described("a")
    node.runsContainers = true
    let name = ServiceName(stack: "shop", service: "web")
    let service = Service(name: "web", template: TaskTemplate(image: "shop:1"))
    var subject = Subject(managers: 3, node: node)
    subject.commit(.register(node), .deploy(Stack(name: "shop", services: [service])))
    let revision = try #require(subject.manager.state.services[name]).revision
    subject.commit(
      .assign(remove: [], add: [Assignment(service: name, slot: 1, node: "a", revision: revision)]))
    subject.step(.observed(.containers([])))
    subject.finishActions(result)
    subject.pass(.seconds(100))
    #expect(subject.report?.refusedImages == (isFault ? ["shop:1"] : []))
    #expect(subject.report?.problems.map(\.code).contains(.nodeFailing) == isFault)
    subject.pass(.seconds(25))
    #expect(subject.report?.refusedImages == [])
  }
}
