internal import Cluster
internal import Foundation
internal import Synchronization

/// Restores the intact files of a damaged snapshot. restic goes on after a bad piece and leaves zeros in its place, so
/// the files that it reports are deleted.
struct Salvage: Sendable {
  let restic: Restic
  let target: String
  let isReadOnly: Bool

  private static let opening = "ignoring error for "
  private static let excess = VolumeError(
    "too many files of the backup are damaged to salvage it; choose another with `--backup LABEL`", .damaged)

  /// Returns the lost entries, such as `/Data.fs`, or `/blobs/` for the content of a directory.
  func restore(_ snapshot: String, options: [String], written: @escaping @Sendable (UInt64) -> Void)
    async throws -> Set<String>
  {
    let damage = try await restic.damage(locking: false)
    // The index of a repository that is read-only may still find most files.
    if damage == .index, !isReadOnly { try? await restic.rebuildIndex() }
    // With one of these, restic would restore no file at all.
    let unindexed = damage == nil ? [] : try await restic.unindexedFiles(in: snapshot)
    let exclusions = unindexed.map { "--exclude=" + Restic.pattern(matching: $0) }
    guard exclusions.reduce(0, { $0 + $1.utf8.count + 9 }) < 1_500_000 else { throw Self.excess }
    let reports = Mutex((all: [String](), isComplete: false))
    do {
      try await restic.restore(snapshot, to: target, options: options + exclusions, written: written) {
        line in
        try reports.withLock { reports in
          reports.isComplete = line.hasPrefix("Fatal: There were ")
          if line.hasPrefix(Self.opening) {
            reports.all.append(String(line.dropFirst(Self.opening.count)))
          } else if let last = reports.all.indices.last, reports.all[last].utf8.count < 8_192 {
            // A name can have a line break.
            reports.all[last] += "\n" + line
          }
          if reports.all.count > 200_000 { throw Self.excess }
        }
      }
      return unindexed
    } catch let error as VolumeError {
      let (all, isComplete) = reports.withLock { $0 }
      guard isComplete, !all.isEmpty else { throw error }
      return unindexed.union(try await deleteFiles(reportedIn: all))
    }
  }

  /// - Parameter reports: each is `PATH: REASON`, and both parts can contain the separator.
  private func deleteFiles(reportedIn reports: [String]) async throws -> Set<String> {
    let candidates = Set(reports.flatMap(Self.possiblePaths))
    let present = try await TreeWalk.reduce(target, into: [String: [EntryStatus]]()) { present, entry in
      if candidates.contains(entry.path) { present[entry.path, default: []].append(entry.status) }
    }
    // restic also fails to set the times or the owner of a file that it never created, and that report is unambiguous.
    let absent = Set(
      reports.filter { $0.contains(": no such file") }.compactMap { report in
        Self.possiblePaths(in: report).last {
          report.hasPrefix($0 + ": UtimesNano: ") || report.contains(target + $0)
        }
      }
    ).subtracting(["/"])
    var lost = Set<String>()
    var inodes = Set<UInt64>()
    for report in reports {
      guard
        let path = Self.possiblePaths(in: report).last(where: { present[$0] != nil || absent.contains($0) })
      else {
        let cause: FailureText =
          report.hasPrefix("/: ")
          ? "its list of files is unreadable"
          : "restic reports \(quoting: report.prefix(200).debugDescription)"
        throw VolumeError(
          "the backup cannot be salvaged: \(cause). Choose another with `--backup LABEL`", .damaged)
      }
      let reason = String(report.dropFirst(path.count + 2).prefix { $0 != "\n" })
      // Neither this node's failure nor the network's makes a file lost.
      if reason.contains(target) ? !absent.contains(path) : Restic.meansOutage(reason) {
        throw VolumeError(
          "restic cannot restore \(quoted(path)): \(quoting: reason.suffix(200).debugDescription)")
      }
      let entries = present[path] ?? []
      lost.insert(entries.contains { $0.isDirectory } ? path + "/" : path)
      inodes.formUnion(entries.filter { !$0.isDirectory }.map { $0.inode })
    }
    // restic reports only one name of a file with hard links.
    return try await TreeWalk.reduce(target, into: lost) { [inodes] lost, entry in
      guard inodes.contains(entry.status.inode) else { return }
      try require(unlinkat(entry.directory, entry.name, 0), "delete the damaged \(quoted(entry.path))")
      lost.insert(entry.path)
    }
  }

  /// The shortest first.
  private static func possiblePaths(in report: String) -> [String] {
    let parts = report.components(separatedBy: ": ")
    return (1..<min(parts.count, 32)).map { parts[..<$0].joined(separator: ": ") }
  }
}
