internal import Cluster

/// The repository that a backup is written to.
///
/// restic does not store a piece again that its index lists, so one bad piece spoils every later backup. A damaged
/// repository therefore gets a successor, and keeps its own backups until they expire. A repair in place would destroy
/// the salvageable data, and restic 0.14 can remove neither a bad pack nor an unreadable snapshot.
struct BackupDestination: Sendable {
  private(set) var restic: Restic
  private(set) var warning: String?
  private let workspace: Workspace

  init(_ restic: Restic, _ workspace: Workspace) {
    self.restic = restic
    self.workspace = workspace
  }

  /// Reads the whole repository, and begins the next one if it is damaged.
  mutating func verify() async throws {
    workspace.progress("checking the repository")
    let uncached = restic.withCache(of: workspace)
    var damage = try await uncached.damage(readingData: true)
    if damage == .index {
      try await uncached.rebuildIndex()
      damage = try await uncached.damage(readingData: true)
    }
    guard damage != nil else { return }
    guard restic.number < Restic.mostRepositories else {
      throw VolumeError(
        "the backups in \(restic.settings.location) were damaged \(restic.number) times; deploy a `repository` on other storage"
      )
    }
    let next = restic.repository(restic.number + 1)
    try await next.change(["init"])
    warning =
      "\(restic.place) is damaged, so all files were stored again in \(next.place). Earlier backups may need "
      + "`--salvage`; check the storage"
    restic = next
  }
}
