import Cluster
import Eventually
import Foundation
import Testing

@testable import PostgresServer

extension RealServers {
  @Suite(.serialized) struct StoppedData {
    @Test("an observation reports the scan that it has waited for, although another has begun since")
    func overlappingObservations() async throws {
      try await Lab.run { lab in
        let (stored, programs) = try await stoppedPrimary(in: lab)
        let gate = try programs.hold("pg_waldump")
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
        try programs.replace("pg_controldata", with: #""$real" "$@" | sed 's/shut down$/shutting down/'"#)
        #expect(try await stored.contents(writtenBy: .stopping).0.shutdown == nil)
        try programs.restore("pg_controldata")
        #expect(try await completeContents(of: stored).shutdown != nil)
      }
    }

    private func stoppedPrimary(in lab: Lab) async throws -> (StoredData, WrappedPrograms) {
      try await lab.a.succeed(.initialize, epoch: 1)
      try await lab.a.succeed(.stop, epoch: 1)
      let programs = try WrappedPrograms(in: lab.directory + "/programs")
      var configuration = lab.a.configuration
      configuration.binaries = programs.directory
      let stored = StoredData(
        directory: lab.a.directory, configuration: configuration, executor: QueueExecutor(label: "test"))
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
