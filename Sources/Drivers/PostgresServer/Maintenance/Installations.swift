internal import Cluster
internal import Glibc
internal import Synchronization

extension PostgresServer.Configuration {
  /// The major version of each `postgres` program that was asked, with the state that its file had.
  private static let knownVersions = Mutex<[String: (file: FileState, version: Int?)]>([:])

  /// The directories of the installed programs by major version. `binaries` wins over the others.
  func installations() async -> [Int: String] {
    var found: [Int: String] = [:]
    for directory in [binaries] + otherBinaries.flatMap(Self.directories) {
      if let version = await version(in: directory), found[version] == nil { found[version] = directory }
    }
    return found
  }

  /// The keys of `installations`, sorted; nil if a program has to be asked first. It does not leave the caller's thread.
  var knownMajorVersions: [Int]? {
    var found: Set<Int> = []
    for directory in [binaries] + otherBinaries.flatMap(Self.directories) {
      guard let file = FileState(directory + "/postgres") else { continue }
      guard let known = Self.knownVersions.withLock({ $0[directory] }), known.file == file else { return nil }
      if let version = known.version { found.insert(version) }
    }
    return found.sorted()
  }

  /// The files of which one changes whenever `installations` does: each directory that a wildcard lists, and each place
  /// where a program is or may appear.
  package var installationFiles: FileStates {
    var files = FileStates([binaries + "/postgres"])
    for pattern in otherBinaries {
      var paths = [""]
      for name in pattern.split(separator: "/") {
        if name.contains(where: { "*?[".contains($0) }) {
          files.add(paths.map { $0 + "/" })
          paths = paths.flatMap { Self.directories(matching: "\($0)/\(name)") }
        } else {
          paths = paths.map { "\($0)/\(name)" }
        }
      }
      files.add(paths.map { $0 + "/postgres" })
    }
    return files
  }

  /// The programs of a major version; those of `binaries` for nil.
  func tools(version: Int?) async throws -> Tools {
    let owner = try Tools.owner(user: user)
    guard let version else { return Tools(binaries: binaries, owner: owner) }
    let installed = await installations()
    try Task.checkCancellation()
    // With none at all, the error of the first program names the path that is missing.
    guard let directory = installed.isEmpty ? binaries : installed[version] else {
      throw PostgresError.invalid(
        field: "Postgres \(version)",
        reason:
          "is not installed: install it, or name the directory of its programs in postgres.otherBinaries")
    }
    return Tools(binaries: directory, owner: owner)
  }

  /// The programs that can read a data directory.
  func tools(for data: String) async throws -> Tools {
    try await tools(version: DatabaseDirectory.version(of: data))
  }

  /// A copy is made for the log's version. All other steps work on the data that is there.
  func tools(for action: DatabaseAction, in directory: DatabaseDirectory) async throws -> Tools {
    let present = DatabaseDirectory.version(of: directory.data)
    if case .clone = action.step { return try await tools(version: action.majorVersion ?? present) }
    return try await tools(version: present ?? action.majorVersion)
  }

  private func version(in directory: String) async -> Int? {
    guard let file = FileState(directory + "/postgres") else { return nil }
    if let known = Self.knownVersions.withLock({ $0[directory] }), known.file == file { return known.version }
    // `postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)`. A program that does not run is asked again.
    guard
      let output = try? await Tools(binaries: directory, owner: Tools.owner(user: user))
        .run("postgres", ["--version"], in: "/")
    else { return nil }
    let version = Int(output.drop { !$0.isNumber }.prefix { $0.isNumber })
    Self.knownVersions.withLock { $0[directory] = (file, version) }
    return version
  }

  private static func directories(matching pattern: String) -> [String] {
    var matches = glob_t()
    defer { globfree(&matches) }
    guard glob(pattern, 0, nil, &matches) == 0 else { return [] }
    return (0..<Int(matches.gl_pathc)).compactMap { matches.gl_pathv[$0].map { String(cString: $0) } }
  }
}
