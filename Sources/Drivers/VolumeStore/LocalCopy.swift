internal import Cluster
internal import Foundation

/// A copy, on this node, of the entries that a pass's snapshot does not have as they are now.
///
/// A *scan* reads the originals and repairs the copy. If a scan finds no difference, each entry was the same in that scan
/// and in the one before, so between the two the volume was in the state that the copy describes. The proof does not
/// depend on the freeze, so a writer that was not frozen cannot spoil a backup unnoticed.
///
/// Its methods block. Only one task uses it, which awaits each call.
final class LocalCopy: @unchecked Sendable {
  struct Scan: Sendable {
    /// Whether the scan also searches the directories in which nothing has changed so far.
    var isDeep: Bool
    var isFrozen = false
  }

  private final class Directory {
    var stamp: Int?
    var items: [OpenDirectory.Name: Item] = [:]
  }

  private enum Item {
    /// The snapshot has the entry, and everything below it.
    case unchanged(isDirectory: Bool)
    case file(ino_t)
    /// A link, a pipe or a device.
    case special(stamp: Int)
    case directory(Directory)
  }

  /// The original and the copy of one directory.
  private struct Pair {
    let source: OpenDirectory
    let target: OpenDirectory
    let place: Int
    let directory: Directory
  }

  /// The last difference that a scan has found, as a path.
  private(set) var lastDifference = "/"
  let files: FileCopies
  private let volume: DataDirectory
  private let scratch: Scratch
  private let baseline: Baseline?
  private let root = Directory()

  /// - Parameter baseline: with nil, all entries are copied.
  init(of volume: DataDirectory, in scratch: Scratch, beyond baseline: Baseline?, appended: Set<ino_t>) throws
  {
    self.volume = volume
    self.baseline = baseline
    self.scratch = scratch
    try require(mkdir(scratch.tree, 0o700), "create \(scratch.tree)")
    files = try FileCopies(in: scratch, of: volume, appended: appended)
  }

  /// Returns whether it has found a difference.
  @discardableResult
  func perform(_ scan: Scan, _ interruption: Interruption) throws -> Bool {
    files.hasUnsettled = false
    let pair = Pair(
      source: try OpenDirectory(root: volume.path), target: try OpenDirectory(root: scratch.tree),
      place: Baseline.rootPlace, directory: root)
    return try update(pair, scan, interruption)
  }

  private func update(_ pair: Pair, _ scan: Scan, _ interruption: Interruption) throws -> Bool {
    var differs = false
    var gone = Set(pair.directory.items.keys)
    try pair.source.allEntries(until: interruption) { entry in
      guard let hasChanged = try update(entry, in: pair, scan, interruption) else {
        differs = true
        return true
      }
      gone.remove(entry.name)
      if hasChanged, !entry.isDirectory { lastDifference = pair.source.path(of: entry.name) }
      differs = differs || hasChanged
      return true
    }
    for name in gone { try remove(name, from: pair.directory, pair.target) }
    // The stamp reveals an entry that came and went.
    let stamp = try pair.source.entry(".").map { Baseline.stamp(of: $0, at: pair.place) }
    defer { pair.directory.stamp = stamp }
    return differs || !gone.isEmpty || stamp != pair.directory.stamp
  }

  /// Returns whether the entry differed from its copy; nil if it has vanished.
  private func update(_ entry: OpenDirectory.Entry, in pair: Pair, _ scan: Scan, _ interruption: Interruption)
    throws -> Bool?
  {
    let place = Baseline.place(of: entry, in: pair.place)
    let known = pair.directory.items[entry.name]
    func replace(by item: Item, creating create: () throws -> Void = {}) throws {
      try remove(entry.name, from: pair.directory, pair.target)
      try create()
      pair.directory.items[entry.name] = item
    }
    switch known {
    case .directory(let directory) where entry.isDirectory:
      return try descend(into: entry, of: pair, as: directory, scan, interruption)
    case .unchanged where !scan.isDeep && baseline?.covers(entry, at: place) == true: return false
    case .special(Baseline.stamp(of: entry, at: place)): return false
    default: break
    }
    if try baseline?.coversTree(entry, in: pair.source, at: place, interruption) == true {
      if case .unchanged = known { return false }
      try replace(by: .unchanged(isDirectory: entry.isDirectory))
    } else if entry.isFile {
      guard let differs = try files.update(entry, in: pair.source, isFrozen: scan.isFrozen, interruption)
      else { return nil }
      if case .file(entry.status.st_ino) = known { return differs }
      try replace(by: .file(entry.status.st_ino)) { try files.link(entry, into: pair.target) }
    } else if entry.isDirectory {
      let directory = Directory()
      try replace(by: .directory(directory)) {
        try require(mkdirat(pair.target.descriptor, entry.name, 0o700), "copy a directory")
      }
      return try descend(into: entry, of: pair, as: directory, scan, interruption).map { _ in true }
    } else {
      guard let create = try creation(ofSpecial: entry, in: pair) else { return nil }
      try replace(by: .special(stamp: Baseline.stamp(of: entry, at: place))) {
        try require(create(), "copy \(quoted(pair.source.path(of: entry.name)))")
        try pair.target.copyMetadata(of: entry, in: pair.source, to: entry.name)
      }
    }
    return true
  }

  private func descend(
    into entry: OpenDirectory.Entry, of parent: Pair, as directory: Directory, _ scan: Scan,
    _ interruption: Interruption
  ) throws -> Bool? {
    guard let source = try parent.source.child(entry.name), let target = try parent.target.child(entry.name)
    else { return nil }
    let place = Baseline.place(of: entry, in: parent.place)
    let differs = try update(
      Pair(source: source, target: target, place: place, directory: directory), scan, interruption)
    // The metadata is copied in every scan, because it may have changed after `entry` was read.
    try parent.target.copyMetadata(of: entry, in: parent.source, to: entry.name)
    return differs
  }

  /// The system call that creates the entry's copy; nil if the entry has vanished.
  private func creation(ofSpecial entry: OpenDirectory.Entry, in pair: Pair) throws -> (() -> Int32)? {
    guard entry.type == S_IFLNK else {
      return { mknodat(pair.target.descriptor, entry.name, entry.type | 0o600, entry.status.st_rdev) }
    }
    var destination = [CChar](repeating: 0, count: Int(PATH_MAX) + 1)
    guard readlinkat(pair.source.descriptor, entry.name, &destination, Int(PATH_MAX)) >= 0 else {
      if errno != EINVAL { try pair.source.requireVanished() }
      return nil
    }
    return { symlinkat(destination, pair.target.descriptor, entry.name) }
  }

  private func remove(_ name: OpenDirectory.Name, from directory: Directory, _ target: OpenDirectory) throws {
    var flags: Int32 = 0
    switch directory.items.removeValue(forKey: name) {
    case nil, .unchanged: return
    case .file, .special: break
    case .directory(let inner):
      flags = AT_REMOVEDIR
      if let child = try target.child(name) {
        for name in inner.items.keys { try remove(name, from: inner, child) }
      }
    }
    try require(
      unlinkat(target.descriptor, name, flags), "delete the copy of \(quoted(target.path(of: name)))")
  }

  // MARK: After the freeze

  /// Checks the assumptions that have kept a frozen scan short.
  ///
  /// - Parameter scan: the last one, which has found no difference.
  func confirm(_ scan: Scan, _ interruption: Interruption) throws -> Bool {
    func confirm(_ directory: Directory, _ source: OpenDirectory?, at parent: Int) throws -> Bool {
      try directory.items.allSatisfy { name, item in
        switch item {
        case .file(let inode):
          return try files.confirmStart(ofInode: inode, named: name, in: source, interruption)
        case .directory(let inner):
          let place = try source?.entry(name).map { Baseline.place(of: $0, in: parent) }
          return try confirm(inner, source?.child(name), at: place ?? Baseline.rootPlace)
        case .unchanged(isDirectory: true) where !scan.isDeep:
          guard let source, let baseline, let entry = try source.entry(name) else { return false }
          let place = Baseline.place(of: entry, in: parent)
          if try baseline.coversTree(entry, in: source, at: place, interruption) { return true }
          lastDifference = source.path(of: name)
          return false
        case .unchanged, .special: return true
        }
      }
    }
    return try confirm(root, OpenDirectory(root: volume.path), at: Baseline.rootPlace)
  }

  /// Writes the list of the unchanged entries, and tells how the copy is to be saved.
  func complete() throws -> FrozenPart {
    var list = Data()
    var hasFiles = false
    func add(_ directory: Directory, prefix: [UInt8]) {
      for (name, item) in directory.items.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
        let path = prefix + [UInt8(ascii: "/")] + name.dropLast().map { UInt8(truncatingIfNeeded: $0) }
        switch item {
        case .directory(let inner): add(inner, prefix: path)
        case .file, .special: hasFiles = true
        case .unchanged: list.append(contentsOf: path + [0])
        }
      }
    }
    add(root, prefix: [UInt8(ascii: ".")])
    try list.write(to: URL(fileURLWithPath: "\(scratch.path)/\(FrozenPart.listName)"))
    // restic refuses a snapshot without content.
    return FrozenPart(isWhole: list.isEmpty && !root.items.isEmpty, mayHaveFiles: hasFiles || !list.isEmpty)
  }
}
