import Cluster
import Reconciler
import Testing
import Timing

/// Node a runs a single replica whose image declares `/data`. Its driver is a few lines that always succeed.
@Suite("A node passes written anonymous volumes on, and keeps the last two that it does not")
struct AnonymousVolumeTests {
  private static let db = ServiceName(stack: "shop", service: "db")

  private var state = State(cluster: "c1")
  private var reconciler = Reconciler(node: "a", cluster: "c1")
  private var service = Service(name: "db", template: TaskTemplate(image: "db:1"))
  private var containers: [ContainerObservation] = []
  private var volumes: [AnonymousVolume] = []
  /// How the next containers behave.
  private var writes = true
  private var fails = false
  private var holdsRemovals = false
  private var removals: [(id: ActionID, task: TaskID)] = []

  init() throws {
    try commit(.raise(.current))
    for name in ["a", "b"] {
      var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
      node.runsContainers = true
      try commit(.register(node))
    }
    try deploy { _ in }
  }

  private mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(outcome == .accepted, "\(intent.summary): \(outcome)")
    run()
  }

  private mutating func deploy(_ change: (inout Service) -> Void) throws {
    change(&service)
    try commit(.deploy(Stack(name: "shop", services: [service])))
  }

  /// Places a task in the slot, and removes the slot's other tasks before or after its start.
  @discardableResult
  private mutating func replace(on node: String = "a", startsFirst: Bool = false) throws -> TaskID {
    let former = state.tasks.keys
    let revision = try #require(state.services[Self.db]?.revision)
    let next = Assignment(service: Self.db, slot: 1, node: node, revision: revision)
    try commit(.assign(remove: startsFirst ? [] : former, add: [next]))
    if startsFirst { try commit(.assign(remove: former, add: [])) }
    return try #require(state.tasks.keys.last)
  }

  private mutating func run(isCatchingUp: Bool = false) {
    for _ in 1...6 {
      _ = reconciler.observe(.anonymousVolumes(volumes), at: .origin)
      _ = reconciler.observe(.containers(containers), at: .origin)
      for (id, action) in reconciler.reconcile(
        state, others: [], wasAway: false, isCatchingUp: isCatchingUp, at: .origin)
      {
        switch action {
        case .runTask(let launch): start(launch)
        case .deleteAnonymousVolume(let name): volumes.removeAll { $0.name == name }
        case .removeTask(let task, _, _):
          removals.append((id, task))
          continue
        default: break
        }
        _ = reconciler.finish(id, .done, at: .origin)
      }
      while !holdsRemovals, let (id, task) = removals.popLast() {
        containers.removeAll { $0.task == task }
        for volume in volumes where volume.task == task {
          volumes.noteReleased(
            volume.name, isWritten: writes, after: .init(hasFailed: fails, runTime: .seconds(1)),
            atMilliseconds: 1)
        }
        _ = reconciler.finish(id, .done, at: .origin)
      }
    }
  }

  private mutating func start(_ launch: TaskLaunch) {
    let task = launch.task
    containers.append(
      ContainerObservation(
        task: task.id, identity: task.identity, name: task.containerName, container: "c", condition: .running,
        health: .unchecked))
    guard !launch.template.hasOwnMount(at: "/data") else { return }
    let name = launch.inheritedVolumes(imageVolumes: ["/data/"]).first?.name ?? "\(task.id)"
    volumes.noteMounted(AnonymousVolume(name: name, target: "/data", task: task.id, identity: task.identity))
  }

  /// The tasks for which the volumes were made.
  private var mounted: [TaskID] { volumes.filter { !$0.isKept }.map(\.firstTask) }
  private var kept: [TaskID] { volumes.filter(\.isKept).map(\.firstTask) }

  @Test("the next task waits until the former container is gone, and gets its volume")
  mutating func passedOn() throws {
    let first = try replace()
    holdsRemovals = true
    let second = try replace()
    #expect(containers.map(\.task) == [first])
    holdsRemovals = false
    run()
    #expect(containers.map(\.task) == [second] && mounted == [first] && kept.isEmpty)
  }

  @Test("an unwritten volume is deleted, and an earlier written one does not return in its place")
  mutating func unwritten() throws {
    let first = try replace()
    try replace(startsFirst: true)
    writes = false
    let third = try replace()
    #expect(mounted == [third] && kept == [first])
  }

  @Test("the last two are kept, and a volume that is between two tasks does not count")
  mutating func lastTwo() throws {
    try replace()
    let later = try (1...4).map { _ in try replace(startsFirst: true) }
    #expect(kept == [later[1], later[2]])
    try commit(.assign(remove: [later[3]], add: []))
    try replace()
    #expect(mounted == [later[3]] && kept == [later[1], later[2]])
  }

  @Test("failing tasks do not push out the volume of the last one that worked")
  mutating func crashLoop() throws {
    let valuable = try replace()
    try replace(startsFirst: true)
    fails = true
    let later = try (1...4).map { _ in try replace(startsFirst: true) }
    #expect(kept == [valuable, later[2]])
  }

  @Test("a slot that returns gets its volume only if it has not worked elsewhere", arguments: [false, true])
  mutating func returns(hasWorkedElsewhere: Bool) throws {
    let first = try replace()
    try commit(.slotData(first, formerNode: nil))
    let away = try replace(on: "b")
    if hasWorkedElsewhere { try commit(.slotData(away, formerNode: "a")) }
    let last = try replace()
    #expect(mounted == [hasWorkedElsewhere ? last : first] && kept == (hasWorkedElsewhere ? [first] : []))
  }

  @Test("a named mount takes the path, and its rollback finds the anonymous volume")
  mutating func namedMount() throws {
    let first = try replace()
    try deploy {
      $0.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "data", target: "/data")]
    }
    try replace()
    #expect(mounted.isEmpty && kept == [first])
    try deploy { $0.template.mounts = [] }
    try replace()
    #expect(mounted == [first])
  }

  @Test("disposable volumes are neither passed on nor kept, also when their service is removed")
  mutating func disposable() throws {
    try replace()
    try replace(startsFirst: true)
    try deploy { $0.labels = [Setting(Service.disposableVolumesLabel, "true")] }
    let last = try replace()
    #expect(mounted == [last] && kept.isEmpty)
    try commit(.remove(stack: "shop"))
    #expect(volumes.isEmpty)
  }

  @Test("a removed service's volume is kept, and a new service of its name neither gets nor disposes of it")
  mutating func removedService() throws {
    let first = try replace()
    try commit(.remove(stack: "shop"))
    try deploy { _ in }
    let second = try replace()
    #expect(mounted == [second] && kept == [first])
    try deploy { $0.labels = [Setting(Service.disposableVolumesLabel, "true")] }
    #expect(kept == [first])
  }

  @Test("a node that is catching up deletes nothing")
  mutating func catchingUp() throws {
    let identity = TaskIdentity(service: Self.db, slot: 1, revision: 1)
    volumes = [AnonymousVolume(name: "v", target: "/data", task: TaskID(1), identity: identity)]
    volumes.noteReleased("v", isWritten: false, after: nil, atMilliseconds: 1)
    run(isCatchingUp: true)
    #expect(volumes.count == 1)
    run()
    #expect(volumes.isEmpty)
  }
}
