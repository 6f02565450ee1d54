import Cluster
import Control
import Manager
import ManagerSubject
import Raft
import Testing
import WireFormat

@Suite("What a node does for what the log wants of it")
struct ReconcilerTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  /// Node a, that runs containers.
  private static var node: NodeDescription {
    var node = Subject.described("a")
    node.runsContainers = true
    return node
  }

  private var subject = Subject(managers: 3, node: Self.node)

  /// So many tasks on node a; returns them.
  private mutating func place(_ count: Int) -> [DesiredTask] {
    let service = Service(
      name: "web", template: TaskTemplate(image: "shop:1"), mode: .replicated(count))
    subject.commit(.register(Self.node), .deploy(Stack(name: "shop", services: [service])))
    let revision = subject.manager.state.services[Self.web]!.revision
    subject.commit(
      .assign(
        remove: [],
        add: (1...count).map { Assignment(service: Self.web, slot: $0, node: "a", revision: revision) }))
    return subject.manager.state.tasks(on: "a")
  }

  private func container(
    of task: DesiredTask, _ condition: ContainerObservation.Condition = .running
  ) -> ContainerObservation {
    ContainerObservation(
      task: task.id, identity: task.identity, name: task.containerName, container: "0", condition: condition,
      health: .unchecked)
  }

  private mutating func see(_ containers: [ContainerObservation]) {
    subject.step(.observed(.containers(containers)))
  }

  /// The tasks whose containers it asked to run since the last call.
  private mutating func launched() -> [TaskID] {
    subject.takeActions().compactMap {
      if case .runTask(let launch) = $0.action { launch.task.id } else { nil }
    }
  }

  @Test("nothing is done before the containers were seen, nor before a leader was heard of")
  mutating func notBefore() {
    see([])
    subject.pass(.seconds(3))
    #expect(subject.takeActions().isEmpty)
    subject = Subject(managers: 3, node: Self.node)
    _ = place(1)
    #expect(subject.takeActions().isEmpty)
    see([])
    #expect(subject.takeActions().count == 1)
  }

  @Test("a renamed service starts on its volume only after the old container has stopped")
  mutating func renamed() {
    subject.commit(.register(Self.node))
    var template = TaskTemplate(image: "shop:1")
    template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    var tasks: [DesiredTask] = []
    for name in ["old", "new"] {
      subject.commit(.deploy(Stack(name: "shop", services: [Service(name: name, template: template)])))
      let service = ServiceName(stack: "shop", service: name)
      let state = subject.manager.state
      subject.commit(
        .assign(
          remove: [],
          add: [Assignment(service: service, slot: 1, node: "a", revision: state.services[service]!.revision)]
        ))
      tasks += subject.manager.state.tasks(on: "a")
      see([container(of: tasks[0])])
    }
    #expect(launched().isEmpty)
    see([])
    #expect(launched() == [tasks[1].id])
  }

  @Test(
    "with stop-first, a task's successor starts on the volume only after the old container has stopped",
    arguments: [
      (UpdatePolicy.Order.stopFirst, false, 1, 1, true), (.stopFirst, false, 1, 2, true),
      (.stopFirst, false, 2, 1, true), (.stopFirst, false, 2, 2, false),
      (.stopFirst, true, 1, 1, false), (.startFirst, false, 1, 1, false),
    ])
  mutating func oneWriter(order: UpdatePolicy.Order, isReadOnly: Bool, replicas: Int, slot: Int, waits: Bool)
    throws
  {
    var template = TaskTemplate(image: "shop:1")
    template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    template.mounts[0].isReadOnly = isReadOnly
    var service = Service(
      name: "web", template: template, mode: .replicated(replicas), update: UpdatePolicy(order: order))
    service.placement.constraints = [Constraint(attribute: .hostname, isEqual: true, value: "a")]
    subject.commit(.register(Self.node), .deploy(Stack(name: "shop", services: [service])))
    let revision = subject.manager.state.services[Self.web]!.revision
    subject.commit(
      .assign(remove: [], add: [Assignment(service: Self.web, slot: slot, node: "a", revision: revision)]))
    let old = subject.manager.state.tasks(on: "a")[0]
    // Only the volume is in the way: the container listens on a port, and has not failed its check.
    var starting = container(of: old)
    starting.health = .starting
    starting.listeners = [ListeningSocket(address: try #require(IPAddress("0.0.0.0")), port: 80)]
    see([starting])

    subject.commit(
      .assign(remove: [old.id], add: [Assignment(service: Self.web, slot: 1, node: "a", revision: revision)]))
    let successor = subject.manager.state.tasks(on: "a")[0]
    let actions = subject.takeActions().map(\.action).filter { if case .volumes = $0 { false } else { true } }
    #expect(actions.contains(removal(of: old)))
    #expect(actions.count == (waits ? 1 : 2))
    see([container(of: old, .exited(code: 143, outOfMemory: false, message: ""))])
    #expect(launched() == (waits ? [successor.id] : []))
  }

  @Test("a task without a container is run once, and counts as starting until the engine has told")
  mutating func runOnce() {
    let task = place(1)[0]
    see([])
    let actions = subject.takeActions()
    #expect(actions.count == 1)
    see([])
    subject.pass(.seconds(5))
    #expect(subject.takeActions().isEmpty, "it is under way")
    subject.finish(actions[0].id, .done)
    subject.pass(.seconds(5))
    #expect(subject.takeActions().isEmpty, "it is done")
    #expect(phase(of: task) == .starting)
    see([container(of: task)])
    #expect(phase(of: task) == .serving)
  }

  private func phase(of task: DesiredTask) -> TaskReport.Phase? {
    subject.report?.tasks.first { $0.task == task.id }?.phase
  }

  @Test("a container that could not be made is reported with the reason, and left to the leader")
  mutating func launchFailure() {
    let task = place(1)[0]
    see([])
    subject.finish(subject.takeActions()[0].id, .failed("no such image"))
    subject.pass(.seconds(30))
    #expect(subject.takeActions().isEmpty)
    #expect(phase(of: task) == .ended(succeeded: false, message: "no such image"))
  }

  @Test("a container that ended stays until the log gives its task up")
  mutating func ended() {
    let task = place(1)[0]
    see([container(of: task, .exited(code: 3, outOfMemory: false, message: "exit code 3: boom"))])
    subject.pass(.seconds(5))
    #expect(subject.takeActions().isEmpty)
    #expect(phase(of: task) == .ended(succeeded: false, message: "exit code 3: boom"))
    subject.commit(.assign(remove: [task.id], add: []))
    let actions = subject.takeActions()
    #expect(actions.map(\.action) == [removal(of: task)])
  }

  private func removal(of task: DesiredTask) -> Action {
    .removeTask(
      task.id, containerName: task.containerName, stopGracePeriod: TaskTemplate(image: "").stopGracePeriod)
  }

  @Test("a failed action is an event with its resource, kind and reason")
  mutating func failureEvent() throws {
    let task = place(1)[0]
    see([])
    subject.finishActions(.failed("no such image"))
    let event = try #require(subject.events.last)
    #expect(event == ClusterEvent(.actionFailed, .container(task.containerName), reason: "no such image"))
    #expect(event.severity == .warning)
    #expect(event.description == "container \(task.containerName): no such image")
  }

  @Test("a failed action is tried again after 100 ms, then after twice as long each time up to 10 s")
  mutating func retries() {
    let task = place(1)[0]
    see([container(of: task)])
    subject.commit(.assign(remove: [task.id], add: []))
    subject.pass(.seconds(3))
    var waits: [Int] = []
    for _ in 1...9 {
      let actions = subject.takeActions()
      #expect(actions.map(\.action) == [removal(of: task)])
      guard let id = actions.first?.id else { return }
      subject.finish(id, .failed("the engine is away"))
      let failed = subject.now
      while subject.actions.isEmpty, subject.now - failed < .seconds(20) { subject.pass(.milliseconds(50)) }
      waits.append((subject.now - failed).milliseconds)
    }
    #expect(waits == [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000])
    #expect(
      subject.report?.problems.map(\.message) == ["container \(task.containerName): the engine is away"])
  }

  @Test(
    "a load balancer that does not do as it is told is told again within two seconds, however long that goes on"
  )
  mutating func failingBalancer() {
    var node = Self.node
    node.runsBalancer = true
    subject = Subject(managers: 3, node: node)
    subject.commit(.register(node))
    see([])
    for _ in 1...12 {
      let actions = subject.takeActions()
      #expect(actions.map(\.action) == [.balance(Balancing())])
      guard let id = actions.first?.id else { return }
      subject.finish(id, .failed("the reload failed"))
      subject.pass(.milliseconds(1_800))
    }
  }

  @Test("images that are being pulled hold up neither what is there already nor what has to go")
  mutating func pulls() throws {
    let old = place(1)[0]
    see([])
    subject.finish(subject.takeActions()[0].id, .done)
    see([container(of: old)])
    // Four tasks with another image, whose pull takes long.
    let other = Service(name: "other", template: TaskTemplate(image: "big:1"), mode: .replicated(4))
    subject.commit(.deploy(Stack(name: "other", services: [other])))
    let name = ServiceName(stack: "other", service: "other")
    let revision = subject.manager.state.services[name]!.revision
    subject.commit(
      .assign(
        remove: [],
        add: (1...4).map { Assignment(service: name, slot: $0, node: "a", revision: revision) }))
    let launches = subject.takeActions()
    #expect(launches.count == 4)
    for launch in launches { subject.finish(launch.id, .lacksImage) }
    #expect(subject.takeActions().map(\.action) == [.fetchImage(ImageRequest("big:1"))])
    // One more of the known image, and one to remove.
    var listening = container(of: old)
    listening.listeners = [ListeningSocket(address: try #require(IPAddress("0.0.0.0")), port: 80)]
    see([listening])
    subject.commit(
      .assign(
        remove: [old.id], add: [Assignment(service: Self.web, slot: 2, node: "a", revision: old.revision)]))
    subject.pass(.seconds(3))
    let actions = subject.takeActions().map(\.action)
    #expect(actions.contains(removal(of: old)))
    #expect(actions.count == 2)
  }

  @Test("behind a load balancer a container is drained once, and only then removed")
  mutating func drainBeforeRemoval() {
    var node = Self.node
    node.runsBalancer = true
    subject = Subject(managers: 3, node: node)
    let task = place(1)[0]
    subject.commit(.register(node))
    see([container(of: task)])
    subject.finishActions()
    subject.pass(.seconds(3))
    subject.forgetActions()
    subject.commit(.assign(remove: [task.id], add: []))
    subject.pass(.seconds(3))
    let drain = Action.drainTask(
      task.id, containerName: task.containerName, timeout: TaskTemplate(image: "").stopGracePeriod)
    #expect(subject.takeActions().map(\.action) == [drain])
    subject.finishActions()
    #expect(subject.takeActions().map(\.action) == [removal(of: task)])
    subject.finishActions(.failed("the engine is away"))
    subject.pass(.milliseconds(100))
    #expect(subject.takeActions().map(\.action) == [removal(of: task)])
  }

  @Test("a container is stopped once the load balancer left it out, or could not be told for 30 s")
  mutating func balancerAway() {
    var node = Self.node
    node.runsBalancer = true
    subject = Subject(managers: 3, node: node)
    let service = Service(name: "web", template: TaskTemplate(image: "shop:1"), mode: .replicated(1))
    subject.commit(.register(node), .deploy(Stack(name: "shop", services: [service])))
    let revision = subject.manager.state.services[Self.web]!.revision
    subject.commit(
      .assign(
        remove: [], add: [Assignment(service: Self.web, slot: 1, node: "a", revision: revision)]))
    let task = subject.manager.state.tasks(on: "a")[0]
    see([container(of: task)])
    subject.step(.observed(.unavailable(.balancer, reason: "HAProxy is away")))
    subject.commit(.assign(remove: [task.id], add: []))
    subject.pass(.seconds(3))
    for action in subject.takeActions() { subject.finish(action.id, .failed("HAProxy is away")) }
    let left = subject.now
    func isRemoved(_ subject: Subject) -> Bool {
      subject.performed.contains { $0.action == removal(of: task) }
    }
    while !isRemoved(subject), subject.now - left < .seconds(60) {
      subject.pass(.milliseconds(500))
      subject.finishActions(.failed("HAProxy is away"))
    }
    #expect((30...32).contains((subject.now - left).milliseconds / 1_000))
  }

  @Test("what the load balancer has done in part counts as done, is reported, and is tried again")
  mutating func balancedInPart() {
    var node = Self.node
    node.runsBalancer = true
    subject = Subject(managers: 3, node: node)
    subject.commit(.register(node))
    see([])
    let first = subject.takeActions()
    #expect(first.map(\.action) == [.balance(Balancing())])
    subject.finish(first[0].id, .partial("port 80 is taken"))
    #expect(subject.takeActions().isEmpty)
    #expect(subject.report?.problems.map(\.message) == ["balancer: port 80 is taken"])
    subject.pass(.milliseconds(150))
    let second = subject.takeActions()
    #expect(second.map(\.action) == [.balance(Balancing())])
    subject.finish(second[0].id, .done)
    subject.pass(.seconds(20))
    #expect(subject.takeActions().isEmpty)
  }

  @Test("a port that stays taken is reported all the time, warned of once, and holds up no other change")
  mutating func takenPort() {
    var node = Self.node
    node.runsBalancer = true
    subject = Subject(managers: 3, node: node)
    var service = Service(name: "web", template: TaskTemplate(image: "shop:1"), mode: .replicated(1))
    service.template.ports = [Port(target: 80, published: 80, mode: .balanced)]
    subject.commit(.register(node), .deploy(Stack(name: "shop", services: [service])))
    see([])
    // It is tried every 10 s by now.
    for _ in 0..<8 {
      subject.finishActions(.partial("port 80 is taken"))
      subject.step(.observed(.balancer(BalancerObservation(serving: []))))
      #expect(subject.report?.problems.map(\.message) == ["balancer: port 80 is taken"])
      while subject.takeActions().isEmpty { subject.pass(.milliseconds(100)) }
    }
    subject.finishActions(.partial("port 80 is taken"))
    subject.pass(.seconds(5))
    #expect(subject.takeActions().isEmpty)
    #expect(subject.report?.problems.map(\.message) == ["balancer: port 80 is taken"])
    #expect(subject.warnings == ["balancer: port 80 is taken"])
    var other = service
    other.name = "other"
    other.template.ports = [Port(target: 80, published: 81, mode: .balanced)]
    subject.commit(.deploy(Stack(name: "shop", services: [service, other])))
    #expect(subject.takeActions().count == 1)
  }

  /// Node a runs one task with these balanced ports, and the load balancer finds it up at the first of them.
  private mutating func serve(at ports: [Int]) -> DesiredTask {
    var node = Self.node
    node.runsBalancer = true
    subject = Subject(managers: 3, node: node)
    subject.commit(.register(node), deployment(ports))
    let revision = subject.manager.state.services[Self.web]!.revision
    subject.commit(
      .assign(remove: [], add: [Assignment(service: Self.web, slot: 1, node: "a", revision: revision)]))
    let task = subject.manager.state.tasks(on: "a")[0]
    see([container(of: task)])
    let server = TaskServer(task: task.id, published: ports[0], target: ports[0])
    subject.step(.observed(.balancer(BalancerObservation(serving: [server]))))
    return task
  }

  private func deployment(_ ports: [Int]) -> Intent {
    var service = Service(name: "web", template: TaskTemplate(image: "shop:1"), mode: .replicated(1))
    service.template.ports = ports.map { Port(target: $0, published: $0) }
    return .deploy(Stack(name: "shop", services: [service]))
  }

  @Test("a task of an old revision serves though one of its ports is published no longer")
  mutating func fewerPorts() {
    let task = serve(at: [80, 90])
    #expect(phase(of: task) == .healthy, "nothing reaches port 90")
    subject.commit(deployment([80]))
    #expect(phase(of: task) == .serving)
  }

  @Test("what serves does so, for all that is known, while the engine cannot be asked")
  mutating func engineAwayMeanwhile() {
    let task = serve(at: [80])
    #expect(phase(of: task) == .serving)
    subject.step(.observed(.unavailable(.containers, reason: "no socket")))
    subject.pass(.seconds(5))
    #expect(phase(of: task) == .serving)
    subject.step(.observed(.balancer(BalancerObservation(serving: []))))
    #expect(phase(of: task) == .healthy)
    see([])
    #expect(phase(of: task) == .preparing)
  }

  @Test(
    "the image of an update that stops tasks first is fetched while they serve, and the node says what came of it"
  )
  mutating func fetches() throws {
    let task = place(1)[0]
    see([container(of: task)])
    let service = Service(name: "web", template: TaskTemplate(image: "shop:2"), mode: .replicated(1))
    subject.commit(.deploy(Stack(name: "shop", services: [service])))
    let check = try #require(subject.takeActions().last)
    #expect(check.action == .fetchImage(ImageRequest("shop:2").from(.local)))
    subject.finish(check.id, .lacksImage)
    for (result, failure) in [
      (ActionResult.failed("no such image"), FailureText("no such image")), (.done, nil),
    ] {
      let fetch = try #require(subject.takeActions().last)
      #expect(fetch.action == .fetchImage(ImageRequest("shop:2")))
      subject.finish(fetch.id, result)
      #expect(subject.report?.images.last == ImageReport(image: "shop:2", failure: failure))
      subject.pass(.seconds(2))
    }
    #expect(subject.takeActions().isEmpty)
  }

  @Test("a container that was healthy is while an engine that was restarted has not checked it yet")
  mutating func restartedEngine() {
    let task = place(1)[0]
    var seen = container(of: task)
    seen.startedMilliseconds = 5
    for (health, expected) in [
      (.starting, .starting), (.healthy, .serving), (.starting, .serving), (.unhealthy, .unhealthy),
      (.starting, .starting),
    ] as [(ContainerObservation.Health, TaskReport.Phase)] {
      seen.health = health
      see([seen])
      #expect(phase(of: task) == expected)
    }
  }

  @Test("images of containers that are there already count as held after a restart")
  mutating func imagesThere() {
    see([container(of: place(1)[0])])
    #expect(subject.takeActions().isEmpty)
    #expect(subject.report?.images == [ImageReport(image: "shop:1", failure: nil)])
  }

  @Test("what has done its work is not done again when its container is removed")
  mutating func doneForGood() {
    let tasks = place(2)
    subject.commit(.done([tasks[0].id]))
    see([])
    #expect(launched() == [tasks[1].id])
    #expect(phase(of: tasks[0]) == .ended(succeeded: true, message: ""))
  }

  @Test("no more than four containers are made at the same time")
  mutating func limited() {
    let tasks = place(6)
    see([])
    let first = subject.takeActions()
    #expect(first.count == 4)
    subject.finish(first[0].id, .done)
    subject.finish(first[1].id, .done)
    #expect(launched() == tasks[4...5].map(\.id))
  }

  @Test("while the engine cannot be asked nothing is concluded from its silence")
  mutating func engineAway() {
    let task = place(1)[0]
    see([container(of: task)])
    _ = subject.takeActions()
    subject.step(.observed(.unavailable(.containers, reason: "no socket")))
    subject.commit(.assign(remove: [task.id], add: []))
    subject.pass(.seconds(5))
    #expect(subject.takeActions().isEmpty)
    see([container(of: task)])
    #expect(subject.takeActions().map(\.action) == [removal(of: task)])
  }

  // MARK: What is shown

  @Test("a report counts as fresh for as long as a silent node counts as there")
  func freshness() {
    #expect(subject.manager.view(at: subject.now).maximumReportAge == .seconds(2))
    var configuration = subject.manager.configuration
    configuration.control.nodeLostAfter = .seconds(5)
    let patient = Manager(
      configuration: configuration, restored: .fresh(Membership(voters: [NodeID(1)])),
      disk: Subject.disk(1), nonce: 7,
      at: subject.now)
    #expect(patient.view(at: subject.now).maximumReportAge == .seconds(5))
  }
}
