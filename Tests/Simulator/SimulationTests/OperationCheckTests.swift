import Cluster
import Manager
import Testing
import Timing

@testable import Simulation

@Suite("The simulator's operations and their checks")
struct OperationCheckTests {
  private func scenario(_ steps: String) throws -> Scenario {
    try Scenario(parsing: "scenario x v1\nnodes m1@a m2@b m3@c\nset volume local\n\(steps)\n", file: "x.scn")
  }

  private func simulation(after steps: String) throws -> ClusterSimulation {
    var run = ScenarioRun(try scenario(steps), seed: 1)
    let failure = run.run().failure
    try #require(failure == nil)
    return run.simulation
  }

  @Test(
    "a step is written as it was read",
    arguments: [
      "database copy shop via m2", "cluster hold files", "cluster recover via m1", "drain a move-volumes",
      "operation cancel", "operation cancel volume-move via m3", "file b missing", "repository down",
      "stack deploy app(data bind)",
    ])
  func text(step: String) throws {
    #expect(try scenario("at 1s \(step)").steps[0].incidents.map(\.text) == [step])
  }

  @Test(
    "a mistake is reported at its word",
    arguments: [
      ("at 1s operation cancel move", 24), ("when operation=move within 1s heal all", 16),
      ("at 1s volume restore-jointly data", 30), ("at 1s cluster recover files", 23),
      ("at 1s database backup shoe", 23),
    ])
  func mistakes(step: String, column: Int) {
    let error = #expect(throws: ScenarioError.self) { try scenario(step) }
    #expect(error?.column == column)
  }

  @Test("a backup that its driver only claims is found")
  func claimedBackup() throws {
    var simulation = try simulation(after: "at 0s database protect\nat 1s database backup\nat 2s heal all")
    simulation.backups.drivers[0]?.runs[0].outcome = BackupOutcome(.succeeded, "backed up")
    simulation.run(for: .seconds(2))
    #expect(simulation.violation?.invariant == .successHasEffect)
  }

  @Test("a moved service that only seems healthy is found")
  func claimedHealth() throws {
    var simulation = try simulation(
      after: "at 0s image shop:1 slow; volume move\nwhen starts>=1 within 20s heal all")
    let task = try #require(simulation.operations.launched.last)
    let index = try #require(simulation.machine(named: task.node))
    let now = simulation.now
    simulation.machines[index].containers.setHealth(.healthy, of: task.id, at: now)
    simulation.run(for: .seconds(4))
    #expect(simulation.violation?.invariant == .successHasEffect)
  }

  @Test("a batch is judged by its goal")
  func unmetGoals() throws {
    let simulation = try simulation(
      after: "at 0s stack deploy app(data) imported(data); cluster hold files\nat 1s heal all")
    let state = try #require(simulation.newestState)
    let goals: [DataBatch.Goal] = [
      .recover(stacks: ["files"]), .restore(volumes: ["files/data"], BackupRequest(.restore)),
      .gather(ExampleStack.store, on: "m3"), .evacuate(node: "m1"),
    ]
    let lacks = [
      "files is still held", "files/data awaits a restore", "not all its data is on m3", "m1 is not drained",
    ]
    #expect(goals.compactMap { simulation.lack(of: $0, in: state) } == lacks)
  }

  @Test("a backup that never ends is found")
  func endlessBackup() throws {
    var simulation = try simulation(after: "at 0s database protect\nat 1s database backup\nat 2s heal all")
    simulation.backups.drivers[0]?.runs = []
    simulation.checkOperationsEnd()
    #expect(simulation.violation?.invariant == .operationsEnd)
  }

  @Test("a stopped service that gets no new task is found", arguments: [true, false])
  func strandedService(nodesTakeTasks: Bool) throws {
    var simulation = try simulation(after: "at 0s cluster hold\nat 3s kill m1; kill m2")
    for index in 0..<2 {
      let old = simulation.machines[index]
      var configuration = old.configuration
      configuration.node.runsContainers = nodesTakeTasks
      var new = Machine(configuration, place: index, clock: old.clock)
      new.disk = old.disk
      new.life = old.life
      new.databases = old.databases
      simulation.machines[index] = new
      simulation.start(index)
    }
    simulation.run(for: .seconds(12))
    try #require(simulation.violation == nil)
    simulation.inject(try scenario("at 0s cluster resume").steps[0].incidents[0])
    simulation.run(for: .seconds(13))
    #expect(simulation.violation?.invariant == (nodesTakeTasks ? nil : .stoppedServicesReturn))
  }

  @Test("a restore to a time has the rows until then, and no later ones")
  func restoredRows() throws {
    var simulation = try simulation(after: "at 0s database protect\nat 1s database backup\nat 5s heal all")
    var marks: [WriteAheadLog.Mark] = []
    for (row, seconds): (UInt64, Int) in [(1, 4), (2, 2)] {
      simulation.insert(row, into: "shop", at: 0)
      simulation.run(for: .seconds(seconds))
      marks.append(try #require(simulation.acknowledgedRows["shop"]).mark)
    }
    simulation.inject(.operate(.database(.restoreToTime), via: nil))
    simulation.run(within: .seconds(20)) { $0.completedOperations[.databaseRestore] == 1 }
    #expect(marks.map { simulation.machines[0].databases["shop"]?.wal.begins(with: $0) } == [true, false])
  }
}
