import Cluster
import Control
import Raft
import Testing

@Suite("Databases")
struct DatabaseTests {
  private static let initializing = Database.Mode.initializing(primary: "a")
  private static let solo = Database.Mode.solo(primary: "a")
  private static let syncing = Database.Mode.syncing(primary: "a", secondary: "b")
  private static let sync = Database.Mode.sync(primary: "a", secondary: "b")
  private static let switching = Database.Mode.switching(from: "a", to: "b")
  private static let stopped = Database.Mode.stopped(from: "a", to: "b", at: LSN(100))
  private static let promoting = Database.Mode.promoting(primary: "b", from: "a")
  private static let toSync = [initializing, solo, syncing, sync]

  /// Nodes a, b and c; the database in zones a and b, in the mode at the path's end.
  private func scene(
    _ path: [Database.Mode] = [], zones: [String] = ["a", "b"], relaxAfter: Duration? = .seconds(5)
  ) -> Scene {
    var scene = Scene(nodes: ["a", "b", "c"]) { $0.runsContainers = false }
    let specification = DatabaseSpecification(name: "db", zones: zones, owner: "ana", relaxAfter: relaxAfter)
    scene.accept(.deploy(Stack(name: "shop", databases: [specification])))
    for mode in path {
      let epoch = scene.state.databases["db"]?.epoch ?? 0
      scene.accept(
        .database(
          DatabaseStep(
            database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: mode == Self.solo ? 42 : nil))
      )
    }
    return scene
  }

  private func observed(
    _ server: DatabaseObservation.Server, shutdown: LSN? = nil, epoch: UInt64 = 2
  ) -> DatabaseObservation {
    DatabaseObservation(
      database: "db",
      data: .present(systemIdentifier: 42, timeline: 1, standby: false, shutdown: shutdown),
      server: server, epoch: epoch)
  }

  private static let absent = DatabaseObservation(database: "db", data: .absent, server: .stopped, epoch: 0)
  /// The secondary's name: it follows since epoch 4.
  private static let follower = Database.standbyName(node: "b", epoch: 4)

  private func primary(
    _ standby: String? = follower, streams: Bool = true, isSynchronous: Bool = true
  ) -> DatabaseObservation {
    let standbys = standby.map {
      [
        DatabaseObservation.Standby(
          name: $0, isStreaming: streams, isSynchronous: isSynchronous, flushed: LSN(50))
      ]
    }
    return observed(.primary(position: LSN(50), synchronousStandby: standby, standbys: standbys ?? []))
  }

  private func standby(_ name: String = follower, streams: Bool = true, received: UInt64 = 50)
    -> DatabaseObservation
  {
    observed(
      .standby(
        received: LSN(received), replayed: LSN(received), streaming: streams, name: name, upstream: "a"))
  }

  /// In sync, both healthy.
  private func synchronous(relaxAfter: Duration? = .seconds(5)) -> Scene {
    var scene = scene(Self.toSync, relaxAfter: relaxAfter)
    scene.databases["a"] = primary()
    scene.databases["b"] = standby()
    return scene
  }

  // MARK: Copies

  @Test("a copy that is behind counts as catching up only while it advances")
  func stall() {
    var scene = scene([Self.initializing, Self.solo, Self.syncing])
    scene.report(.primary(position: LSN(900), synchronousStandby: nil, standbys: []), on: "a")
    func codes(at position: UInt64, after seconds: Int) -> [ProblemCode] {
      scene.report(
        .standby(received: LSN(position), replayed: LSN(position), streaming: true, name: "b", upstream: "a"),
        on: "b")
      _ = scene.reconcile(after: .seconds(seconds))
      return scene.controllers.problems.map(\.code)
    }
    #expect(codes(at: 5, after: 0) == [.databaseNotReplicated])
    #expect(codes(at: 5, after: 14) == [.databaseNotReplicated])
    #expect(codes(at: 5, after: 1) == [.databaseReplicationStalled])
    #expect(codes(at: 6, after: 1) == [.databaseNotReplicated])
  }

  @Test("a new database begins in its first zone, once that node's driver has spoken")
  func begin() {
    var scene = scene()
    scene.databases["b"] = Self.absent
    #expect(scene.reconcile() == [])
    scene.databases["a"] = Self.absent
    #expect(scene.reconcile().modes == [Self.initializing])
  }

  @Test("…or in its second, when the first has no node that is there")
  func beginElsewhere() {
    var scene = scene()
    scene.accept(.drain(node: "a"))
    scene.databases["b"] = Self.absent
    #expect(scene.reconcile().modes == [.initializing(primary: "b")])
  }

  @Test("the first primary is alone once it is up, and its system identifier is kept")
  func initialized() {
    var scene = scene([Self.initializing])
    scene.databases["a"] = observed(.busy(.unknown))
    #expect(scene.reconcile() == [])
    scene.databases["a"] = primary(nil)
    var step = DatabaseStep(database: "db", expectedEpoch: 2, mode: Self.solo, systemIdentifier: 42)
    step.acknowledged = WALPosition(timeline: 1, lsn: LSN(50))
    #expect(scene.reconcile() == [.database(step)])
  }

  @Test("a server of an earlier cluster that still runs is not taken for the new database")
  func foreignServer() {
    var scene = scene([Self.initializing])
    scene.databases["a"] = observed(
      .primary(position: LSN(50), synchronousStandby: nil, standbys: []), epoch: 9)
    #expect(scene.reconcile() == [])
    #expect(
      scene.controllers.problems.map(\.message.encoded).first?.contains("its directory on a holds other data")
        == true
    )
  }

  @Test("a primary that is up gets a secondary in the other zone, once that node's driver has spoken")
  func secondary() {
    var scene = scene([Self.initializing, Self.solo])
    scene.databases["b"] = Self.absent
    #expect(scene.reconcile() == [])
    #expect(scene.controllers.problems.map(\.message) == ["database db: its only server, on a, is not up"])
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile().modes == [Self.syncing])
    scene.databases["b"] = nil
    #expect(scene.reconcile() == [])
    #expect(scene.controllers.problems.map(\.message) == ["database db has no secondary: it runs alone"])
  }

  @Test("the loss of the only copy's data is named, with the restore")
  func dataGone() {
    var scene = scene([Self.initializing, Self.solo, Self.syncing])
    scene.databases["a"] = Self.absent
    scene.databases["b"] = Self.absent
    scene.act()
    scene.act(after: .seconds(5))
    #expect(
      scene.controllers.problems.contains {
        $0.message.encoded.contains("`tercet backup restore db --in-place`")
      })
  }

  @Test("a database of one zone stays alone without a problem")
  func oneZone() {
    var scene = scene([Self.initializing, Self.solo], zones: ["a"])
    scene.databases["a"] = primary(nil)
    scene.databases["b"] = Self.absent
    #expect(scene.reconcile() == [])
    #expect(scene.controllers.problems.map(\.message) == [])
  }

  @Test(
    "a secondary counts only when both ends agree that it streams, synchronously, under this epoch's name")
  func caughtUp() {
    let earlier = Database.standbyName(node: "b", epoch: 2)
    for (atPrimary, atSecondary, isInSync) in [
      (primary(), standby(), true),
      (primary(nil), standby(), false),
      (primary(streams: false), standby(), false),
      (primary(isSynchronous: false), standby(), false),
      (primary(), standby(streams: false), false),
      (primary(earlier), standby(earlier), false),
      (primary(), standby(earlier), false),
      (primary(), observed(.busy(.unknown)), false),
      (observed(.busy(.unknown)), standby(), false),
    ] {
      var scene = scene([Self.initializing, Self.solo, Self.syncing])
      scene.databases["a"] = atPrimary
      scene.databases["b"] = atSecondary
      #expect(scene.reconcile().modes == (isInSync ? [Self.sync] : []), "\(atPrimary) \(atSecondary)")
    }
  }

  @Test("a secondary that is lost or drained while it catches up is dropped")
  func secondaryLeaves() {
    for leave in [Intent.health(node: "b", .lost), .drain(node: "b")] {
      var scene = scene([Self.initializing, Self.solo, Self.syncing])
      scene.databases["a"] = primary(nil)
      scene.silence("b")
      scene.pass(.seconds(2))
      scene.apply(.health(node: "b", .lost))
      scene.apply(leave)
      #expect(scene.reconcile().modes == [Self.solo])
    }
  }

  @Test("…but a copy under way goes on while the primary still sends it, and no commit waits")
  func copyOutlivesSilence() {
    for (isSent, waitsFor, modes) in [
      (true, nil, []), (true, Self.follower, [Self.solo]), (false, nil, [Self.solo]),
    ] {
      var scene = scene([Self.initializing, Self.solo, Self.syncing])
      let copy = DatabaseObservation.Standby(
        name: isSent ? Database.copyName : "other", isStreaming: true, isSynchronous: false, flushed: LSN(0))
      scene.databases["a"] = observed(
        .primary(position: LSN(50), synchronousStandby: waitsFor, standbys: [copy]))
      scene.silence("b")
      scene.pass(.seconds(2))
      scene.apply(.health(node: "b", .lost))
      #expect(scene.reconcile().modes == modes)
    }
  }

  @Test(
    "a primary that is lost with the only complete copy is waited for, never replaced",
    arguments: [[initializing], [initializing, solo], [initializing, solo, syncing]])
  func onlyCopy(path: [Database.Mode]) {
    var scene = scene(path)
    scene.databases["a"] = primary()
    scene.databases["b"] = standby()
    scene.silence("a")
    scene.act(after: .seconds(2))
    for _ in 0..<3 { #expect(scene.reconcile(after: .seconds(600)) == []) }
  }

  // MARK: Failover

  @Test("a primary whose node is silent for 600 ms is replaced by its synchronous secondary")
  func failover() {
    var scene = synchronous()
    scene.silence("a")
    #expect(scene.reconcile(after: .milliseconds(599)) == [])
    #expect(scene.controllers.nextPass <= scene.now + .milliseconds(1))
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.promoting])
  }

  @Test("a new leader listens for 600 ms before it takes a primary for lost")
  func newLeader() {
    var scene = synchronous()
    scene.silence("a")
    scene.pass(.milliseconds(1_900))
    scene.leadingSince = scene.now
    #expect(scene.reconcile() == [])
    scene.speak("a")
    scene.silence("a")
    #expect(scene.reconcile(after: .milliseconds(599)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.promoting])
  }

  @Test("a secondary that fell silent together with its primary is not promoted before it is heard again")
  func bothSilent() {
    var scene = synchronous()
    scene.silence("a")
    scene.pass(.milliseconds(300))
    scene.silence("b")
    #expect(scene.reconcile(after: .milliseconds(300)) == [])
    #expect(scene.controllers.nextPass <= scene.now + .milliseconds(50))
    scene.speak("b")
    #expect(scene.reconcile(after: .milliseconds(50)).modes == [Self.promoting])
  }

  @Test("after a pause of the leader, a secondary is not promoted before it is heard again")
  func silentDuringPause() {
    var scene = synchronous()
    scene.silence("b")
    scene.pass(.seconds(1))
    scene.listeningSince = scene.now
    scene.databases["a"]?.health = .hung
    #expect(scene.reconcile(after: .milliseconds(100)).modes == [])
    scene.speak("b")
    #expect(scene.reconcile(after: .milliseconds(50)).modes == [Self.promoting])
  }

  @Test("without a secondary that is there and follows, nobody takes over")
  func noSecondary() {
    for server in [DatabaseObservation.Server.stopped, .busy(.unknown), nil] {
      var scene = synchronous()
      scene.databases["b"] = server.map { observed($0) }
      scene.silence("a")
      #expect(scene.reconcile(after: .seconds(1)) == [])
      #expect(
        scene.controllers.problems.map(\.message) == [
          "database db: a does not answer, and b cannot take over"
            + (server == nil ? ": it does not report" : "")
        ])
    }
    var scene = synchronous()
    scene.silence("a")
    scene.silence("b")
    scene.act(after: .seconds(2))
    #expect(scene.reconcile(after: .seconds(600)).modes == [])
  }

  @Test("after a recovery the log learns from both servers that they are in step")
  func recovered() {
    var scene = synchronous()
    scene.accept(.recovery(Recovery(survivor: NodeID(1), excluded: [NodeID(2)], reason: "fire")))
    let follower = scene.databases["b"]
    scene.databases["b"] = observed(.busy(.unknown))
    #expect(scene.reconcile().modes == [])
    scene.databases["b"] = follower
    #expect(scene.act().modes == [Self.sync])
    #expect(scene.reconcile().modes == [])
  }

  @Test("…and before that the secondary does not take over by itself: the primary may have gone on alone")
  func inDoubt() {
    for mode in [Self.sync, Self.switching] {
      var scene = scene(mode == Self.sync ? Self.toSync : Self.toSync + [mode])
      scene.accept(.recovery(Recovery(survivor: NodeID(1), excluded: [NodeID(2)], reason: "fire")))
      scene.databases["b"] = standby()
      scene.silence("a")
      scene.act(after: .seconds(2))
      #expect(scene.reconcile(after: .seconds(60)).modes == [])
      #expect(
        scene.controllers.problems.map(\.message.encoded).contains {
          $0.contains("tercet db promote db --node b")
        })
    }
  }

  @Test(
    "a secondary that takes no connections without its primary takes over when it has been starting for 30 s")
  func startingSecondary() {
    var scene = synchronous()
    var starting = observed(.busy(.unknown))
    starting.server = .busy(.recovering)
    scene.databases["b"] = starting
    scene.silence("a")
    // That its node is lost comes first.
    scene.act(after: .seconds(2))
    #expect(scene.reconcile().modes == [])
    #expect(scene.reconcile(after: .milliseconds(29_999)).modes == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.promoting])
  }

  @Test(
    "a primary that restarts within 5 s while its manager reports keeps its place; after that it does not")
  func restarting() {
    var scene = synchronous()
    scene.databases["a"] = observed(.busy(.unknown))
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    scene.databases["a"] = primary()
    #expect(scene.reconcile() == [])
    scene.databases["a"] = observed(.stopped)
    #expect(scene.reconcile(after: .seconds(1)) == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.promoting])
  }

  @Test("a new primary is alone once it takes writes")
  func promoted() {
    var scene = scene(Self.toSync + [Self.promoting])
    scene.databases["b"] = standby()
    #expect(scene.reconcile() == [])
    scene.databases["b"] = primary(nil)
    #expect(scene.reconcile().modes == [.solo(primary: "b")])
  }

  @Test("a silent manager causes no failover for 30 s while the secondary reaches the primary's server")
  func managerGrace() {
    var scene = synchronous()
    scene.databases["b"]?.follower?.link = .confirmed
    scene.silence("a")
    scene.act(after: .seconds(2))
    #expect(scene.reconcile(after: .milliseconds(27_999)).modes == [])
    var cut = scene
    cut.databases["b"]?.follower?.link = .unconfirmed
    #expect(cut.reconcile().modes == [Self.promoting])
    scene.act(after: .milliseconds(1))
    #expect(scene.state.databases["db"]?.transitions.last?.reason == .primaryManagerLost)
  }

  @Test(
    "the primary's health decides the failover",
    arguments: [
      (DatabaseObservation.Health.hung, DatabaseObservation.Health.healthy, 0), (.hung, .hung, nil),
      (.diskFull, .healthy, 5), (.diskFull, .diskFull, nil), (.overloaded, .healthy, nil),
    ] as [(DatabaseObservation.Health, DatabaseObservation.Health, Int?)])
  func health(ofPrimary: DatabaseObservation.Health, ofSecondary: DatabaseObservation.Health, seconds: Int?) {
    var scene = synchronous()
    if ofPrimary == .overloaded { scene.databases["a"] = observed(.busy(.unknown)) }
    if ofSecondary == .diskFull { scene.databases["a"] = observed(.stopped) }
    scene.databases["a"]?.health = ofPrimary
    scene.databases["b"]?.health = ofSecondary
    let first = (0..<60).first { second in !scene.reconcile(after: .seconds(min(second, 1))).modes.isEmpty }
    #expect(first == seconds)
  }

  @Test("a paused database does not fail over, but still goes on without a lost secondary")
  func paused() {
    var scene = synchronous()
    scene.accept(.databaseChange("db", .pause))
    var relaxing = scene
    scene.silence("a")
    scene.act(after: .seconds(2))
    #expect(scene.reconcile(after: .seconds(600)).modes == [])
    relaxing.databases["a"] = primary(nil)
    #expect(relaxing.reconcile() == [])
    #expect(relaxing.act(after: .seconds(5)).modes == [Self.solo])
    #expect(relaxing.reconcile() == [])
  }

  @Test("parameters are accepted by all reachable nodes, or rejected by one")
  func parameters() throws {
    var scene = synchronous()
    var specification = try #require(scene.state.databases["db"]?.specification)
    specification.parameters = [Setting("work_mem", "8MB")]
    scene.accept(.deploy(Stack(name: "shop", databases: [specification])))
    let valid = ParameterVerdict(change: scene.state.appliedIndex, rejection: nil)
    scene.databases["a"]?.verdict = valid
    #expect(scene.reconcile() == [])
    var rejecting = scene
    rejecting.databases["b"]?.verdict = ParameterVerdict(change: valid.change, rejection: "no such library")
    rejecting.act()
    #expect(rejecting.state.databases["db"]?.parameterChange?.rejection == "no such library (on b)")
    scene.databases["b"]?.verdict = valid
    scene.act()
    #expect(scene.state.databases["db"]?.specification == specification)
  }

  @Test("a secondary that drops out for the third time in a row is held back, for longer each time")
  func flapping() {
    var scene = synchronous()
    for hold in [0, 0, 5, 10, 20, 30, 30] {
      #expect(scene.reconcile() == [])
      let epoch = scene.state.databases["db"]?.epoch ?? 0
      scene.accept(.database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: Self.solo)))
      scene.databases["a"] = primary(nil)
      let waited = (0..<60).first { second in !scene.act(after: .seconds(min(second, 1))).modes.isEmpty }
      #expect(waited == hold)
      let name = Database.standbyName(node: "b", epoch: epoch + 2)
      scene.databases["a"] = primary(name)
      scene.databases["b"] = standby(name)
      #expect(scene.act().modes == [Self.sync])
    }
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .seconds(60)) == [])
    let epoch = scene.state.databases["db"]?.epoch ?? 0
    scene.accept(.database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: Self.solo)))
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile().modes == [Self.syncing], "a stable minute clears the count")
  }

  // MARK: Relaxing

  @Test("relax_after counts from the standby's last reply, while Postgres still lists it")
  func relaxFromSilence() {
    var scene = synchronous()
    scene.databases["a"]?.primary?.standbySilence = .milliseconds(4_999)
    #expect(scene.reconcile() == [])
    scene.databases["a"]?.primary?.standbySilence = .seconds(5)
    #expect(scene.reconcile().modes == [Self.solo])
  }

  @Test("a primary goes on alone once its secondary has been away for relax_after")
  func relax() {
    var scene = synchronous()
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.solo])
  }

  @Test("…also while the secondary is new: its commits may wait for it already")
  func relaxWhileSyncing() {
    let path = [Self.initializing, Self.solo, Self.syncing]
    var scene = scene(path)
    // Waited for, and not yet proven.
    scene.databases["a"] = observed(.primary(position: LSN(50), synchronousStandby: "", standbys: []))
    scene.databases["b"] = standby(streams: false)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(4_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.solo])
    var copying = self.scene(path)
    copying.databases["a"] = primary(nil)
    #expect(copying.reconcile() == [])
    #expect(copying.reconcile(after: .seconds(3_600)) == [], "nothing waits for a copy")
  }

  @Test("how long a primary has waited for its secondary is not forgotten when another node comes or goes")
  func relaxAmongOthers() {
    var scene = synchronous()
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile() == [])
    scene.silence("c")
    #expect(scene.reconcile(after: .seconds(3)) == [.health(node: "c", .lost)])
    scene.accept(.health(node: "c", .lost))
    #expect(scene.reconcile(after: .milliseconds(1_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.solo])
  }

  @Test("a secondary that is back in time is waited for anew the next time")
  func relaxAnew() {
    var scene = synchronous()
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile() == [])
    scene.databases["a"] = primary()
    #expect(scene.reconcile(after: .seconds(4)) == [])
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile(after: .seconds(4)) == [])
    #expect(scene.reconcile(after: .seconds(4)) == [])
    #expect(scene.reconcile(after: .seconds(1)).modes == [Self.solo])
  }

  @Test("with relax_after: never it waits, and says that writes wait")
  func relaxNever() {
    var scene = synchronous(relaxAfter: nil)
    scene.databases["a"] = primary(nil)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .seconds(3_600)) == [])
    #expect(
      scene.controllers.problems.map(\.message) == [
        "database db: its secondary does not answer, writes wait for it (relax_after: never); "
          + "deploy it with a time for relax_after to have it go on alone"
      ])
  }

  @Test("…and what to do when the secondary has lost its data")
  func relaxNeverWithoutData() {
    var scene = synchronous(relaxAfter: nil)
    scene.databases["a"] = primary(nil)
    scene.databases["b"] = Self.absent
    #expect(scene.reconcile() == [])
    let remedy = "deploy it with a time for relax_after to have it copied anew"
    #expect(scene.controllers.problems.map(\.message.encoded).first?.hasSuffix(remedy) == true)
  }

  // MARK: Switchover

  @Test("a drained zone gives its primary away in good order; without a secondary that takes it, it keeps it")
  func drained() {
    var scene = synchronous()
    scene.accept(.drain(node: "a"))
    #expect(scene.reconcile().modes == [Self.switching])
    scene.accept(.drain(node: "b"))
    #expect(scene.reconcile() == [])
  }

  @Test("a drain does not hand the database to a machine that lacks more than the primary's")
  func drainedWithoutLibrary() {
    var scene = synchronous()
    scene.accept(.drain(node: "a"))
    for (node, modes) in [("b", []), ("a", [Self.switching])] {
      scene.databases[node]?.dependencies = [Setting("the library postgis-3", "")]
      #expect(scene.reconcile().modes == modes)
    }
  }

  @Test("…but a shutdown does, since a failover would follow")
  func shutdownWithoutLibrary() {
    var scene = synchronous()
    scene.accept(.shutdown(node: "a", isShuttingDown: true))
    scene.databases["b"]?.dependencies = [Setting("the library postgis-3", "")]
    #expect(scene.reconcile().modes == [Self.switching])
  }

  @Test("a drained secondary takes over as any other, and is not waited for when it is switched off")
  func drainedSecondary() {
    for (relaxAfter, modes) in [(Duration.seconds(5), [Self.solo]), (nil, [])] {
      var scene = synchronous(relaxAfter: relaxAfter)
      scene.accept(.drain(node: "b"))
      #expect(scene.reconcile() == [])
      var failing = scene
      failing.silence("a")
      #expect(failing.reconcile(after: .milliseconds(600)).modes == [Self.promoting])
      scene.databases["a"] = primary(streams: false)
      #expect(scene.reconcile() == [])
      #expect(scene.reconcile(after: .seconds(1)).modes == modes)
    }
  }

  @Test("a primary is not given away to a secondary that does not follow it, whoever asked for it")
  func nobodyFollows() {
    var scene = synchronous()
    scene.databases["a"] = primary(streams: false)
    scene.accept(.drain(node: "a"))
    #expect(scene.reconcile() == [])
    scene.accept(.activate(node: "a"), .promote(database: "db"))
    #expect(scene.reconcile().modes == [Self.sync])
  }

  @Test("a drained primary whose server does not come up again is replaced")
  func drainedAndDown() {
    var scene = synchronous()
    scene.accept(.drain(node: "a"))
    scene.databases["a"] = observed(.stopped)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .seconds(5)).modes == [Self.promoting])
  }

  @Test("a switchover goes on when the old primary has shut down cleanly, and remembers where")
  func switchingStops() {
    var scene = scene(Self.toSync + [Self.switching])
    scene.databases["b"] = standby()
    scene.databases["a"] = primary()
    #expect(scene.reconcile() == [])
    scene.databases["a"] = observed(.stopped)
    #expect(scene.reconcile() == [])
    scene.databases["a"] = observed(.stopped, shutdown: LSN(100))
    #expect(scene.reconcile().modes == [Self.stopped])
  }

  @Test("a switchover waits neither for the old primary's archiver nor for more than 2 s of its checkpoint")
  func switchingSlowly() {
    var scene = scene(Self.toSync + [Self.switching])
    scene.databases["b"] = standby()
    scene.databases["a"] = observed(.busy(.unknown), shutdown: LSN(100))
    scene.databases["a"]?.server = .busy(.stopping)
    #expect(scene.reconcile().modes == [Self.stopped])
    scene.databases["a"] = observed(.busy(.unknown))
    scene.databases["a"]?.server = .busy(.stopping)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(1_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.promoting])
  }

  @Test("a switchover whose old primary does not stop within 30 s is abandoned; all is as before")
  func switchingAborts() {
    var scene = scene(Self.toSync + [Self.switching])
    scene.databases["a"] = primary()
    scene.databases["b"] = standby()
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(29_999)) == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.sync])
  }

  @Test("an old primary that is lost in the middle of a switchover leaves its place to the secondary")
  func switchingLoses() {
    var scene = scene(Self.toSync + [Self.switching])
    scene.databases["a"] = primary()
    scene.databases["b"] = standby()
    scene.silence("a")
    #expect(scene.reconcile(after: .milliseconds(1_999)) == [])
    scene.act(after: .milliseconds(1))
    var without = scene
    without.databases["b"] = Self.absent
    #expect(without.reconcile().modes == [], "nothing is there that could be promoted")
    #expect(scene.reconcile().modes == [Self.promoting])
  }

  @Test(
    "the new primary is promoted once it has received the last record of the old",
    arguments: [(99, false), (100, true)])
  func stoppedPromotes(received: UInt64, isPromoted: Bool) {
    var scene = scene(Self.toSync + [Self.switching, Self.stopped])
    scene.databases["b"] = standby(received: received)
    #expect(scene.reconcile().modes == (isPromoted ? [Self.promoting] : []))
  }

  @Test("a new primary that fell silent after that is not promoted, and the old one goes on alone")
  func stoppedAndSilent() {
    var scene = scene(Self.toSync + [Self.switching, Self.stopped])
    scene.databases["a"] = observed(.stopped, shutdown: LSN(100))
    scene.databases["b"] = standby(received: 100)
    scene.silence("b")
    scene.pass(.milliseconds(300))
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(1_699)) == [])
    scene.act(after: .milliseconds(1))
    #expect(scene.reconcile().modes == [Self.solo])
  }

  @Test("if it never does, the old primary goes on alone after 30 s")
  func stoppedAborts() {
    var scene = scene(Self.toSync + [Self.switching, Self.stopped])
    scene.databases["a"] = observed(.stopped, shutdown: LSN(100))
    scene.databases["b"] = standby(received: 99)
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .milliseconds(29_999)) == [])
    var withoutData = scene
    withoutData.databases["a"] = Self.absent
    #expect(withoutData.reconcile(after: .milliseconds(1)).modes == [Self.promoting], "a cannot resume")
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.solo])
  }

  @Test("…but with relax_after: never the new one is promoted: nobody was told of what it lacks")
  func stoppedNeverAlone() {
    var scene = scene(Self.toSync + [Self.switching, Self.stopped], relaxAfter: nil)
    scene.databases["b"] = Self.absent
    #expect(scene.reconcile() == [])
    #expect(scene.reconcile(after: .seconds(30)) == [])
    #expect(
      scene.controllers.problems.map(\.message.encoded).first?.contains(
        "stopped until its copy on b is there")
        == true)
    scene.databases["b"] = standby(received: 99)
    #expect(scene.reconcile().modes == [Self.promoting])
  }

  @Test("if it never does, and the old primary is lost, it is promoted: nobody was told of what it lacks")
  func stoppedAndLost() {
    var scene = scene(Self.toSync + [Self.switching, Self.stopped])
    scene.databases["b"] = standby(received: 99)
    #expect(scene.reconcile() == [])
    scene.silence("a")
    scene.act(after: .seconds(10))
    #expect(scene.reconcile(after: .milliseconds(19_999)).modes == [])
    var bothLost = scene
    bothLost.silence("b")
    #expect(bothLost.reconcile(after: .seconds(10)).modes == [])
    #expect(scene.reconcile(after: .milliseconds(1)).modes == [Self.promoting])
  }
}
