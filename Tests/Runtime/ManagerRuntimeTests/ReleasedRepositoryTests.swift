import APIDocuments
import Cluster
import Foundation
import ReleaseFixtures
import TestTraits
import Testing
import VolumeStore

@Suite("The repository in which a release has backed its cluster up", .needs("restic"), .timed(.servers))
struct ReleasedRepositoryTests {
  /// Reading writes nothing, so this opens the fixture itself.
  private func repository(of release: ReleaseFixture) throws -> ExportRepository {
    var settings = BackupSettings(
      repository: release.url("repository").path, schedule: try Schedule("@daily"))
    settings.passphrase = try release.passphrase
    return try ExportRepository(settings, root: "released-\(UUID().uuidString)")
  }

  @Test("its exports are those that the release listed", arguments: ReleaseFixture.since(.level11))
  func list(release: ReleaseFixture) async throws {
    let shown: [BackupList.Backup] = try release.document("exports")
    let found = try await repository(of: release).list()
    #expect(found.map(\.label) == shown.map(\.label))
    #expect(found.map(\.history) == shown.map(\.stanza))
    #expect(found.map(\.cluster) == shown.map(\.cluster))
    #expect(found.map(\.startedMilliseconds) == shown.map(\.startedMilliseconds))
    #expect(found.map { Int($0.bytes) } == shown.map { Int($0.databaseBytes) })
  }

  @Test(
    "its newest export holds all that the release's API gave out", arguments: ReleaseFixture.since(.level11))
  func newest(release: ReleaseFixture) async throws {
    let json = try await repository(of: release).fetch(label: nil).json
    let export = try JSONDecoder().decode(ClusterExport.self, from: Data(json))
    // The export was stored some entries before the answers, and only an export by hand has a receipt.
    let changed = try release.differences(of: export, from: "export", ignoring: ["appliedIndex", "receipt"])
    #expect(changed == [])
    #expect(export.backup?.retention == 2 && export.backup?.passphrase == "")
  }

  @Test("an earlier export opens by its label", arguments: ReleaseFixture.since(.level11))
  func earlier(release: ReleaseFixture) async throws {
    let shown: [BackupList.Backup] = try release.document("exports")
    let label = try #require(shown.first).label
    let json = try await repository(of: release).fetch(label: label).json
    let export = try JSONDecoder().decode(ClusterExport.self, from: Data(json))
    #expect(export.settings?.toleranceMilliseconds == 2_000)
  }
}
