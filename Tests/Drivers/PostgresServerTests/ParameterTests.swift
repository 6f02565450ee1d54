import Cluster
import PostgresServer
import Testing

extension RealServers {
  @Suite(.serialized) struct Parameters {
    @Test(
      "a trial names the parameter that Postgres rejects, also one that fails only at start or on connecting")
    func trial() async throws {
      try await Lab.run { lab in
        for bad in [
          Setting("wal_keep_segments", "8"), Setting("shared_preload_libraries", "missing"),
          Setting("session_preload_libraries", "missing"),
        ] {
          var specification = lab.a.specification
          specification.parameters.append(bad)
          guard case .refused(let reason) = await lab.a.driver.validateParameters(of: specification) else {
            throw LabError("\(bad.name) is not refused")
          }
          #expect(reason.encoded.hasPrefix("Postgres rejects \(bad.name): "), "\(reason.encoded)")
        }
        #expect(await lab.a.driver.validateParameters(of: lab.a.specification) == .done)
        #expect(Directory.names(in: lab.a.directory.path).isEmpty)
      }
    }

    @Test("an invalid parameter that reaches a node all the same hinders neither its start nor its promotion")
    func lastValidStay() async throws {
      try await Lab.run { lab in
        let identity = try await lab.replicate()
        var specification = lab.b.specification
        specification.parameters.append(Setting("wal_keep_segments", "8"))
        let upstream = lab.a.upstream(for: "tercet_b_2")
        try await lab.b.refuse(
          .configure(following: upstream), epoch: 2, identity, specification: specification,
          saying: "wal_keep_segments")
        for step in [DatabaseAction.Step.stop, .follow(upstream), .promote] {
          #expect(await lab.b.perform(step, epoch: 3, identity, specification: specification) == .done)
        }
        #expect(try lab.b.client().query("SHOW max_connections") == [["30"]])
      }
    }
  }
}

@Suite struct WALHistoryTests {
  private static let second = "1\t0/100\tno recovery target specified\n"

  @Test(
    "WAL leads to a primary's only if all of it is part of that",
    arguments: [
      (1, 0x100, "", true, true), (1, 0x108, "", true, false), (2, 0x200, second, false, true),
      (1, 0xF8, "", false, true), (1, 0xF8, "", true, false), (2, 0x200, second, true, false),
      (2, 0x400, second, false, false),
      (2, 0x200, "1\t0/80\tx\n", false, false),
      (3, 0x200, second + "\n2\t0/180\tx\n", false, false),
    ] as [(UInt64, UInt64, String, Bool, Bool)])
  func leads(timeline: UInt64, end: UInt64, file: String, wasPrimary: Bool, expected: Bool) {
    let primary = WALHistory(timeline: 2, end: LSN(0x300), file: Self.second)
    let own = WALHistory(timeline: timeline, end: LSN(end), file: file)
    #expect(own.leads(to: primary, wasPrimary: wasPrimary) == expected)
  }
}
