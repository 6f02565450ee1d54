import Cluster
import Testing

@Suite("The progress of a drain")
struct DrainStatusTests {
  typealias Obstacles = [DrainStatus.Obstacle]

  /// Node `a` is drained, `c` leads, and `x` is lost or drained.
  private static func status(_ change: (inout DrainInput) -> Void) -> DrainStatus {
    var input = DrainInput(node: "a", isDrained: true, leader: "c", managers: ["a", "b", "c"])
    input.unavailableNodes = ["a", "x"]
    change(&input)
    return DrainStatus(input)
  }

  private static let here = DrainInput.Task(slot: 1, node: "a")
  private static let ended = DrainInput.Task(slot: 1, node: "a", hasEnded: true)
  private static let replacement = DrainInput.Task(slot: 1, node: "b")
  private static let otherSlot = DrainInput.Task(slot: 2, node: "b")

  private static let services: [(DrainInput.Service, Obstacles)] = [
    (.init(name: "web", tasks: [otherSlot]), []),
    (.init(name: "web", tasks: [otherSlot], isUpdating: true), []),
    (.init(name: "web", tasks: [ended]), []),
    (.init(name: "web", tasks: [here, replacement]), [.movingTask("web.1")]),
    (.init(name: "web", tasks: [here, replacement], isUpdating: true), [.movingTask("web.1")]),
    (.init(name: "web", tasks: [here, otherSlot]), [.unplacedTask("web.1")]),
    (.init(name: "web", tasks: [here], isUpdating: true), [.taskInRollout("web.1")]),
    (.init(name: "web", tasks: [here], isPinned: true), [.pinnedService("web")]),
    (.init(name: "web", tasks: [here], isUpdating: true, isPinned: true), [.pinnedService("web")]),
    (.init(name: "web", tasks: [], isPinned: true), [.pinnedService("web")]),
    (.init(name: "job", tasks: [here], isJob: true), [.runningJob("job")]),
    (.init(name: "job", tasks: [ended, otherSlot], isJob: true), []),
  ]

  @Test("a task is an obstacle until it has ended or left", arguments: services)
  func service(_ service: DrainInput.Service, obstacles: Obstacles) {
    #expect(Self.status { $0.services = [service] }.obstacles == obstacles)
  }

  private static let databases: [(DrainInput.Database.Stage, Bool, Obstacles)] = [
    (.unplaced, true, []),
    (.initializing, true, [.noPrimary(database: "db")]),
    (.serving(primary: "b", successor: "a"), true, []),
    (.serving(primary: "b", successor: nil), false, []),
    (.serving(primary: "a", successor: "b"), true, [.switchover(database: "db")]),
    (.serving(primary: "a", successor: "b"), false, [.switchover(database: "db")]),
    (.serving(primary: "a", successor: "x"), true, [.noSuccessor(database: "db")]),
    (.serving(primary: "a", successor: nil), true, [.noSuccessor(database: "db")]),
    (.serving(primary: "a", successor: nil), false, [.onlyCopy(database: "db")]),
    (.changingPrimary(members: ["a", "b"]), true, [.switchover(database: "db")]),
    (.changingPrimary(members: ["b", "c"]), true, [.noPrimary(database: "db")]),
  ]

  @Test("a database is an obstacle until it has a primary on another node", arguments: databases)
  func database(stage: DrainInput.Database.Stage, hasSecondZone: Bool, obstacles: Obstacles) {
    let database = DrainInput.Database(name: "db", stage: stage, hasSecondZone: hasSecondZone)
    #expect(Self.status { $0.databases = [database] }.obstacles == obstacles)
  }

  private static let leaders: [(String?, [String], Obstacles)] = [
    ("b", ["a", "b"], []),
    ("a", ["a", "b"], [.leadershipTransfer]),
    ("a", ["a", "x"], [.noOtherLeader]),
    (nil, ["a", "b"], [.election]),
    ("a", ["a"], []),
    (nil, ["a"], []),
  ]

  @Test("another manager must lead, unless there is only one", arguments: leaders)
  func leadership(leader: String?, managers: [String], obstacles: Obstacles) {
    #expect(
      Self.status {
        $0.leader = leader
        $0.managers = managers
      }.obstacles == obstacles)
  }

  @Test("the phase is that of the obstacle furthest from finished")
  func phases() {
    var input = DrainInput(node: "a", isDrained: true, leader: "b", managers: ["a", "b"])
    #expect(DrainStatus(input).phase == .finished)
    input.services = [.init(name: "web", tasks: [Self.here])]
    #expect(DrainStatus(input).phase == .blocked)
    input.databases = [.init(name: "db", stage: .serving(primary: "a", successor: nil))]
    #expect(DrainStatus(input).phase == .waiting)
    input.orphans = ["shop_web.2.1f"]
    #expect(DrainStatus(input).phase == .moving)
    #expect(DrainStatus(input).obstacles.contains(.stoppingContainer("shop_web.2.1f")))
    input.isDrained = false
    #expect(DrainStatus(input).phase == .notDrained)
  }
}
