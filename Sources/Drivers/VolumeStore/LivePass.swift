internal import CFiles
internal import Foundation

/// Finds the changes that restic misses when it reads a volume whose services run.
///
/// - An entry that is renamed into a directory that restic has already listed is in the snapshot under neither name.
///   So the names are compared with those from before the pass.
/// - Only the first write to a clean page of a memory mapping changes the file's times, and restic skips a file whose
///   times are those in the parent snapshot. So all pages are made clean before the pass, and each file that was
///   written since gets a new `ctime` after it.
struct LivePass: Sendable {
  struct Findings: Sendable {
    /// Why the snapshot may lack files that existed all the time; nil if it does not.
    var gap: String?
    /// The large changed files, for `GrownFiles`; nil if they are unknown.
    var largeChangedFiles: [String]? = []
    /// Every file that differs from the snapshot, now or later, also has other times.
    var canBeParent = true
  }

  private let path: String
  private let began = Date().timeIntervalSince1970
  /// Sorted hashes of the entries' places and of the directories' inodes. A `Set` would take three times the memory.
  private var known = Result<[Int], VolumeError>.success([])

  init(beginningIn path: String, _ workspace: Workspace) async throws {
    self.path = path
    try await workspace.synchronize(path)
    do {
      known = .success(
        try await TreeWalk.reduce(path, into: [Int]()) { known, entry in
          known.append(Self.place(of: entry))
          if entry.status.isDirectory { known.append(entry.status.inode.hashValue) }
        } finish: {
          $0.sort()
        })
    } catch let error as VolumeError {
      known = .failure(error)
    }
  }

  /// - Parameter vanished: the paths, as in `TreeWalk.Entry`, that restic listed and then did not find.
  func end(vanished: Set<String>) async throws -> Findings {
    // A file server sets the times when it gets the pages.
    let isRemote = try await blocking { tercet_is_network_filesystem(path) == 1 }
    do {
      let known = try known.get()
      return try await TreeWalk.reduce(path, into: Findings()) { findings, entry in
        let status = entry.status
        // File times lag behind the clock. Without them, a new file could pass for the one whose inode it has taken.
        let isOld =
          status.birthTime > 0
          ? status.birthTime < began - 0.1
          : status.isDirectory && known.sortedIndex(of: status.inode.hashValue) != nil
        if isOld, findings.gap == nil,
          known.sortedIndex(of: Self.place(of: entry)) == nil
            || !vanished.isEmpty && vanished.contains(entry.path)
        {
          findings.gap = "\(quoted(entry.path)) was renamed while it was copied"
        }
        guard status.isFile, status.changeTime >= began - 2 else { return }
        if status.size >= GrownFiles.leastBytes { findings.largeChangedFiles?.append("." + entry.path) }
        if !isRemote, !status.isProtected, tercet_touch(entry.directory, entry.name) != 0, errno != ENOENT {
          findings.canBeParent = false
        }
      }
    } catch let error as VolumeError {
      // The snapshot is still better than none.
      return Findings(
        gap: "the search for renamed files failed: \(error)", largeChangedFiles: nil, canBeParent: false)
    }
  }

  private static func place(of entry: TreeWalk.Entry) -> Int {
    var hasher = Hasher()
    hasher.combine(entry.directoryInode)
    hasher.combine(entry.status.inode)
    hasher.combine(bytes: UnsafeRawBufferPointer(start: entry.name, count: strlen(entry.name)))
    return hasher.finalize()
  }
}

/// A name that a container chose, for a message.
func quoted(_ name: String) -> String {
  let scalars = name.unicodeScalars
  return (scalars.count > 60 ? "…" + String(scalars.suffix(60)) : name).debugDescription
}
