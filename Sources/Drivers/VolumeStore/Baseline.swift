internal import Cluster
internal import Foundation
internal import Support

/// A volume's entries as they were before a pass. An entry that is still the same afterwards is right in the snapshot.
///
/// A *place* is a hash of the names and inodes on the way to an entry. A *stamp* is a hash of the place, the size and the
/// change time, which no program can set. Take the baseline before the volume is synchronized: only then does each later
/// write through a memory mapping change a stamp.
struct Baseline: Sendable {
  /// The differences between the volume and its baseline.
  struct Changes: Sendable {
    /// The first change that is neither an addition nor an append, such as `"/site.db" was rewritten`.
    var rewrite: String?
    /// The paths of the new and the longer files whose end may have been rewritten after restic read it.
    var extended: [String] = []
    var extendedBytes = 0
    /// The paths of the directories whose times would hide that they were renamed, and then renamed back.
    var busyDirectories: [String] = []
    /// The inodes of the files that have only grown.
    var appended = Set<ino_t>()
    /// The size of the files that are new in their places.
    var addedBytes = 0
    var totalBytes = 0
    var unchangedBytes = 0
    var unchangedEntries = 0
    fileprivate var found: [Bool] = []
    fileprivate var missed = Set<Int>()
  }

  /// The place of the volume's directory.
  static let rootPlace = 0
  /// Only a hash of its content shows that a file has been appended to, and not rewritten as well. restic has to read
  /// the files of this age in any case. An older file that grows counts as rewritten.
  private static let recentSeconds = 86_400.0
  /// A file that has grown, while this much of it has not changed, is a log, whose end need not be checked.
  private static let logBytes = 64 << 20

  private let root: String
  private let hidesMappedWrites: Bool
  /// Both arrays are sorted. A `Set` would take three times the memory.
  private var places: [Int] = []
  private var stamps: [Int] = []
  /// The recently changed files, by place.
  private var contents: [Int: (size: Int, hash: Int?)] = [:]
  /// The places that restic may have missed, because they or their directories were renamed and then renamed back.
  private var missed = Set<Int>()

  static func take(of directory: DataDirectory) async throws -> Baseline {
    let (baseline, granularity) = try await Interruption.run { interruption in
      var baseline = Baseline(root: directory.path, hidesMappedWrites: directory.hidesMappedWrites)
      var granularity = 0.0
      try baseline.record(OpenDirectory(root: directory.path), at: rootPlace, &granularity, interruption)
      baseline.places.sort()
      baseline.stamps.sort()
      return (baseline, granularity)
    }
    // Until then, a write could leave a change time as it is.
    try await Task.sleep(for: .seconds(granularity))
    return baseline
  }

  private mutating func record(
    _ directory: OpenDirectory, at parent: Int, _ granularity: inout Double, _ interruption: Interruption
  ) throws {
    let recent = Date().timeIntervalSince1970 - Self.recentSeconds
    try directory.allEntries(until: interruption) { entry in
      let place = Self.place(of: entry, in: parent)
      places.append(place)
      stamps.append(Self.stamp(of: entry, at: place))
      granularity = max(granularity, entry.status.st_ctim.granularitySeconds)
      if entry.isFile, hidesMappedWrites || entry.status.st_ctim.seconds > recent {
        let hash = try OpenFile(entry, in: directory)?.hash(ofFirst: entry.size, interruption)
        contents[place] = (entry.size, hash)
      } else if entry.isDirectory, let child = try directory.child(entry.name) {
        try record(child, at: place, &granularity, interruption)
      }
      return true
    }
  }

  static func place(of entry: OpenDirectory.Entry, in parent: Int) -> Int {
    var hasher = Hasher()
    hasher.combine(parent)
    hasher.combine(entry.status.st_ino)
    entry.name.withUnsafeBytes { hasher.combine(bytes: $0) }
    return hasher.finalize()
  }

  static func stamp(of entry: OpenDirectory.Entry, at place: Int) -> Int {
    var hasher = Hasher()
    hasher.combine(place)
    hasher.combine(entry.size)
    hasher.combine(entry.status.st_ctim.tv_sec)
    hasher.combine(entry.status.st_ctim.tv_nsec)
    return hasher.finalize()
  }

  // MARK: After the pass

  /// - Parameter vanished: the paths that the snapshot is known to lack.
  mutating func changes(vanished: Set<String>) async throws -> Changes {
    let changes = try await Interruption.run { [self] interruption in
      var changes = Changes()
      changes.found = Array(repeating: false, count: places.count)
      try compare(
        OpenDirectory(root: root), at: Self.rootPlace, hasChanged: true, vanished, &changes, interruption)
      if changes.rewrite == nil, changes.found.contains(false) {
        changes.rewrite = "a file was deleted or renamed"
      }
      return changes
    }
    missed = changes.missed
    return changes
  }

  private func compare(
    _ directory: OpenDirectory, at parent: Int, hasChanged: Bool, _ vanished: Set<String>,
    _ changes: inout Changes,
    _ interruption: Interruption
  ) throws {
    try directory.allEntries(until: interruption) { entry in
      let place = Self.place(of: entry, in: parent)
      var path: String { directory.path(of: entry.name) }
      let bytes = entry.isFile ? entry.size : 0
      changes.totalBytes += bytes
      let isSame = stamps.sortedIndex(of: Self.stamp(of: entry, at: place)) != nil
      if let index = places.sortedIndex(of: place) {
        changes.found[index] = true
        // A change of a directory's entries sets both of its times, and a rename only the change time.
        let mayHaveMoved =
          entry.isDirectory && !isSame && entry.status.st_ctim.seconds != entry.status.st_mtim.seconds
        if mayHaveMoved || changes.missed.contains(parent) || !vanished.isEmpty && vanished.contains(path) {
          changes.missed.insert(place)
          changes.addedBytes += bytes
          changes.rewrite = changes.rewrite ?? "\(quoted(path)) was changed or renamed"
        } else if isSame, !(hidesMappedWrites && entry.isFile) {
          changes.unchangedEntries += 1
          changes.unchangedBytes += bytes
        } else if !entry.isDirectory {
          try compareContent(of: entry, in: directory, at: place, isSame: isSame, &changes, interruption)
        } else if hasChanged {
          changes.busyDirectories.append(path)
        }
      } else if entry.isFile {
        changes.addedBytes += bytes
        changes.extended.append(path)
        changes.extendedBytes += bytes
      }
      if entry.isDirectory, let child = try directory.child(entry.name) {
        try compare(child, at: place, hasChanged: !isSame, vanished, &changes, interruption)
      }
      return true
    }
  }

  /// - Parameter isSame: whether the stamp is unchanged.
  private func compareContent(
    of entry: OpenDirectory.Entry, in directory: OpenDirectory, at place: Int, isSame: Bool,
    _ changes: inout Changes, _ interruption: Interruption
  ) throws {
    let path = directory.path(of: entry.name)
    guard let (size, hash) = contents[place], hash != nil, isSame || entry.size > size,
      try OpenFile(entry, in: directory)?.hash(ofFirst: size, interruption) == hash
    else {
      changes.rewrite = changes.rewrite ?? "\(quoted(path)) was rewritten"
      return
    }
    guard !isSame else { return }
    changes.appended.insert(entry.status.st_ino)
    guard size < Self.logBytes else { return }
    changes.extended.append(path)
    changes.extendedBytes += entry.size
  }

  /// Whether the snapshot has the entry as it is now. For a directory, this says nothing about the files in it.
  func covers(_ entry: OpenDirectory.Entry, at place: Int) -> Bool {
    !hidesMappedWrites && !missed.contains(place)
      && stamps.sortedIndex(of: Self.stamp(of: entry, at: place)) != nil
  }

  /// Whether the snapshot has the entry, and everything below it, as it is now.
  func coversTree(
    _ entry: OpenDirectory.Entry, in directory: OpenDirectory, at place: Int, _ interruption: Interruption
  ) throws -> Bool {
    guard covers(entry, at: place) else { return false }
    guard entry.isDirectory else { return true }
    guard let child = try directory.child(entry.name) else { return false }
    let coversAll = try child.allEntries(until: interruption) {
      try coversTree($0, in: child, at: Self.place(of: $0, in: place), interruption)
    }
    // An entry that is deleted while the directory is listed shows only in the directory's stamp.
    return try coversAll && directory.entry(entry.name).map { covers($0, at: place) } == true
  }
}
