import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import ReleaseFixtures
import Testing

@testable import tercet

@Suite("Files written by a release's `tercet`")
struct ReleasedFileTests {
  /// Each file came from a request of its own.
  private static let timeOfExport: Set = ["receipt.createdMilliseconds"]

  @Test(
    "its export opens with the authority's key, and holds all that the release's API gave out",
    arguments: ReleaseFixture.sinceLevel7)
  func export(release: ReleaseFixture) throws {
    let file = try ExportInput(release.url("cluster.export").path).decode(ExportFile.self)
    let authority = try Authority.read(from: release.url("throw-away-keys").path, of: file.cluster)
    let export = try file.open(with: authority)
    let changed = try release.differences(of: export, from: "export", ignoring: Self.timeOfExport)
    #expect(changed == [])
    #expect(file.tercetExport == (release == .level7 ? 1 : 2))
    var stacks = ["example", "jobs", "office", "private", "tools"]
    if release.featureLevel >= 8 { stacks += ["docker-services", "edge"] }
    if release.featureLevel >= 9 { stacks += ["staging", "store"] }
    if release.featureLevel >= 10 { stacks.append("wiki") }
    if release.featureLevel >= 11 { stacks.append("tickets") }
    if release.featureLevel >= 12 { stacks += ["agency", "probe"] }
    #expect(export.stacks.map(\.name) == stacks.sorted())
    #expect(export.secrets.count == (release == .level7 ? 1 : 3))
    #expect(export.secrets.last?.content?.text == "replaced after the snapshot")
    #expect(export.earlierSecrets.map { $0.content?.text } == ["made by the release"])
  }

  @Test(
    "its sealed export opens with the passphrase alone, and holds the settings with their secrets",
    arguments: ReleaseFixture.since(.level11))
  func sealedExport(release: ReleaseFixture) throws {
    let input = try ExportInput(release.url("sealed.export").path)
    #expect(input.needsPassphrase)
    let export = try input.decode(PassphraseExportFile.self).open(with: try release.passphrase)
    // It was made some entries before the answers.
    let ignored = Self.timeOfExport.union(["appliedIndex"])
    let changed = try release.differences(of: export, from: "export", ignoring: ignored)
    #expect(changed == [])
    let settings = try #require(export.settings)
    #expect(settings.toleranceMilliseconds == 1_000)
    #expect(settings.values.contains(Setting("mailPassword", "throw-away-mail")))
  }

  @Test("its machines keep their logins", arguments: ReleaseFixture.since(.level9))
  func machines(release: ReleaseFixture) throws {
    let known = try KnownMachines.read(in: OperatorHome.find(release.url("").path, environment: [:]))
    #expect(known.nodes["a"]?.destination == "root@a.example.org")
    #expect(known.nodes["b"]?.options == ["Port=2222", "ProxyJump=jump.example.org"])
    let changed = try release.differences(of: known, from: "machines")
    #expect(changed == [])
  }

  @Test(
    "its stopped maintenance run continues with the command that failed",
    arguments: ReleaseFixture.sinceLevel7)
  func maintenance(release: ReleaseFixture) throws {
    let record = try #require(try MaintenanceRecord.read(release.url("maintain.json").path))
    #expect(record.done == ["d"] && record.remaining == ["c"] && record.step == .command)
    #expect(record.command == "test $TERCET_NODE = d")
    #expect(record.allowsDowntime == (release.featureLevel >= 12))
    let changed = try release.differences(of: record, from: "maintain")
    #expect(changed == [])
  }
}
