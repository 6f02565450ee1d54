import Cluster
import Manager
import ManagerSubject
import Raft
import Testing
import WireFormat

@Suite("What a node does for a database that the log gives it a part in")
struct DatabaseStepTests {
  private var subject = Subject()
  /// Heard from node b.
  private var reports: UInt64 = 0

  /// The database steps it asked for since the last call.
  private mutating func databaseSteps() -> [(id: Manager.ActionID, step: DatabaseAction.Step)] {
    subject.takeActions().compactMap {
      if case .database(let action) = $0.action { ($0.id, action.step) } else { nil }
    }
  }

  private static var database: DatabaseSpecification {
    DatabaseSpecification(name: "db", zones: ["a"], owner: "ana")
  }

  private func step(_ epoch: UInt64, _ mode: Database.Mode) -> Intent {
    .database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode))
  }

  private mutating func see(
    _ server: DatabaseObservation.Server, epoch: UInt64 = 3, isStandby: Bool = false
  ) {
    subject.step(
      .observed(
        .database(
          DatabaseObservation(
            database: "db",
            data: .present(systemIdentifier: 7, timeline: 1, standby: isStandby, shutdown: nil),
            server: server, epoch: epoch))))
  }

  /// Node a is the primary, alone.
  private mutating func bePrimary(of specification: DatabaseSpecification, at level: FeatureLevel = .current)
  {
    var node = Subject.described("a")
    node.runsDatabases = true
    subject = Subject(managers: 3, node: node, clusterLevel: level)
    subject.commit(
      .register(node), .deploy(Stack(name: "data", databases: [specification])),
      step(1, .initializing(primary: "a")), step(2, .solo(primary: "a")))
    see(.primary(position: LSN(1), synchronousStandby: nil, standbys: []))
  }

  /// Puts a specification in force, with its parameters.
  private mutating func deploy(_ specification: DatabaseSpecification) {
    let deployment = Intent.deploy(Stack(name: "data", databases: [specification]))
    guard !specification.parameters.isEmpty else { return subject.commit(deployment) }
    let verdict = ParameterVerdict(change: subject.manager.state.appliedIndex + 1, rejection: nil)
    subject.commit(deployment, .databaseChange("db", .validated(verdict)))
  }

  @Test("parameters that wait for a restart are reported once, and hold up no other step")
  mutating func restartNeeded() throws {
    bePrimary(of: Self.database)
    for _ in 0..<9 {
      var steps = databaseSteps()
      while steps.isEmpty {
        subject.pass(.milliseconds(100))
        steps = databaseSteps()
      }
      #expect(steps.map(\.step) == [.configure(following: nil)])
      subject.finish(try #require(steps.first).id, .failed("restart the server"))
      #expect(subject.report?.problems.map(\.message) == ["database db: restart the server"])
    }
    #expect(subject.warnings == ["database db: restart the server"])
    see(.stopped)
    #expect(databaseSteps().map(\.step) == [.startPrimary(synchronousStandby: nil)])
  }

  @Test("a server relies on the copy of its open WAL segment only once every node can restore that")
  mutating func openSegment() throws {
    bePrimary(of: Self.database, at: .minimum)
    func finishConfiguration() throws -> DatabaseAction {
      let actions: [(id: Manager.ActionID, action: DatabaseAction)] = subject.takeActions().compactMap {
        if case .database(let action) = $0.action { ($0.id, action) } else { nil }
      }
      #expect(actions.map(\.action.step) == [.configure(following: nil)])
      let first = try #require(actions.first)
      subject.finish(first.id, .done)
      return first.action
    }
    let before = try finishConfiguration()
    subject.commit(.raise(.current))
    let after = try finishConfiguration()
    #expect(!before.reliesOnOpenSegment && after.reliesOnOpenSegment)
    #expect(databaseSteps().isEmpty)
  }

  @Test("a finished upgrade's old data is deleted only while the new data is seen to be intact")
  mutating func finishedUpgrade() throws {
    var node = Subject.described("a")
    node.runsDatabases = true
    subject = Subject(managers: 3, node: node)
    func change(_ change: MaintenanceChange) -> Intent { .databaseChange("db", .maintenance(change)) }
    subject.commit(
      .register(node), .deploy(Stack(name: "data", databases: [Self.database])),
      step(1, .initializing(primary: "a")),
      .database(
        DatabaseStep(database: "db", expectedEpoch: 2, mode: .solo(primary: "a"), systemIdentifier: 6)),
      change(.upgrade(to: 18, onlyChecks: false)))
    let id = try #require(subject.manager.state.databases["db"]?.upgrade?.id)
    subject.commit(
      change(.checked(id, from: 15)), change(.converted(id, systemIdentifier: 7)), change(.finishUpgrade))
    func discards(_ server: DatabaseObservation.Server, awaitsProbe: Bool = false) -> Bool {
      var seen = DatabaseObservation(
        database: "db", data: .present(systemIdentifier: 7, timeline: 1, standby: false, shutdown: nil),
        server: server,
        epoch: 5)
      seen.maintenance.kept = [.init(version: 15, systemIdentifier: 6)]
      seen.awaitsProbe = awaitsProbe
      subject.step(.observed(.database(seen)))
      return databaseSteps().contains { $0.step == .maintain(.discard(6)) }
    }
    let running = DatabaseObservation.Server.primary(position: LSN(1), synchronousStandby: nil, standbys: [])
    #expect(
      [discards(.stopped), discards(running, awaitsProbe: true), discards(running)] == [false, false, true])
  }

  @Test("what failed of a database is forgotten once nothing is to be done about it any more")
  mutating func overcome() throws {
    bePrimary(of: Self.database)
    subject.finish(try #require(databaseSteps().first).id, .done)
    see(.stopped)
    subject.finish(try #require(databaseSteps().first).id, .failed("no answer in time"))
    #expect(subject.report?.problems.map(\.message) == ["database db: no answer in time"])
    see(.primary(position: LSN(1), synchronousStandby: nil, standbys: []))
    #expect(subject.report?.problems.map(\.message) == [])
  }

  @Test("what a stack file says anew of a database is brought to its running server, until that has worked")
  mutating func changedDatabase() throws {
    var specification = Self.database
    bePrimary(of: specification)
    // This process does not know what the server was told before.
    var steps = databaseSteps()
    #expect(steps.map(\.step) == [.configure(following: nil)])
    subject.finish(try #require(steps.first).id, .done)
    subject.pass(.seconds(3))
    #expect(databaseSteps().isEmpty)
    specification.parameters = [Setting("work_mem", "8MB")]
    deploy(specification)
    steps = databaseSteps()
    #expect(steps.map(\.step) == [.configure(following: nil)])
    subject.finish(try #require(steps.first).id, .failed("no"))
    subject.pass(.seconds(1))
    steps = databaseSteps()
    #expect(steps.map(\.step) == [.configure(following: nil)])
    subject.finish(try #require(steps.first).id, .failed("not heard of again"))
    // A failed step may have taken effect, so reverting the change needs a step too.
    specification.parameters = []
    deploy(specification)
    subject.pass(.seconds(1))
    steps = databaseSteps()
    #expect(steps.map(\.step) == [.configure(following: nil)])
    subject.finish(try #require(steps.first).id, .done)
    subject.pass(.seconds(3))
    #expect(databaseSteps().isEmpty)
  }

  @Test(
    "a server that was started for a change is told again what it was told before, once that is taken back")
  mutating func changedWhileStarting() throws {
    var specification = Self.database
    bePrimary(of: specification)
    subject.finish(try #require(databaseSteps().first).id, .done)
    see(.busy(.unknown))
    specification.parameters = [Setting("work_mem", "8MB")]
    deploy(specification)
    see(.stopped)
    let start = try #require(databaseSteps().last)
    #expect(start.step == .startPrimary(synchronousStandby: nil))
    specification.parameters = []
    deploy(specification)
    see(.primary(position: LSN(1), synchronousStandby: nil, standbys: []))
    subject.finish(start.id, .done)
    #expect(databaseSteps().map(\.step) == [.configure(following: nil)])
  }

  @Test("a lone primary that is about to wait for a standby is told to wait for nobody")
  mutating func unproven() throws {
    bePrimary(of: Self.database)
    subject.finish(try #require(databaseSteps().first).id, .done)
    see(.primary(position: LSN(1), synchronousStandby: "", standbys: []))
    #expect(databaseSteps().map(\.step) == [.synchronize(standby: nil)])
  }

  /// Node a's server is to follow node b's, and is told how.
  private mutating func beSecondary() {
    var node = Subject.described("a")
    node.runsDatabases = true
    subject = Subject(managers: 3, node: node)
    // The primary's node stays heard.
    subject.leader = 2
    let specification = DatabaseSpecification(name: "db", zones: ["b", "a"], owner: "ana")
    subject.commit(
      .register(node), .register(Subject.described("b")),
      .deploy(Stack(name: "data", databases: [specification])),
      step(1, .initializing(primary: "b")),
      .database(
        DatabaseStep(database: "db", expectedEpoch: 2, mode: .solo(primary: "b"), systemIdentifier: 7)),
      step(3, .syncing(primary: "b", secondary: "a")))
    hearPrimary()
    see(standby(), epoch: 4, isStandby: true)
    subject.finishActions()
  }

  private func standby(at position: UInt64 = 1, streaming: Bool = false) -> DatabaseObservation.Server {
    .standby(
      received: LSN(position), replayed: LSN(1), streaming: streaming, name: "tercet_a_4",
      upstream: "10.0.0.1")
  }

  /// Node b says of its server that it is the primary, and whether it streams to node a's.
  private mutating func hearPrimary(
    streaming: Bool = false, serving: Bool = true, damagedAnd health: DatabaseObservation.Health? = nil
  ) {
    reports += 1
    var report = Report(description: Subject.described("b"), process: 1, sequence: reports, appliedIndex: 6)
    let follower = DatabaseObservation.Standby(
      name: "tercet_a_4", isStreaming: streaming, isSynchronous: false, flushed: LSN(1))
    report.databases = [
      DatabaseObservation(
        database: "db", data: .present(systemIdentifier: 7, timeline: 1, standby: false, shutdown: nil),
        server: serving
          ? .primary(position: LSN(1), synchronousStandby: nil, standbys: [follower]) : .stopped,
        epoch: 4)
    ]
    if let health {
      report.databases[0].health = health
      report.databases[0].findings = [ServerFinding(.damaged, "its data is damaged")]
    }
    subject.receive(.report(report), from: 2)
  }

  /// The standby has stalled, and its driver refuses to follow.
  private mutating func findDivergence() throws {
    subject.pass(.seconds(3))
    let examination = try #require(databaseSteps().last)
    subject.finish(examination.id, .refused("its WAL has diverged"))
    let stop = try #require(databaseSteps().last)
    #expect(stop.step == .stop)
    see(.stopped, epoch: 4, isStandby: true)
    subject.finish(stop.id, .done)
  }

  private var clone: DatabaseAction.Step {
    .clone(from: .init(address: "10.0.0.1", port: 5432, standbyName: "tercet_a_4"))
  }

  @Test(
    "a standby that does not follow is examined again and again, and never copied because time has passed")
  mutating func replaysLong() {
    beSecondary()
    _ = databaseSteps()
    see(.busy(.unknown), epoch: 4, isStandby: true)
    subject.pass(.seconds(600))
    see(standby(), epoch: 4, isStandby: true)
    for _ in 0..<100 {
      subject.pass(.seconds(3))
      subject.finishActions()
    }
    let steps = databaseSteps().map(\.step)
    #expect(steps.count { if case .follow = $0 { true } else { false } } > 10)
    #expect(!steps.contains(.stop) && !steps.contains(clone))
  }

  @Test("a standby that its primary sends away is copied anew, though it says that it streams")
  mutating func sentAway() throws {
    beSecondary()
    see(standby(streaming: true), epoch: 4, isStandby: true)
    try findDivergence()
    #expect(databaseSteps().last?.step == clone)
  }

  @Test(
    "a damaged primary is not copied, whatever else is wrong with it",
    arguments: [DatabaseObservation.Health.damaged, .diskFull, .hung])
  mutating func damagedSource(health: DatabaseObservation.Health) throws {
    beSecondary()
    try findDivergence()
    let copy = try #require(databaseSteps().last)
    hearPrimary(damagedAnd: health)
    subject.finish(copy.id, .failed("a page fails its checksum"))
    subject.pass(.seconds(10))
    #expect(databaseSteps().isEmpty)
    hearPrimary()
    subject.pass(.seconds(1))
    #expect(databaseSteps().map(\.step) == [clone])
  }

  @Test("a copy that keeps failing is retried after twice the delay each time, and the report says why")
  mutating func copyFails() throws {
    beSecondary()
    try findDivergence()
    for (attempt, delay) in [1, 2, 4, 8, 16].enumerated() {
      let copy = try #require(databaseSteps().last)
      #expect(copy.step == clone)
      subject.finish(copy.id, .failed("no space left on device"))
      let times = attempt == 0 ? "once" : "\(attempt + 1) times"
      #expect(
        subject.report?.problems.map(\.message.encoded) == [
          "database db: the copy from the primary has failed \(times) and is retried after \(delay) s: "
            + "no space left on device"
        ])
      subject.pass(.milliseconds(delay * 1_000 - 1))
      #expect(databaseSteps().isEmpty)
      subject.pass(.milliseconds(1_001))
    }
  }

  /// The primary's node is silent while eight steps fail, and is heard again right after the last.
  private mutating func failWhileApart() {
    subject.hears = nil
    subject.pass(.seconds(5))
    var failures = 0
    for _ in 0..<300 where failures < 8 {
      subject.pass(.seconds(1))
      failures += databaseSteps().count
      subject.finishActions(.failed("the primary does not answer"))
    }
    #expect(failures == 8)
    hearPrimaryAgain()
  }

  /// The reconciler gets one pass, and no time: a step that still has any delay is not taken.
  private mutating func hearPrimaryAgain() {
    hearPrimary()
    // A report does not cause a pass, but any change of the state does.
    subject.commit(.register(Subject.described("c")))
  }

  @Test("after a long cut a former primary is examined, rewound and started without a delay")
  mutating func rejoinsAfterCut() throws {
    beSecondary()
    see(.stopped, epoch: 4)
    failWhileApart()
    let examination = try #require(databaseSteps().last)
    subject.finish(examination.id, .refused("its WAL has diverged"))
    let copy = try #require(databaseSteps().last)
    #expect(copy.step == clone)
    subject.pass(.milliseconds(200))
    see(.stopped, epoch: 4, isStandby: true)
    subject.finish(copy.id, .done)
    #expect(databaseSteps().map(\.step) == [examination.step])
  }

  @Test("a copy that failed during a cut is retried in the first pass that hears the primary's node")
  mutating func copiesAfterCut() throws {
    beSecondary()
    try findDivergence()
    for delay in [1, 2, 4, 8, 16] {
      subject.finish(try #require(databaseSteps().last).id, .failed("the connection was reset"))
      subject.pass(.seconds(delay + 1))
    }
    let copy = try #require(databaseSteps().last)
    #expect(copy.step == clone)
    subject.hears = nil
    subject.pass(.seconds(5))
    // The sixth failure would delay the next copy by 32 s.
    subject.finish(copy.id, .failed("the primary does not answer"))
    hearPrimaryAgain()
    #expect(databaseSteps().map(\.step) == [clone])
  }

  @Test("no copy replaces data while the primary's node is not heard")
  mutating func noCopyDuringCut() throws {
    beSecondary()
    try findDivergence()
    let copy = try #require(databaseSteps().last)
    subject.hears = nil
    subject.pass(.seconds(5))
    subject.finish(copy.id, .failed("the primary does not answer"))
    subject.pass(.seconds(300))
    #expect(databaseSteps().isEmpty)
    hearPrimaryAgain()
    #expect(databaseSteps().map(\.step) == [clone])
  }

  @Test("a server that does not start is retried, not copied")
  mutating func startFails() {
    beSecondary()
    see(.stopped, epoch: 4, isStandby: true)
    for _ in 0..<20 {
      subject.finishActions(.failed("its port is taken"))
      subject.pass(.seconds(11))
    }
    #expect(!databaseSteps().map(\.step).contains(clone))
  }

  @Test("a replaced primary is stopped even if it is too hung to answer")
  mutating func replacedAndHung() {
    beSecondary()
    _ = databaseSteps()
    see(.busy(.unknown), epoch: 3)
    guard case .database(let action)? = subject.takeActions().last?.action else {
      Issue.record("it runs on")
      return
    }
    #expect(action.step == .stop && action.isUrgent)
  }

  @Test("only the primary's manager renews a lease, and only while it hears a leader")
  mutating func leases() {
    beSecondary()
    subject.pass(.seconds(2))
    #expect(subject.leases.isEmpty)
    bePrimary(of: Self.database)
    for _ in 0..<30 {
      subject.answerRead()
      subject.pass(.milliseconds(100))
    }
    #expect(subject.leases.count >= 9 && Set(subject.leases) == ["db"])
    subject.hears = nil
    subject.pass(.milliseconds(1_100))
    subject.leases = []
    subject.pass(.seconds(10))
    #expect(subject.leases.isEmpty)
  }

  @Test("a leader whose heartbeats arrive, but that answers no read, soon renews no lease")
  mutating func leaseWithoutReads() {
    bePrimary(of: Self.database)
    subject.answerRead()
    subject.pass(.milliseconds(1_250))
    #expect(!subject.leases.isEmpty)
    subject.leases = []
    subject.pass(.seconds(10))
    #expect(subject.leases.isEmpty)
  }

  @Test("a manager that resumes after a long pause renews no lease on what it believed before")
  mutating func leaseAfterPause() {
    bePrimary(of: Self.database)
    subject.answerRead()
    subject.pass(.seconds(1))
    subject.leases = []
    subject.now = subject.now + .seconds(60)
    subject.follow(3)
    subject.hears = nil
    subject.pass(.seconds(5))
    #expect(subject.leases.isEmpty)
  }

  @Test("after a cut, heartbeats renew no lease until the leader has answered a read", arguments: [2, 4, 20])
  mutating func leaseAfterCut(seconds: Int) {
    bePrimary(of: Self.database)
    subject.answerRead()
    subject.hears = nil
    subject.pass(.seconds(seconds))
    subject.leases = []
    subject.hears = 3
    subject.pass(.milliseconds(500))
    #expect(subject.leases.isEmpty)
    subject.answerRead()
    #expect(subject.leases == ["db"])
  }

  @Test("data that has taken no step since the node became the secondary does not count as the secondary's")
  mutating func otherData() {
    beSecondary()
    subject.commit(step(4, .sync(primary: "b", secondary: "a")))
    subject.finishActions()
    _ = databaseSteps()
    see(.stopped, epoch: 3, isStandby: true)
    subject.pass(.seconds(5))
    #expect(databaseSteps().isEmpty)
    see(.stopped, epoch: 4, isStandby: true)
    guard case .follow? = databaseSteps().last?.step else {
      Issue.record("its own data does")
      return
    }
  }

  @Test(
    "a standby that takes no connections is promoted when its part is the primary's; another busy server is let be"
  )
  mutating func startingStandby() {
    beSecondary()
    subject.commit(
      step(4, .sync(primary: "b", secondary: "a")), step(5, .promoting(primary: "a", from: "b")))
    see(.busy(.unknown), epoch: 4, isStandby: true)
    subject.finishActions()
    _ = databaseSteps()
    subject.pass(.seconds(5))
    #expect(databaseSteps().isEmpty)
    see(.busy(.recovering), epoch: 4, isStandby: true)
    #expect(databaseSteps().map(\.step) == [.promote])
  }

  @Test("a primary whose switchover was abandoned is told so, while it is still about to stop")
  mutating func stopTakenBack() throws {
    beSecondary()
    subject.commit(
      step(4, .sync(primary: "b", secondary: "a")), step(5, .promoting(primary: "a", from: "b")),
      step(6, .solo(primary: "a")), step(7, .syncing(primary: "a", secondary: "b")),
      step(8, .sync(primary: "a", secondary: "b")))
    let standby = DatabaseObservation.Standby(
      name: "tercet_b_8", isStreaming: true, isSynchronous: true, flushed: LSN(9), replayed: LSN(9))
    let server = DatabaseObservation.Server.primary(
      position: LSN(9), synchronousStandby: "tercet_b_8", standbys: [standby])
    see(server, epoch: 9)
    for _ in 0..<5 {
      subject.finishActions()
      subject.pass(.seconds(1))
    }
    _ = databaseSteps()
    subject.commit(step(9, .switching(from: "a", to: "b")))
    #expect(databaseSteps().map(\.step) == [.stop])
    subject.commit(step(10, .sync(primary: "a", secondary: "b")))
    #expect(databaseSteps().map(\.step) == [.configure(following: nil)])
  }

  @Test("a node without a copy of a database takes it over for nobody")
  mutating func nothingToTakeOver() {
    subject = Subject.leading()
    subject.submit(.deploy(Stack(name: "data", databases: [Self.database])), token: 1)
    subject.submit(.takeOver(database: "db", on: "c"), token: 2)
    guard case .applied(let applied) = subject.answers[2] else {
      Issue.record("it is not applied")
      return
    }
    #expect(applied.outcome == .refused(reason: "node c holds no copy of database db"))
  }

  @Test("a standby keeps its data while it gets on, and when its primary says that it has caught up")
  mutating func getsOn() {
    beSecondary()
    for position in 2...5 {
      subject.pass(.seconds(8))
      see(standby(at: UInt64(position)), epoch: 4, isStandby: true)
    }
    hearPrimary(streaming: true)
    subject.pass(.seconds(60))
    #expect(databaseSteps().allSatisfy { $0.step != .stop })
  }

  @Test(
    "a standby keeps its data while its primary does not serve, or is not heard", arguments: [true, false])
  mutating func primaryIsAway(isHeard: Bool) {
    beSecondary()
    if isHeard { hearPrimary(serving: false) } else { subject.hears = nil }
    subject.pass(.seconds(60))
    #expect(databaseSteps().allSatisfy { $0.step != .stop })
  }

  @Test(
    "a standby that says it has more than its primary wrote has caught up", arguments: [LSN(5), LSN(.max)])
  mutating func impossiblyFarStandby(_ flushed: LSN) throws {
    var node = Subject.described("a")
    node.runsDatabases = true
    subject = Subject(managers: 3, node: node)
    var other = Subject.described("b")
    other.runsDatabases = true
    let specification = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
    subject.commit(
      .register(node), .register(other), .deploy(Stack(name: "data", databases: [specification])),
      step(1, .initializing(primary: "a")), step(2, .solo(primary: "a")),
      step(3, .syncing(primary: "a", secondary: "b")))
    let name = "tercet_b_4"
    let standby = DatabaseObservation.Standby(
      name: name, isStreaming: true, isSynchronous: false, flushed: flushed)
    subject.step(
      .observed(
        .database(
          DatabaseObservation(
            database: "db", data: .present(systemIdentifier: 7, timeline: 1, standby: false, shutdown: nil),
            server: .primary(position: LSN(9), synchronousStandby: nil, standbys: [standby]), epoch: 4))))
    let admission = try #require(databaseSteps().first)
    #expect(admission.step == .admit(standby: name))
    subject.finish(admission.id, .done)
    subject.pass(.seconds(1))
    #expect(databaseSteps().map(\.step) == [.synchronize(standby: name)])
  }
}
