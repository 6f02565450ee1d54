/// The states that some files, present or not, had when they were added.
package struct FileStates {
  private var files: [(path: String, state: FileState?)] = []

  package init(_ paths: [String]) { add(paths) }

  mutating func add(_ paths: [String]) {
    for path in paths where !files.contains(where: { $0.path == path }) {
      files.append((path, FileState(path)))
    }
  }

  /// The check takes one `stat` for each file.
  package var areCurrent: Bool { files.allSatisfy { FileState($0.path) == $0.state } }
}
