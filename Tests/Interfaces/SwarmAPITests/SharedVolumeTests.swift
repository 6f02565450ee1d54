import Cluster
import Manager
import Testing

@testable import SwarmAPI

@Suite("Shared volumes and Docker's clients")
struct SharedVolumeTests {
  private static let path = "/services/site_web"

  private static func file(image: String) -> String {
    """
    services: {web: {image: '\(image)', volumes: ['uploads:/uploads']}}
    volumes: {uploads: {x-shared: true}}
    x-databases: {files: {zones: [a], password: p, service: db}}
    """
  }

  /// Takes the volume through its fill.
  private static func share(in scene: inout Scene) throws {
    let modes: [Database.Mode] = [.initializing(primary: "a"), .solo(primary: "a")]
    for (ordinal, mode) in modes.enumerated() {
      let step = DatabaseStep(
        database: "files", expectedEpoch: UInt64(ordinal + 1), mode: mode, systemIdentifier: 7)
      scene.apply(.database(step))
    }
    scene.apply(
      .volume(.endSearches(scene.view.state.localVolumes.values.compactMap { $0.searchResult(nil) })))
    scene.apply(.volume(.shared(source: "site_uploads", .beginAttempt(node: "a"))))
    let attempt = try #require(scene.view.state.sharedVolumes["site_uploads"]?.fill?.attempt)
    scene.apply(
      .volume(.shared(source: "site_uploads", .endStep(attempt.stepID, BackupOutcome(.succeeded, "")))))
  }

  @Test("a shared mount reads as it was written, and stays shared through an update that lacks x-shared")
  func readBack() throws {
    var scene = Scene()
    try scene.deploy(file: Self.file(image: "web:1"), as: "site")
    try scene.deploy(file: Self.file(image: "web:2"), as: "site")
    let before = try scene.read(Self.path)
    try Self.share(in: &scene)
    let template = try scene.service("site/web").template
    #expect(template.sharedSources == ["site_uploads"])
    let after = try scene.read(Self.path)
    for key in ["Spec", "PreviousSpec", "Version"] { #expect(after[key] == before[key], "\(key)") }
    let outcome = try scene.update(Self.path) { $0.replacing(#""Replicas":1"#, with: #""Replicas":2"#) }
    #expect(outcome == .accepted)
    #expect(try scene.service("site/web").mode == .replicated(2))
    #expect(try scene.service("site/web").template == template)
  }
}
