import Cluster
import Manager
import ManagerSubject
import Testing
import Timing

@Suite("A node's mounts of shared volumes")
struct SharedMountTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private static let source = "shop_data"

  private var subject: Subject
  private let task: DesiredTask
  private let mount: SharedMount

  /// Node a has a task of a shared volume, and neither a mount nor a container.
  init() throws {
    var node = Subject.described("a")
    node.runsContainers = true
    var other = Subject.described("b")
    other.runsDatabases = true
    subject = Subject(managers: 3, node: node)
    subject.commit(
      .register(node), .register(other), .network(.enable(NetworkSettings())),
      .network(.activate(NetworkSettings())), .deploy(Self.stack))
    for (epoch, mode) in zip(UInt64(1)..., [Database.Mode.initializing(primary: "b"), .solo(primary: "b")]) {
      subject.commit(
        .database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
    let searches = subject.manager.state.localVolumes.values.compactMap { $0.searchResult(nil) }
    subject.commit(
      .volume(.endSearches(searches)), .volume(.shared(source: Self.source, .beginAttempt(node: "b"))))
    let attempt = try #require(subject.manager.state.sharedVolumes[Self.source]?.fill?.attempt)
    subject.commit(
      .volume(.shared(source: Self.source, .endStep(attempt.stepID, BackupOutcome(.succeeded, "")))))
    let revision = try #require(subject.manager.state.services[Self.web]).revision
    subject.commit(
      .assign(remove: [], add: [Assignment(service: Self.web, slot: 1, node: "a", revision: revision)]))
    task = try #require(subject.manager.state.tasks.values.first)
    mount = try #require(subject.manager.state.sharedMount(of: Self.source))
    subject.step(.observed(.containers([])))
    subject.finishActions()
    subject.step(.observed(.sharedMounts([])))
  }

  private static var stack: Stack {
    var service = Service(name: "web", template: TaskTemplate(image: "shop:1"))
    service.template.mounts = [Mount(kind: .volume(driverOptions: []), source: source, target: "/data")]
    var database = DatabaseSpecification(name: "db", zones: ["b"], owner: "ana")
    database.service = ProvidedService(name: "db")
    var stack = Stack(name: "shop", services: [service], databases: [database])
    stack.sharedVolumes = [SharedVolumeSpecification(name: "data", source: source, database: "db")]
    return stack
  }

  /// The summaries of the actions on mounts and containers since the last call.
  private mutating func actions() -> [String] {
    subject.takeActions().compactMap {
      switch $0.action {
      case .mount: "mount"
      case .unmount(_, let instance): "unmount \(instance)"
      case .runTask: "run"
      case .killTask: "kill"
      default: nil
      }
    }
  }

  /// The driver observes the mount, and then ends the actions that are under way.
  private mutating func see(
    _ condition: MountObservation.Condition?, instance: String = "one", later: UInt64 = 0
  ) {
    let id = SharedMount.ID(source: Self.source, generation: mount.id.generation + later)
    let seen = condition.map {
      MountObservation(id: id, instance: instance, address: mount.address, condition: $0)
    }
    subject.step(.observed(.sharedMounts([seen].compactMap(\.self))))
  }

  private mutating func serve() {
    see(.starting)
    subject.finishActions()
    see(.ready)
    var container = ContainerObservation(
      task: task.id, identity: task.identity, name: task.containerName, container: "0", condition: .running,
      health: .unchecked)
    container.sharedMounts = ["one"]
    subject.step(.observed(.containers([container])))
    subject.finishActions()
    _ = actions()
  }

  /// The test has no network driver, which is a problem too.
  private var problems: [ProblemCode] {
    (subject.report?.problems.map(\.code) ?? []).filter { $0 != .networkFailed }
  }

  @Test("a task starts only on a mount that has the volume's files")
  mutating func launch() {
    #expect(actions() == ["mount"])
    see(.starting)
    subject.finishActions()
    for condition in [MountObservation.Condition.unfilled, .waiting] { see(condition) }
    #expect(actions() == [])
    see(.ready)
    #expect(actions() == ["run"])
  }

  @Test("a mount that waits for its database keeps its containers")
  mutating func waiting() {
    serve()
    see(.waiting)
    subject.pass(.seconds(70))
    #expect(actions() == [] && problems == [.mountFailed])
  }

  @Test("a failed mount is replaced, its containers are killed, and the status says so")
  mutating func failed() {
    serve()
    see(.failed)
    #expect(actions() == ["unmount one", "kill"])
    see(nil)
    subject.finishActions()
    #expect(actions() == ["mount"])
    see(.ready, instance: "two")
    subject.finishActions()
    subject.pass(.seconds(2))
    #expect(problems == [.mountRestarted])
  }

  @Test("a node without the program gives the task back")
  mutating func refused() {
    var launches = 0
    for _ in 0..<4 {
      for (id, action) in subject.takeActions() {
        if case .runTask = action { launches += 1 }
        let isMount = if case .mount = action { true } else { false }
        subject.finish(id, isMount ? .refused("juicefs is not installed") : .done)
      }
      subject.pass(.milliseconds(500))
    }
    #expect(subject.report?.tasks.map(\.phase.hasEnded) == [true])
    #expect(subject.report?.refusedImages == ["shop:1"])
    #expect(launches == 0)
  }

  @Test("a mount of a former generation ends at once, although a container uses it")
  mutating func formerGeneration() {
    serve()
    var other = Subject.described("c")
    other.runsDatabases = true
    subject.commit(.register(other), .health(node: "b", .lost), .takeOver(database: "db", on: "c"))
    #expect(actions().contains("unmount one"))
  }

  @Test("an unused mount stays for the next job, unless the node is drained", arguments: [false, true])
  mutating func unused(isDrained: Bool) {
    serve()
    subject.commit(.assign(remove: [task.id], add: []))
    subject.step(.observed(.containers([])))
    subject.finishActions()
    if isDrained { subject.commit(.drain(node: "a", allowsDowntime: false)) }
    subject.pass(.seconds(20))
    #expect(actions().contains("unmount one") == isDrained)
    subject.pass(.seconds(110))
    #expect(actions().contains("unmount one") != isDrained)
  }
}
