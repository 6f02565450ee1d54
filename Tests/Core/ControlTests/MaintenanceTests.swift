import Cluster
import Control
import Raft
import Testing

@Suite("Upgrades and vacuums of databases")
struct MaintenanceTests {
  private func order(_ change: MaintenanceChange) -> Intent { .databaseChange("db", .maintenance(change)) }

  private func checking(installedOnB: [Int] = [15, 18]) -> Scene {
    var scene = Scene.replicated()
    scene.accept(order(.upgrade(to: 18, onlyChecks: false)))
    for (node, installed) in [("a", [15, 18]), ("b", installedOnB)] {
      scene.databases[node]?.maintenance.version = 15
      scene.databases[node]?.maintenance.installed = installed
    }
    return scene
  }

  private func converting() throws -> Scene {
    var scene = checking()
    let id = try #require(scene.database.upgrade?.id)
    for node in ["a", "b"] {
      #expect(scene.reconcile() == [])
      scene.databases[node]?.maintenance.verdict = .init(upgrade: id, phase: .checking, failure: nil)
    }
    #expect(scene.act() == [order(.checked(id, from: 15))])
    scene.databases["a"]?.server = .stopped
    return scene
  }

  private func convert(_ scene: inout Scene, for upgrade: Index?) {
    scene.databases["a"]?.maintenance.converted = .init(version: 18, systemIdentifier: 43)
    scene.databases["a"]?.maintenance.convertedFor = upgrade ?? 0
  }

  @Test("an upgrade fails at once when the secondary lacks the programs")
  func missingPrograms() {
    var scene = checking(installedOnB: [15])
    let epoch = scene.database.epoch
    scene.act()
    #expect(scene.database.upgrade?.failure == "b lacks the programs of Postgres 18")
    #expect(scene.database.epoch == epoch)
  }

  @Test("the stopped primary is not replaced, and only this upgrade's conversion is committed")
  func commit() throws {
    var scene = try converting()
    convert(&scene, for: 1)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .seconds(3_600)) == [])
    #expect(scene.apply(.databaseChange("db", .pause)).isRefused)
    convert(&scene, for: scene.database.upgrade?.id)
    scene.act()
    #expect(scene.database.mode == .solo(primary: "a"))
    #expect(scene.database.systemIdentifier == 43 && scene.database.majorVersion == 18)
    #expect(scene.apply(order(.finishUpgrade)).isRefused)
    #expect(scene.apply(order(.upgrade(to: 19, onlyChecks: false))).isRefused)
  }

  @Test("a conversion is not committed after another step of the database, which may have let it take writes")
  func overtaken() throws {
    var scene = try converting()
    let id = try #require(scene.database.upgrade?.id)
    scene.take(.switching(from: "a", to: "b"))
    #expect(scene.apply(order(.converted(id, systemIdentifier: 43))).isRefused)
    scene.act()
    #expect(scene.database.upgrade?.phase == .failed && scene.database.systemIdentifier == 42)
  }

  @Test("when the converting node stays away, the secondary takes over with the old version")
  func lost() throws {
    var scene = try converting()
    scene.silence("a")
    scene.act(after: .seconds(29))
    scene.act()
    #expect(scene.database.upgrade?.phase == .converting)
    scene.act(after: .seconds(1))
    #expect(scene.act().modes == [.promoting(primary: "b", from: "a")])
    #expect(scene.database.systemIdentifier == 42)
  }

  @Test("a rollback is declined when no node has the old data")
  func nothingToReturnTo() throws {
    var scene = try converting()
    convert(&scene, for: scene.database.upgrade?.id)
    scene.act()
    for node in ["a", "b"] { scene.databases[node]?.data = .absent }
    scene.accept(order(.rollBackUpgrade))
    scene.act()
    #expect(scene.database.upgrade?.phase == .upgraded && scene.database.upgrade?.failure != nil)
    #expect(scene.database.systemIdentifier == 43)
  }

  @Test("a vacuum runs at once and then on schedule, never two at a time, and missed times are not made up")
  func vacuum() throws {
    let hourly = try Schedule("0 * * * *")
    var scene = Scene.replicated { $0.vacuumSchedule = hourly }
    scene.wallClockOrigin = 0
    #expect(scene.act() == [order(.vacuum(VacuumRun(startedAt: 100)))])
    #expect(scene.act(after: .seconds(3 * 3_600)) == [])
    scene.databases["a"]?.maintenance.vacuumed = 100
    #expect(scene.act() == [order(.vacuum(VacuumRun(startedAt: 100, finishedAt: 10_900)))])
    #expect(scene.act() == [order(.vacuum(VacuumRun(startedAt: 10_900)))])
    scene.databases["a"]?.maintenance.vacuumed = 10_900
    scene.act()
    #expect(scene.act(after: .seconds(3_499)) == [])
    #expect(scene.act(after: .seconds(1)) == [order(.vacuum(VacuumRun(startedAt: 14_400)))])
  }
}
