import Repository
import Testing

extension ThreeZones {
  @Suite(.tags(.long)) struct AtRest {
    /// `deploy/bench/idle` prints the figures, well below both bounds; these tell a manager that has grown or that
    /// never sleeps, also on a machine of half the speed. The rest of the resident memory is the program's code.
    @Test("at rest each manager uses less than 12 MiB of anonymous memory and 5 % of a core")
    func idle() async throws {
      // Tasks that moved away for an earlier test go back a while after it.
      try await Shop.scale(to: 4)
      try await eventually("two containers are in each zone", within: .seconds(120)) {
        try await Shop.containers(by: Lab.Zone.data).map(\.count) == [2, 2]
      }
      // A heap that was under load keeps holes for as long as the process lives.
      for zone in Lab.Zone.allCases {
        try await Lab.run("stop", zone.rawValue)
        try await Lab.run("start", zone.rawValue)
        try await Cluster.whole()
      }

      var last = ""
      try await eventually("each manager is at rest; the last figures:\n\(last)", within: .seconds(120)) {
        let measured = try await Lab.script("deploy/bench/idle", "20")
        #expect(measured.status == 0, "\(measured.errors)")
        last = measured.output
        let rows = measured.lines.dropFirst().map { $0.split(separator: " ") }
        #expect(rows.count == 3)
        return rows.allSatisfy { Double($0[3])! < 12 && Double($0[2])! < 5 }
      }
    }
  }
}
