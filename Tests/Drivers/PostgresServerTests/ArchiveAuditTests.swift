import Cluster
import Eventually
import Glibc
import TestTraits
import Testing

@testable import PostgresServer

extension RealServers {
  @Suite(.long) struct ArchiveAudits {
    @Test("a segment that one check has queued again is no gap for a check that began before")
    func overlappingChecks() async throws {
      try await BackedUpNode.run { site in
        // The test's audit replaces the driver's.
        var plan = BackupPlan()
        plan.databases = ["shop"]
        site.node.driver.apply(plan)
        let programs = try WrappedPrograms(for: site.node)
        let archive = ArchiveWork(database: "shop", settings: try #require(site.specification.backup))
        let audit = ArchiveAudit(archive, configuration: programs.configuration, logger: quiet) {}
        await audit.check()

        let script = String(try site.query("SHOW archive_command")[0].split(separator: " ")[1])
        try DurableFile.write("exit 0\n", to: script)
        try site.note("one")
        let segment = try site.query("SELECT pg_walfile_name(pg_switch_wal())")[0]
        let status = "\(site.node.directory.data)/pg_wal/archive_status/\(segment)"
        try await eventually("the segment counts as archived") { access(status + ".done", F_OK) == 0 }
        try DurableFile.write("exit 1\n", to: script)

        let gate = try await programs.hold("pgbackrest")
        async let earlier: Void = audit.check()
        let listing = try await gate.nextRun()
        try programs.restore("pgbackrest")
        await audit.check()
        #expect(access(status + ".ready", F_OK) == 0)
        try gate.release(listing)
        await earlier
        #expect(audit.finding.gap == nil)
      }
    }
  }
}
