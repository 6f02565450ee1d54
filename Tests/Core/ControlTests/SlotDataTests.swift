import Cluster
import Control
import Testing
import Timing

@Suite("A slot prefers the node with its anonymous volume, and is not pinned to it")
struct SlotDataTests {
  private static let db = ServiceName(stack: "shop", service: "db")

  private var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
  private var service = Service(name: "db", template: TaskTemplate(image: "db:1"))

  private var tasks: [DesiredTask] { scene.state.tasks(of: Self.db) }
  private var data: SlotData? { scene.state.services[Self.db]?.slotData.first }

  private mutating func deploy(_ change: (inout Service) -> Void = { _ in }) {
    change(&service)
    scene.accept(.deploy(Stack(name: "shop", services: [service])))
  }

  private mutating func write(_ task: DesiredTask, isKept: Bool = false) {
    var volume = AnonymousVolume(
      name: "v\(task.node)", target: "/data", task: task.id, identity: task.identity)
    volume.isWritten = true
    volume.keptMilliseconds = isKept ? 1 : nil
    scene.anonymousVolumes[task.node] = [volume]
  }

  /// The replica runs on b1, although a1 would win a tie.
  private mutating func serve() throws -> DesiredTask {
    scene.accept(.drain(node: "a1"))
    deploy()
    scene.settle()
    scene.accept(.activate(node: "a1"))
    let task = try #require(tasks.first)
    write(task)
    scene.settle()
    return task
  }

  @Test("a crash loop stays with the data")
  mutating func crashes() throws {
    var task = try serve()
    for _ in 1...6 {
      scene.phases[task.id] = .ended(succeeded: false, message: "crashed")
      for _ in 1...120 where tasks == [task] { scene.act(after: .seconds(1)) }
      try #require(tasks.count == 1 && tasks != [task])
      task = tasks[0]
      #expect(task.node == "b1")
      write(task)
    }
  }

  @Test("an unhealthy replica is not replaced beside itself, where the new task would begin empty")
  mutating func unhealthy() throws {
    let task = try serve()
    scene.phases[task.id] = .unhealthy
    scene.onceHealthy.insert(task.id)
    for _ in 1...120 where tasks == [task] { scene.act(after: .seconds(1)) }
    #expect(tasks.map(\.node) == ["b1"] && tasks != [task])
  }

  @Test("an update does not take the replica from its data because that node cannot pull the image")
  mutating func failedPull() throws {
    let task = try serve()
    scene.holdsImages = false
    scene.images["a1"] = [ImageReport(image: "db:2", failure: nil)]
    scene.images["b1"] = [ImageReport(image: "db:2", failure: "too many requests")]
    deploy { $0.template.image = "db:2" }
    scene.settle()
    #expect(tasks == [task] && scene.state.services[Self.db]?.rollout?.isPaused == true)
  }

  @Test("the slot fails over, and the log follows it once its new task has served and written")
  mutating func failover() throws {
    let first = try serve()
    #expect(data?.node == "b1" && data?.formerNode == nil)
    scene.silence("b1")
    for _ in 1...120 {
      scene.pass(.seconds(1))
      scene.settle()
    }
    let second = try #require(tasks.first)
    #expect(second.node == "a1" && data?.node == "b1")
    write(second)
    scene.settle()
    #expect(data?.node == "a1" && data?.formerNode == "b1")
    let left = try #require(scene.anonymousVolumes[first.node]?.first)
    #expect(scene.state.services[Self.db]?.isCurrent(left, on: "b1") == false)
    scene.speak("b1")
    scene.anonymousVolumes["b1"] = nil
    scene.settle()
    #expect(data?.node == "a1" && data?.formerNode == nil)
  }

  @Test("a replica that has outlasted a scale-down keeps its slot through an update")
  mutating func gaps() throws {
    deploy()
    let revision = try #require(scene.state.services[Self.db]?.revision)
    scene.accept(
      .assign(remove: [], add: [Assignment(service: Self.db, slot: 2, node: "b1", revision: revision)]))
    scene.settle()
    write(try #require(tasks.first), isKept: true)
    deploy { $0.template.image = "db:2" }
    scene.settle()
    #expect(tasks.map(\.slot) == [2] && tasks.map(\.node) == ["b1"] && tasks[0].revision > revision)
  }

  @Test("a cluster at the previous release's level records nothing")
  mutating func previousLevel() throws {
    scene = Scene(nodes: ["a1", "b1"], holdsImages: true, level: .minimum)
    _ = try serve()
    #expect(data == nil && scene.state.services[Self.db]?.createdAt == 0)
  }
}
