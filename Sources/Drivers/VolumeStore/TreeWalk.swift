/// Visits every entry below a directory that containers may be changing. It follows no link. `find` cannot do this,
/// because it knows no birth times.
enum TreeWalk {
  /// An entry is valid only during its visit.
  struct Entry {
    fileprivate let parent: OpenDirectory
    let directoryInode: UInt64
    let name: UnsafePointer<CChar>
    let status: EntryStatus

    /// The descriptor of the entry's directory.
    var directory: Int32 { parent.descriptor }
    /// The entry's path, such as `/filestorage/Data.fs`, with replacements for bytes that are not UTF-8.
    var path: String { parent.path(of: name) }
  }

  /// Passes over the entries that vanish meanwhile, and throws after any other error. Both closures run outside the
  /// cooperative pool.
  static func reduce<Value: Sendable>(
    _ root: String, into initial: Value, _ visit: @escaping @Sendable (inout Value, Entry) throws -> Void,
    finish: @escaping @Sendable (inout Value) -> Void = { _ in }
  ) async throws -> Value {
    try await Interruption.run { interruption in
      var value = initial
      try descend(into: OpenDirectory(root: root), inode: 0, interruption) { try visit(&value, $0) }
      finish(&value)
      return value
    }
  }

  private static func descend(
    into directory: OpenDirectory, inode: UInt64, _ interruption: Interruption,
    _ visit: (Entry) throws -> Void
  ) throws {
    try directory.allNames { name in
      try interruption.check()
      guard let status = EntryStatus(of: name, in: directory.descriptor) else {
        try directory.requireVanished()
        return true
      }
      try visit(Entry(parent: directory, directoryInode: inode, name: name, status: status))
      if status.isDirectory, let child = try directory.child(name) {
        try descend(into: child, inode: status.inode, interruption, visit)
      }
      return true
    }
  }
}
