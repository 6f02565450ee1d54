import Cluster
import Manager
import ManagerSubject
import Raft
import Testing

@Suite("The edits of `docker stack deploy`")
struct PostponedPassTests {
  private var subject: Subject
  private var token: UInt64 = 0

  init() {
    var node = Subject.described("a")
    node.runsContainers = true
    subject = Subject(managers: 1, node: node)
    subject.step(.observed(.containers([])))
    subject.pass(.seconds(5))
  }

  private mutating func write(_ name: String, in deployment: UInt64?) {
    let service = Service(name: name, template: TaskTemplate(image: "web"))
    var edit = Edit(.service(service, stack: "shop", login: nil, restarts: false))
    edit.deployment = deployment
    token += 1
    subject.submit(.edit(edit), token: token)
  }

  private var placed: [String] { subject.manager.state.tasks.values.map(\.service.service).sorted() }

  @Test("they are answered at once, and share one pass within 200 ms")
  mutating func shared() {
    write("one", in: 1)
    write("two", in: 1)
    #expect(subject.answers.count == 2)
    #expect(placed.isEmpty)
    subject.pass(.milliseconds(200))
    #expect(placed == ["one", "two"])
  }

  @Test("any other edit has its pass at once, which covers them too")
  mutating func broughtForward() {
    write("one", in: 1)
    write("two", in: nil)
    #expect(placed == ["one", "two"])
  }
}
