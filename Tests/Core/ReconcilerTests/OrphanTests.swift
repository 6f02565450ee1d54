import Cluster
import Manager
import ManagerSubject
import Testing
import Timing
import WireFormat

@Suite("Containers orphaned while their node was away keep serving until enough others do")
struct OrphanTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private var subject = Subject(managers: 3)
  private var isBalanced = false

  /// Node `a` or `b`, that runs containers.
  private func node(_ name: String) -> NodeDescription {
    var node = Subject.described(name)
    node.runsContainers = true
    node.runsBalancer = isBalanced
    return node
  }

  /// Nobody is heard for so long that this node counts as lost.
  private mutating func beAway() {
    subject.hears = nil
    subject.pass(.seconds(3))
  }

  private func deployment(_ change: (inout Service) -> Void) -> Intent {
    var service = Service(
      name: "web", template: TaskTemplate(image: "shop:1"), mode: .replicated(3),
      update: UpdatePolicy(order: .startFirst))
    if isBalanced { service.template.ports = [Port(target: 8080, published: 80)] }
    change(&service)
    return .deploy(Stack(name: "shop", services: [service]))
  }

  /// Three tasks of the service run on node a, and serve.
  private mutating func serve(_ change: (inout Service) -> Void = { _ in }) -> [DesiredTask] {
    subject = Subject(managers: 3, node: node("a"))
    subject.commit(.register(node("a")), .register(node("b")), deployment(change))
    let tasks = assign(3, to: "a")
    see(tasks)
    subject.finishActions()
    seeServing(tasks)
    return tasks
  }

  /// So many more tasks; returns them.
  private mutating func assign(_ count: Int, to node: String, inPlaceOf old: [DesiredTask] = [])
    -> [DesiredTask]
  {
    let known = Set(subject.manager.state.tasks.keys)
    let revision = subject.manager.state.services[Self.web]!.revision
    subject.commit(
      .assign(
        remove: old.map(\.id),
        add: (1...count).map { Assignment(service: Self.web, slot: $0, node: node, revision: revision) }))
    return subject.manager.state.tasks(on: node).filter { !known.contains($0.id) }
  }

  /// These run on node a, and nothing else does.
  private mutating func see(_ tasks: [DesiredTask], starting: [DesiredTask] = []) {
    let containers = (tasks + starting).map { task in
      var container = ContainerObservation(
        task: task.id, identity: task.identity, name: task.containerName, container: "0", condition: .running,
        health: starting.contains(task) ? .starting : .healthy)
      container.address = "172.17.0.2"
      // One that starts again begins anew.
      container.startedMilliseconds = starting.contains(task) ? 2 : 1
      return container
    }
    subject.step(.observed(.containers(containers)))
  }

  /// The load balancer finds that these are up.
  private mutating func seeServing(_ tasks: [DesiredTask]) {
    guard isBalanced else { return }
    let servers = tasks.map { TaskServer(task: $0.id, published: 80, target: 8080) }
    subject.step(.observed(.balancer(BalancerObservation(serving: servers))))
  }

  /// Node b says for a second how these of its tasks are.
  private mutating func hear(
    _ tasks: [DesiredTask], _ phase: TaskReport.Phase = .serving, sequence: UInt64 = 1
  ) {
    for half in 0...1 as ClosedRange<UInt64> {
      var report = Report(
        description: node("b"), process: 2, sequence: sequence * 2 + half,
        appliedIndex: subject.manager.state.appliedIndex)
      report.tasks = tasks.map { task in
        var seen = TaskReport(task: task.id, name: task.containerName, phase: phase)
        // An orphan's report names no container.
        if subject.manager.state.tasks.has(task.id) { seen.container = "0" }
        return seen
      }
      subject.receive(.report(report), .understands(.current), from: 2)
      subject.pass(.milliseconds(500))
    }
  }

  private var removed: [TaskID] {
    subject.performed.compactMap { if case .removeTask(let task, _, _) = $0.action { task } else { nil } }
  }

  /// The tasks that the load balancer was told of last, by age.
  private var balanced: [TaskID] {
    for case .balance(let balancing) in subject.performed.reversed().map(\.action) {
      return balancing.taskServers.filter { $0.target == 8080 }.map(\.task).sorted()
    }
    return []
  }

  @Test("until what was started in their place on the same node serves, one for one")
  mutating func sameNode() {
    let old = serve()
    beAway()
    let new = assign(3, to: "a", inPlaceOf: old)
    subject.pass(.seconds(3))
    subject.finishActions()
    see(old, starting: new)
    subject.pass(.seconds(60))
    #expect(removed.isEmpty)
    see(old + [new[0]], starting: Array(new[1...]))
    #expect(removed == [old[0].id])
    see(old + new)
    #expect(removed.sorted() == old.map(\.id).sorted())
  }

  @Test("until the desired tasks serve elsewhere, according to recent reports")
  mutating func elsewhere() {
    let old = serve()
    beAway()
    let new = assign(3, to: "b", inPlaceOf: old)
    subject.pass(.seconds(3))
    subject.pass(.seconds(5))
    #expect(removed.isEmpty)
    hear(Array(new[...0]))
    #expect(removed.count == 1)
    hear(new, sequence: 2)
    #expect(removed.count == 3)
  }

  @Test("what another node said before it fell silent does not count")
  mutating func silent() {
    let old = serve()
    hear(assign(3, to: "b"))
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    subject.pass(.seconds(3))
    subject.pass(.seconds(60))
    #expect(removed.isEmpty)
    hear([], sequence: 2)
    #expect(removed.isEmpty)
    hear(subject.manager.state.tasks(on: "b"), sequence: 3)
    #expect(removed == old.map(\.id))
  }

  @Test("the newest of the whole cluster's, and no more than are missing: all could keep each other for ever")
  mutating func shared() {
    let old = serve { $0.update.order = .stopFirst }
    let newer = assign(1, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id) + newer.map(\.id), add: []))
    subject.pass(.seconds(3))
    #expect(removed == [old[0].id])
    hear(newer)
    #expect(removed == [old[0].id, old[1].id])
  }

  @Test("but none that another node spoke of before it knew: that was a task, and goes with it")
  mutating func abandonedElsewhere() {
    let old = serve { $0.update.order = .stopFirst }
    let first = assign(1, to: "b")
    let second = assign(1, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    subject.pass(.seconds(2))
    hear(first + second)
    hear(first + second, sequence: 2)
    #expect(removed == [old[0].id, old[1].id], "one place is filled, and one may be empty")
    subject.commit(.assign(remove: first.map(\.id), add: []))
    #expect(removed == [old[0].id, old[1].id], "the newest orphan is the other node's, and goes")
  }

  @Test("and a task that takes over counts with the one whose place it takes")
  mutating func takeover() {
    let old = serve()
    let first = assign(2, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    let second = assign(1, to: "b")
    subject.pass(.seconds(2))
    hear(first + second)
    hear(first + second, sequence: 2)
    #expect(removed == [old[0].id, old[1].id])
  }

  @Test("of a global service until the node's own task works, whatever serves on elsewhere")
  mutating func global() {
    let old = serve { $0.mode = .global }
    let retained = assign(1, to: "b")
    let elsewhere = assign(1, to: "b")
    beAway()
    let new = assign(1, to: "a", inPlaceOf: old + retained)
    subject.pass(.seconds(2))
    hear(retained + elsewhere)
    hear(retained + elsewhere, sequence: 2)
    #expect(removed == [old[0].id, old[1].id])
    // While the others take the node for lost, it does so too.
    subject.commit(.health(node: "a", .lost))
    subject.pass(.seconds(1))
    #expect(removed == [old[0].id, old[1].id])
    subject.commit(.health(node: "a", .ready))
    see([old[2]] + new)
    subject.pass(.seconds(1))
    #expect(removed == old.map(\.id))
  }

  @Test("of a global service that stops first not at all: the two may not bear each other")
  mutating func globalStopFirst() {
    let old = serve {
      $0.mode = .global
      $0.update.order = .stopFirst
    }
    beAway()
    _ = assign(1, to: "a", inPlaceOf: old)
    subject.pass(.seconds(3))
    #expect(removed == old.map(\.id))
  }

  @Test("with their traffic, and without it for good once the load balancer has left them out")
  mutating func traffic() {
    isBalanced = true
    let old = serve()
    #expect(balanced == old.map(\.id))
    subject.finishActions()
    beAway()
    let new = assign(3, to: "a", inPlaceOf: old)
    subject.pass(.seconds(3))
    subject.finishActions()
    see(old, starting: new)
    subject.finishActions()
    #expect(balanced == old.map(\.id))
    // Told anew, it checks all servers anew.
    seeServing([])
    subject.pass(.seconds(1))
    #expect(balanced == old.map(\.id))
    see(old + new)
    subject.finishActions()
    #expect(balanced == (old + new).map(\.id))
    #expect(removed.isEmpty, "nothing reaches the new ones yet")
    seeServing(old + new)
    #expect(balanced == new.map(\.id))
    #expect(removed.isEmpty, "the load balancer has not left them out yet")
    subject.finishActions()
    #expect(removed.isEmpty, "their last requests are not answered yet")
    subject.finishActions()
    #expect(removed == old.map(\.id))
    // They may be ending: that the new ones fail does not bring them back.
    see(old, starting: new)
    #expect(balanced.isEmpty)
  }

  @Test("but not once their drain has begun, even if they are needed again before it ends")
  mutating func neededDuringDrain() {
    isBalanced = true
    let old = serve { $0.template.ports = [] }
    subject.finishActions()
    beAway()
    let new = assign(3, to: "a", inPlaceOf: old)
    subject.pass(.seconds(3))
    subject.finishActions()
    see(old + new)
    see(old, starting: new)
    #expect(removed.isEmpty)
    subject.finishActions()
    #expect(removed == old.map(\.id))
  }

  @Test("behind a load balancer that does not answer, too, where they count for nobody else")
  mutating func deadBalancer() {
    isBalanced = true
    let old = serve()
    subject.finishActions()
    beAway()
    let phases = { (subject: Subject) in
      subject.report?.tasks
        .map(\.phase)
    }
    subject.commit(.assign(remove: old.map(\.id), add: []))
    subject.pass(.seconds(3))
    #expect(phases(subject) == [.serving, .serving, .serving])
    subject.step(.observed(.unavailable(.balancer, reason: "HAProxy is away")))
    #expect(phases(subject) == [.starting, .starting, .starting])
    #expect(balanced == old.map(\.id))
    subject.pass(.seconds(5))
    #expect(removed.isEmpty)
  }

  @Test("what was said before its node fell silent, and is heard only when this one is back, does not count")
  mutating func heardLate() {
    let old = serve()
    let new = assign(3, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    hear(new)
    subject.pass(.milliseconds(1_400))
    #expect(removed.isEmpty)
    hear(new, sequence: 2)
    #expect(removed == old.map(\.id))
  }

  @Test(
    "what a node said counts for a second: one that is dead is not known to be lost before two have passed")
  mutating func heardBeforeItDied() {
    let old = serve()
    let new = assign(3, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    subject.pass(.seconds(1))
    hear(new)
    subject.pass(.milliseconds(1_480))
    #expect(removed.isEmpty)
    hear(new, sequence: 2)
    #expect(removed == old.map(\.id))
  }

  @Test("for as long as the node is not in touch: it cannot know the desired state")
  mutating func cutOff() {
    let old = serve()
    let new = assign(3, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    subject.pass(.seconds(1))
    beAway()
    hear(new)
    hear(new, sequence: 2)
    #expect(removed.isEmpty)
    subject.hears = 3
    subject.pass(.seconds(2))
    hear(new, sequence: 3)
    hear(new, sequence: 4)
    #expect(removed == old.map(\.id))
  }

  @Test("also when the manager itself was restarted: the load balancer tells which of them it has")
  mutating func restarted() {
    isBalanced = true
    let old = serve()
    var again = Subject(managers: 3, node: node("a"))
    swap(&subject, &again)
    subject.commit(.register(node("a")), .register(node("b")), deployment { _ in })
    _ = assign(3, to: "b", inPlaceOf: assign(3, to: "a"))
    seeServing(Array(old[1...]))
    see(old)
    #expect(balanced == old[1...].map(\.id))
    subject.finishActions()
    #expect(removed.isEmpty, "it is being drained")
    subject.finishActions()
    #expect(removed == [old[0].id])
  }

  @Test(
    "after a restart also on a former container port, but only behind the published port that led there",
    arguments: [80, 81])
  mutating func restartedAfterPortChange(published: Int) {
    isBalanced = true
    let old = serve()
    subject = Subject(managers: 3, node: node("a"))
    subject.commit(.register(node("a")), .register(node("b")), deployment { _ in })
    _ = assign(3, to: "a")
    subject.commit(deployment { $0.template.ports = [Port(target: 9090, published: published)] })
    _ = assign(3, to: "b", inPlaceOf: old)
    seeServing(old)
    see(old)
    let expected = published == 80 ? old.map(\.id) : []
    #expect(balanced == expected)
    subject.finishActions()
    subject.pass(.seconds(3))
    subject.finishActions()
    #expect(balanced == expected)
    #expect(removed.isEmpty == (published == 80))
  }

  @Test("but no cache: it would miss the purges")
  mutating func caches() {
    let old = serve { $0.labels = [Setting(Service.cacheLabel, "6082")] }
    beAway()
    _ = assign(3, to: "b", inPlaceOf: old)
    subject.pass(.seconds(3))
    #expect(removed == old.map(\.id))
  }

  @Test("for the time that the manager lives through: a machine that was suspended has not waited")
  mutating func suspended() {
    let old = serve()
    beAway()
    _ = assign(3, to: "b", inPlaceOf: old)
    subject.pass(.seconds(10))
    subject.now = subject.now + .seconds(1_446)
    subject.pass(.seconds(280))
    #expect(removed.isEmpty)
    subject.pass(.seconds(20))
    #expect(removed == old.map(\.id))
  }

  @Test("but for five minutes at most, and not when it was in touch: the leader has seen that others serve")
  mutating func bounded() {
    var old = serve()
    for _ in 1...10 {
      subject.pass(.milliseconds(300))
      subject.commit()
    }
    _ = assign(3, to: "b", inPlaceOf: old)
    #expect(removed == old.map(\.id))

    old = serve()
    beAway()
    _ = assign(3, to: "b", inPlaceOf: old)
    subject.pass(.seconds(3))
    subject.pass(.seconds(296))
    #expect(removed.isEmpty)
    subject.pass(.seconds(3))
    #expect(removed == old.map(\.id))
  }

  @Test("but not where they keep a port of the node from a desired task")
  mutating func hostPorts() {
    let old = serve { $0.template.ports = [Port(target: 80, published: 80, mode: .host)] }
    beAway()
    _ = assign(3, to: "a", inPlaceOf: old)
    subject.pass(.seconds(3))
    #expect(removed == old.map(\.id))
  }

  @Test(
    "and no more than are desired: scaled down, removed, or with a policy that lets some be missing")
  mutating func fewerDesired() {
    var old = serve()
    beAway()
    subject.commit(.scale(Self.web, replicas: 1), .assign(remove: old[1...].map(\.id), add: []))
    subject.pass(.seconds(3))
    #expect(removed == old[1...].map(\.id))

    old = serve()
    beAway()
    subject.commit(.remove(stack: "shop"))
    subject.pass(.seconds(3))
    #expect(removed == old.map(\.id))

    old = serve { $0.update.order = .stopFirst }
    beAway()
    _ = assign(3, to: "b", inPlaceOf: old)
    subject.pass(.seconds(3))
    #expect(removed == [old[0].id])

    old = serve {
      $0.update.order = .stopFirst
      $0.update.parallelism = 0
    }
    beAway()
    subject.commit(.scale(Self.web, replicas: 1))
    subject.pass(.seconds(3))
    let new = assign(3, to: "b", inPlaceOf: old)
    hear(new)
    subject.pass(.seconds(1))
    hear(new, sequence: 2)
    #expect(removed == old.map(\.id))
  }

  @Test(
    "what has ended counts as working when it is not to run again",
    arguments: [
      (RestartPolicy.Condition.none, false, true), (.onFailure, true, true), (.onFailure, false, false),
      (.any, true, false),
    ])
  mutating func ended(condition: RestartPolicy.Condition, succeeded: Bool, works: Bool) {
    let old = serve { $0.restart.condition = condition }
    let new = assign(3, to: "b")
    beAway()
    subject.commit(.assign(remove: old.map(\.id), add: []))
    subject.pass(.seconds(3))
    hear(new, .ended(succeeded: succeeded, message: ""))
    #expect(removed == (works ? old.map(\.id) : []))
  }

  @Test("and never in the place of another service, whose name theirs begins with")
  mutating func names() {
    let old = serve()
    var blue = Service(name: "web.blue", template: TaskTemplate(image: "blue:1"), mode: .replicated(1))
    blue.update = UpdatePolicy(order: .startFirst)
    let name = ServiceName(stack: "shop", service: "web.blue")
    var web = blue
    web.name = "web"
    web.mode = .replicated(3)
    subject.commit(.deploy(Stack(name: "shop", services: [web, blue])))
    let revision = subject.manager.state.services[name]!.revision
    subject.commit(
      .assign(remove: [], add: [Assignment(service: name, slot: 1, node: "a", revision: revision)]))
    let other = subject.manager.state.tasks(on: "a").filter { $0.service == name }
    see(old + other)
    subject.finishActions()
    beAway()
    subject.commit(.scale(name, replicas: 0), .assign(remove: (old + other).map(\.id), add: []))
    subject.pass(.seconds(3))
    #expect(removed == other.map(\.id))
  }
}
