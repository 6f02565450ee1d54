import Cluster
import Testing
import Timing
import WireFormat

@Suite("Database changes")
struct DatabaseChangeTests {
  private var replica = Replica()
  private var specification = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
  private var database: Database? { replica.state.databases["db"] }
  private var deployment: Intent { .deploy(Stack(name: "shop", databases: [specification])) }

  init() {
    replica.accept(.raise(.current), .register(described("a")), .register(described("b")), deployment)
    let modes: [Database.Mode] = [
      .initializing(primary: "a"), .solo(primary: "a"), .syncing(primary: "a", secondary: "b"),
      .sync(primary: "a", secondary: "b"),
    ]
    for mode in modes { replica.accept(step(mode)) }
  }

  private func step(_ mode: Database.Mode) -> Intent {
    .database(DatabaseStep(database: "db", expectedEpoch: database?.epoch ?? 0, mode: mode))
  }

  private mutating func change(_ change: DatabaseChange) -> Outcome {
    replica.apply(.databaseChange("db", change))
  }

  @Test("changed parameters are in force only once they are validated; the rest of the specification at once")
  mutating func parameters() {
    specification.parameters = [Setting("work_mem", "8MB")]
    specification.password = "new"
    replica.accept(deployment)
    let first = replica.state.appliedIndex
    #expect(database?.specification.parameters == [] && database?.specification.password == "new")
    #expect(replica.apply(deployment) == .unchanged)
    #expect(change(.validated(ParameterVerdict(change: first, rejection: "no"))) == .accepted)
    #expect(database?.specification.parameters == [] && database?.parameterChange?.rejection == "no")
    replica.accept(deployment)
    let second = replica.state.appliedIndex
    #expect(change(.validated(ParameterVerdict(change: first, rejection: nil))).isRefused)
    #expect(change(.validated(ParameterVerdict(change: second, rejection: nil))) == .accepted)
    #expect(database?.specification == specification && database?.parameterChange == nil)
  }

  @Test("a restart takes the secondary first")
  mutating func restart() {
    #expect(change(.restart(nodes: ["c"])).isRefused)
    #expect(change(.restart(nodes: [])) == .accepted)
    let id = replica.state.appliedIndex
    #expect(database?.request?.nodes == ["b", "a"])
    for node in ["b", "a"] { #expect(change(.completed(request: id, node: node)) == .accepted) }
    #expect(database?.request == nil)
  }

  @Test("a reinit is refused for the primary and without it, and ends the secondary's right to be promoted")
  mutating func reinit() {
    #expect(change(.reinit(node: "a")).isRefused)
    replica.accept(.health(node: "a", .lost))
    #expect(change(.reinit(node: "b")).isRefused)
    replica.accept(.health(node: "a", .ready))
    #expect(change(.reinit(node: "b")) == .accepted)
    #expect(database?.incarnation == database?.epoch)
    #expect(replica.apply(step(.promoting(primary: "b", from: "a"))).isRefused)
  }

  @Test("a cancelled reinit ends the copy by a new epoch, and keeps the standby's name")
  mutating func cancelledReinit() throws {
    #expect(change(.cancelReinit).isRefused)
    #expect(change(.reinit(node: "b")) == .accepted)
    let before = try #require(database)
    #expect(change(.cancelReinit) == .accepted)
    #expect(database?.request == nil && database?.mode == before.mode)
    #expect(database?.epoch == before.epoch + 1 && database?.incarnation == before.incarnation)
  }

  @Test("the old primary resumes only after a step that has told the new one to stop")
  mutating func abandonedPromotion() {
    func abandon(_ mode: Database.Mode, epoch: UInt64?) -> Intent {
      var step = DatabaseStep(database: "db", expectedEpoch: epoch ?? 0, mode: mode)
      step.reason = .promotionAbandoned
      return .database(step)
    }
    let promoting = Database.Mode.promoting(primary: "b", from: "a")
    let back = Database.Mode.solo(primary: "a")
    #expect(replica.apply(abandon(back, epoch: database!.epoch)).isRefused)
    replica.accept(step(promoting))
    #expect(replica.apply(abandon(back, epoch: database!.epoch)).isRefused)
    let abandoning = Database.Mode.abandoning(primary: "b", from: "a")
    #expect(abandon(abandoning, epoch: 1).encoded() == abandon(promoting, epoch: 1).encoded())
    #expect(replica.apply(step(abandoning)).isRefused)
    replica.accept(abandon(abandoning, epoch: database?.epoch))
    #expect((try? Database(decoding: database?.encoded() ?? [])) == database)
    #expect(replica.apply(step(back)).isRefused)
    replica.accept(abandon(back, epoch: database?.epoch))
  }

  @Test("a paused database keeps its primary, whoever asks")
  mutating func pause() {
    #expect(change(.restart(nodes: [])) == .accepted)
    #expect(change(.pause) == .accepted)
    #expect(database?.request == nil)
    #expect(change(.pause) == .unchanged)
    for intent in [
      step(.promoting(primary: "b", from: "a")), .promote(database: "db"),
      .databaseChange("db", .restart(nodes: [])),
    ] {
      #expect(replica.apply(intent).isRefused)
    }
    #expect(change(.resume) == .accepted)
    #expect(replica.apply(.promote(database: "db")) == .accepted)
    #expect(database?.transitions.last?.reason == .requested)
  }

  @Test("a database with a removed one's name begins above its epochs, and the record survives a snapshot")
  mutating func remove() throws {
    let old = DatabaseObservation(
      database: "db", data: .absent, server: .stopped, epoch: try #require(database).epoch)
    #expect(change(.remove) == .accepted)
    replica.accept(.remove(stack: "shop"), deployment)
    let removed = try #require(replica.state.removedDatabases["db"])
    var new = old
    new.epoch = try #require(database).epoch
    #expect(removed.isPresent(in: old) && !removed.isPresent(in: new))
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("a primary rejects clients only while it has neither a lease nor its standby")
  func fence() {
    func at(_ milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }
    var fence = PrimaryFence(at: at(0))
    let checks = [
      (1_400, true, false), (1_500, true, true), (1_600, false, false), (60_000, false, false),
      (60_499, true, false),
      (60_500, true, true),
    ]
    for (time, isExposed, rejects) in checks {
      let answer = fence.rejectsClients(at: at(time)) { isExposed }
      #expect(answer == rejects, "at \(time) ms")
    }
    fence.renew(at: at(61_000), tolerance: .shortest)
    let afterRenewal = fence.rejectsClients(at: at(61_000)) { true }
    #expect(!afterRenewal)
  }

  @Test(
    "a primary that is cut off holds its clients within the tolerance, and rejects them only after it",
    arguments: [3_000, 5_000, 10_000], [(0, 0), (1_250, 0), (0, 2_500), (1_250, 2_500)])
  func hold(tolerance: Int, lags: (lease: Int, list: Int)) {
    var fence = PrimaryFence(at: .origin)
    fence.renew(at: .origin + .milliseconds(lags.lease), tolerance: Tolerance(.milliseconds(tolerance)))
    for time in stride(from: lags.lease, through: tolerance - 100, by: 50) {
      let rejects = fence.rejectsClients(at: .origin + .milliseconds(time)) { time > lags.list }
      #expect(!rejects, "at \(time) ms")
    }
    #expect(fence.holdsClients)
    _ = fence.rejectsClients(at: .origin + .milliseconds(tolerance)) { false }
    #expect(!fence.holdsClients)
  }

  @Test("after a pause, a listed standby does not end the hold at once")
  func holdAfterPause() {
    var fence = PrimaryFence(at: .origin)
    fence.renew(at: .origin, tolerance: .standard)
    let rejects = fence.rejectsClients(at: .origin + .seconds(8)) { false }
    #expect(!rejects && fence.holdsClients)
    fence.renew(at: .origin + .seconds(8), tolerance: .standard)
    #expect(!fence.holdsClients)
  }
}
