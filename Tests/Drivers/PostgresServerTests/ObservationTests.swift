import Cluster
import Eventually
import Foundation
import Synchronization
import Testing

@testable import PostgresServer

extension RealServers {
  @Suite(.serialized) struct Observations {
    @Test("an observation reports the scan that it has waited for, although another has begun since")
    func replacedScan() async throws {
      try await Lab.run { lab in
        let (stored, programs) = try await stoppedPrimary(in: lab)
        let gate = try await programs.hold("pg_waldump")
        async let waiting = completeContents(of: stored)
        let firstScan = try await gate.nextRun()
        // This observation had looked for the server before its exit.
        _ = try await stored.contents(writtenBy: .running)
        async let latest = completeContents(of: stored)
        let secondScan = try await gate.nextRun(after: firstScan)
        try gate.release(firstScan)
        try await eventually("the first scan ends") { kill(firstScan, 0) != 0 }
        try gate.release(secondScan)
        let reports = try await [waiting, latest]
        #expect(reports[0].shutdown != nil)
        #expect(reports[0] == reports[1])
      }
    }

    @Test("a control file that was read during the server's last write is read again after its exit")
    func unfinishedWrite() async throws {
      try await Lab.run { lab in
        let (stored, programs) = try await stoppedPrimary(in: lab)
        // The kernel sets a file's times before it copies the bytes.
        try await programs.replace(
          "pg_controldata", with: #""$real" "$@" | sed 's/shut down$/shutting down/'"#)
        #expect(try await stored.contents(writtenBy: .stopping).0.shutdown == nil)
        try programs.restore("pg_controldata")
        #expect(try await completeContents(of: stored).shutdown != nil)
      }
    }

    @Test("a reading that was killed does not count as damage to the data")
    func killedReading() async throws {
      try await Lab.run { lab in
        let (stored, programs) = try await stoppedPrimary(in: lab)
        try await programs.replace("pg_controldata", with: "kill -KILL $$")
        let error = await #expect(throws: PostgresError.self) { try await stored.contents(writtenBy: .none) }
        guard case .toolFailed(_, .killed(signal: SIGKILL), _) = error else {
          throw LabError("the error is \(String(describing: error))")
        }
      }
    }

    @Test("an observation that a later one has overtaken changes nothing, even if it fails")
    func overtakenObservation() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        try await lab.b.succeed(.stop, epoch: 2, identity)
        let programs = try WrappedPrograms(for: lab.b)
        let observer = Observer(
          database: "shop", configuration: programs.configuration, settingsRecord: SettingsRecord())
        let gate = try await programs.hold("pg_controldata")
        async let overtaken = observer.observe(isRoutine: false)
        let reading = try await gate.nextRun()
        try programs.restore("pg_controldata")
        try await lab.b.succeed(.follow(lab.a.upstream(for: "tercet_b_2")), epoch: 2, identity)
        try await eventually("the standby streams") {
          _ = try await observer.observe(isRoutine: false)
          return observer.upstream.withLock { $0 } != nil
        }
        kill(reading, SIGKILL)
        let late = try await overtaken
        #expect(late == nil)
        #expect(observer.upstream.withLock { $0 } != nil)
      }
    }

    private func stoppedPrimary(in lab: Lab) async throws -> (StoredData, WrappedPrograms) {
      try await lab.a.succeed(.initialize, epoch: 1)
      try await lab.a.succeed(.stop, epoch: 1)
      let programs = try WrappedPrograms(for: lab.a)
      let stored = StoredData(
        directory: lab.a.directory, configuration: programs.configuration,
        executor: QueueExecutor(label: "test"))
      return (stored, programs)
    }

    private func completeContents(of stored: StoredData) async throws -> DatabaseObservation.Contents {
      while true {
        let (contents, isComplete) = try await stored.contents(writtenBy: .none)
        if isComplete { return contents }
      }
    }
  }
}
