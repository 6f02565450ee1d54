import Cluster
import Eventually
import Glibc
import PostgresServer
import Testing

extension RealServers {
  @Suite(.serialized) struct Failover {
    @Test("a switchover there and back under load loses nothing, needs no copy, and never has two writers")
    func switchover() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.client().query("CREATE TABLE keys (key int primary key)")
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        let load = Load(on: [lab.a, lab.b])
        let watch = WriterWatch(lab.a, lab.b)
        load.start()
        try await eventually { load.acknowledged.count > 100 }
        load.forgetGap()
        try await switchOver(from: lab.a, to: lab.b, identity, epoch: 4)
        let between = load.acknowledged.count
        try await eventually { load.acknowledged.count > between + 100 }
        print("switchover: longest gap between two acknowledged writes \(load.longestGap)")
        load.forgetGap()
        try await switchOver(from: lab.b, to: lab.a, identity, epoch: 10)
        let after = load.acknowledged.count
        try await eventually { load.acknowledged.count > after + 100 }
        print("and back: \(load.longestGap)")
        let acknowledged = try await load.end()
        let found = try lab.a.keys()
        #expect(acknowledged.filter { !found.contains($0) } == [])
        let (overlaps, samples) = await watch.end()
        #expect(overlaps == 0)
        #expect(samples > 20)
        #expect(lab.a.kept.isEmpty && lab.b.kept.isEmpty)
      }
    }

    @Test("after the primary was killed the standby takes writes, with all that was acknowledged")
    func failover() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.client().query("CREATE TABLE keys (key int primary key)")
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        let load = Load(on: [lab.a, lab.b])
        load.start()
        try await eventually { load.acknowledged.count > 300 }
        let killed = ContinuousClock.now
        for pid in ServerProcess.all(in: lab.a.directory.data) { kill(pid, SIGKILL) }
        try await lab.b.succeed(.promote, epoch: 4, identity)
        let promoted = ContinuousClock.now
        _ = try lab.b.client().query("INSERT INTO keys VALUES (-1)")
        print("promotion after kill -9: \(promoted - killed), first write \(ContinuousClock.now - killed)")
        let observed = try await lab.b.observation { $0.isPrimary && $0.timeline == 2 }
        #expect(observed.synchronousStandby == nil)
        let acknowledged = try await load.end()
        let found = try lab.b.keys()
        #expect(acknowledged.filter { !found.contains($0) } == [])
        // Again: it is done.
        try await lab.b.succeed(.promote, epoch: 4, identity)
        // The old primary returns, and what it alone had is kept.
        try await lab.b.succeed(.admit(standby: "tercet_a_5"), epoch: 5, identity)
        let upstream = lab.b.upstream(for: "tercet_a_5")
        try await lab.a.succeed(.clone(from: upstream), epoch: 5, identity)
        try await lab.a.succeed(.follow(upstream), epoch: 5, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_5"] }
        #expect(lab.a.kept.count == 1)
      }
    }

    @Test(
      "a standby that takes no connections without its primary is promoted, with all that was acknowledged")
    func unreachableStandby() async throws {
      try await Lab.run(startTimeout: .seconds(5)) { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.client().query("CREATE TABLE keys (key int primary key)")
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        // A transaction of more subtransactions than the log tells of, which a standby that starts must know.
        let writer = try lab.a.client()
        _ = try writer.query("BEGIN")
        _ = try writer.query(
          """
          DO $$ BEGIN FOR key IN 1000..1099 LOOP
            BEGIN INSERT INTO keys VALUES (key); EXCEPTION WHEN unique_violation THEN END;
          END LOOP; END $$
          """)
        _ = try lab.a.administrator().query("CHECKPOINT", within: .seconds(60))
        let position = try #require(try lab.a.administrator().query("SELECT pg_current_wal_lsn()")[0][0])
        try await eventually {
          try lab.b.administrator().query(
            "SELECT pg_last_wal_replay_lsn() >= $1::pg_lsn", [position])[0][0] == "t"
        }
        try await lab.b.succeed(.stop, epoch: 3, identity)
        async let follow = lab.b.perform(.follow(lab.a.upstream(for: "tercet_b_2")), epoch: 3, identity)
        _ = try await lab.a.observation { $0.streamingStandbys == ["tercet_b_2"] }
        _ = try await lab.b.observation { $0.isRecovering }
        _ = try lab.a.client().query("INSERT INTO keys VALUES (1)", within: .seconds(5))
        _ = await follow
        #expect(ServerProcess.running(in: lab.b.directory.data)?.status == "starting")
        for pid in ServerProcess.all(in: lab.a.directory.data) { kill(pid, SIGKILL) }
        try await lab.b.succeed(.promote, epoch: 4, identity)
        #expect(try lab.b.keys() == [1])
        // Until here its transaction was open.
        #expect(throws: (any Error).self) { try writer.query("COMMIT") }
      }
    }

    @Test(
      "a promotion while the old primary lives stops its acknowledgements, even with a frozen WAL receiver")
    func fencedByReplication() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.client().query("CREATE TABLE keys (key int primary key)")
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        let load = Load(on: [lab.a])
        load.start()
        try await eventually { load.acknowledged.count > 100 }
        let receiver = try #require(
          try lab.b.administrator().query(
            "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walreceiver'"
          )
          .first?.first.flatMap { $0 }.flatMap { Int32($0) })
        kill(receiver, SIGSTOP)
        let began = ContinuousClock.now
        try await lab.b.succeed(.promote, epoch: 4, identity)
        print("promotion with a frozen WAL receiver: \(ContinuousClock.now - began)")
        let atPromotion = load.acknowledged.count
        // The old primary still runs and takes connections, but acknowledges nothing: a write hangs.
        let client = try lab.a.client()
        #expect(throws: (any Error).self) {
          _ = try client.query("INSERT INTO keys VALUES (-1)", within: .seconds(1))
        }
        let acknowledged = try await load.end()
        #expect(acknowledged.count == atPromotion)
        let found = try lab.b.keys()
        #expect(acknowledged.filter { !found.contains($0) } == [])
      }
    }

    @Test("a new primary that is killed before its promotion is committed is promoted again, with its rows")
    func promotedTwice() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        _ = try lab.a.client().query("CREATE TABLE keys (key int primary key)")
        try await lab.a.succeed(.synchronize(standby: "tercet_b_2"), epoch: 3, identity)
        try await lab.b.succeed(.promote, epoch: 4, identity)
        _ = try lab.b.client().query("INSERT INTO keys VALUES (1)")
        func killB() async throws {
          for pid in ServerProcess.all(in: lab.b.directory.data) { kill(pid, SIGKILL) }
          try await eventually { ServerProcess.all(in: lab.b.directory.data).isEmpty }
        }
        try await killB()
        try await lab.b.succeed(.promote, epoch: 4, identity)
        #expect(try lab.b.keys() == [1])
        _ = try lab.b.client().query("INSERT INTO keys VALUES (2)")
        try await killB()
        try await lab.b.refuse(.promote, epoch: 5, identity, saying: "cannot be promoted")
      }
    }

    @Test("a running standby is promoted without pg_controldata, but not as another database")
    func promotedWithoutProgram() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.b.refuse(.promote, epoch: 3, identity + 1, saying: "\(identity + 1)")
        #expect(try lab.b.administrator().query("SELECT pg_is_in_recovery()") == [["t"]])
        let programs = try WrappedPrograms(for: lab.b)
        try await programs.replace("pg_controldata", with: "exit 1")
        await lab.b.restartDriver(binaries: programs.configuration.binaries)
        try await lab.b.succeed(.promote, epoch: 3, identity)
        #expect(try lab.b.administrator().query("SELECT pg_is_in_recovery()") == [["f"]])
      }
    }

    @Test(
      "an old primary with rows of its own never counts as following, though it is sent what comes before")
    func tailOfItsOwn() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        // The fork comes later in a segment that both have begun.
        _ = try lab.a.client().query("CREATE TABLE before (id int)")
        try await lab.b.succeed(.promote, epoch: 3, identity)
        _ = try lab.a.client().query("CREATE TABLE tail (id int)")
        let name = "tercet_a_4"
        try await lab.b.succeed(.admit(standby: name), epoch: 4, identity)
        try await lab.a.succeed(.stop, epoch: 4, identity)
        // As an earlier release left it, which started a former primary without examining it.
        try DurableFile.write("1\n", to: lab.a.directory.data + "/standby.signal")
        try await lab.a.succeed(.follow(lab.b.upstream(for: name)), epoch: 4, identity)
        // Postgres itself takes it for one that streams, each time that it has been sent all up to the fork.
        let client = try lab.b.administrator()
        var sights = 0
        try await eventually {
          let states = try client.query("SELECT state FROM pg_stat_replication")
          if states.contains(["streaming"]) { sights += 1 }
          return sights >= 20
        }
        #expect(lab.b.observations.allSatisfy { !$0.streamingStandbys.contains(name) })
        try await lab.a.refuse(.follow(lab.b.upstream(for: name)), epoch: 4, identity, saying: "has diverged")
        // Its log ends in recovery now, and a rewind still finds the tail.
        try await lab.a.succeed(.stop, epoch: 4, identity)
        try await lab.a.succeed(.clone(from: lab.b.upstream(for: name)), epoch: 4, identity)
        #expect(lab.a.origin == "pg_rewind")
        try await lab.a.succeed(.follow(lab.b.upstream(for: name)), epoch: 4, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == [name] }
      }
    }

    @Test("a former primary that was away follows without a copy, however much was written since")
    func drained() async throws {
      try await Lab.run(specification: .withoutSpareLog) { lab in
        let identity = try await lab.replicate()
        try await handOver(from: lab.a, to: lab.b, identity, epoch: 3)
        try lab.b.turnLogOver()
        try await lab.b.succeed(.admit(standby: "tercet_a_5"), epoch: 5, identity)
        try await lab.a.succeed(.follow(lab.b.upstream(for: "tercet_a_5")), epoch: 5, identity)
        _ = try await lab.b.observation { $0.streamingStandbys == ["tercet_a_5"] }
        let query = "SELECT slot_name FROM pg_replication_slots"
        #expect(try lab.b.administrator().query(query) == [["tercet_a_5"]])
      }
    }

    @Test("the log is not kept for ever for a former primary that never comes")
    func neverBack() async throws {
      var specification = DatabaseSpecification.withoutSpareLog
      specification.parameters.append(Setting("max_slot_wal_keep_size", "16MB"))
      try await Lab.run(specification: specification) { lab in
        let identity = try await lab.replicate()
        try await lab.b.succeed(.promote, epoch: 3, identity)
        let query = "SELECT slot_name, wal_status = 'lost' FROM pg_replication_slots"
        #expect(try lab.b.administrator().query(query) == [["tercet_former", "f"]])
        try lab.b.turnLogOver()
        #expect(try lab.b.administrator().query(query) == [["tercet_former", "t"]])
        try await lab.b.succeed(.admit(standby: "tercet_a_4"), epoch: 4, identity)
      }
    }

    @Test("a standby that was stopped is promoted without ever connecting to its primary again")
    func promoteStopped() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.b.succeed(.stop, epoch: 3, identity)
        _ = try lab.a.client().query("CREATE TABLE late (id int)")
        try await lab.b.succeed(.promote, epoch: 4, identity)
        let query = "SELECT count(*) FROM pg_class WHERE relname = 'late'"
        #expect(try lab.b.client().query(query) == [["0"]])
        #expect(try lab.a.client().query(query) == [["1"]])
      }
    }
  }
}

/// Stops the old primary and promotes the standby that has all it had.
private func handOver(from old: Node, to new: Node, _ identity: UInt64, epoch: UInt64) async throws {
  try await old.succeed(.stop, epoch: epoch, identity)
  let end = try #require(try await old.observation { $0.server == .stopped }.shutdown)
  let received = try await new.observation { ($0.received ?? LSN(0)) >= end }
  #expect(received.received == end)
  try await new.succeed(.promote, epoch: epoch + 1, identity)
}

/// A planned switchover by the driver's steps alone.
private func switchOver(from old: Node, to new: Node, _ identity: UInt64, epoch: UInt64) async throws {
  try await handOver(from: old, to: new, identity, epoch: epoch)
  let name = Database.standbyName(node: old.name, epoch: epoch + 2)
  try await new.succeed(.admit(standby: name), epoch: epoch + 2, identity)
  try await old.succeed(.follow(new.upstream(for: name)), epoch: epoch + 2, identity)
  _ = try await new.observation { $0.streamingStandbys == [name] }
  try await new.succeed(.synchronize(standby: name), epoch: epoch + 3, identity)
}

extension DatabaseSpecification {
  /// Its servers keep no more of their logs than someone is known to need.
  static var withoutSpareLog: DatabaseSpecification {
    var specification = example
    specification.parameters.append(Setting("wal_keep_size", "0"))
    return specification
  }
}

extension Node {
  /// Ends five files of the log, and lets the server remove those that it does not need.
  func turnLogOver() throws {
    let server = try administrator()
    for file in 1...5 {
      _ = try server.query("CREATE TABLE public.file_\(file) (id int)")
      _ = try server.query("SELECT pg_switch_wal()")
      _ = try server.query("CHECKPOINT", within: .seconds(60))
    }
  }

  fileprivate func keys() throws -> Set<Int> {
    let rows = try client().query("SELECT key FROM keys")
    return Set(rows.compactMap { $0.first.flatMap { $0 }.flatMap { Int($0) } })
  }
}
