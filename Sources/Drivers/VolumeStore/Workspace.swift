internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Quantities
internal import Support
internal import Timing

/// The files of one run or move on this node, which outlive the process, and what its steps share.
struct Workspace: Sendable {
  /// The driver's directory.
  let root: String
  let token: String
  let host: any VolumeHost
  let stallLimit: Swift.Duration
  var progress: @Sendable (String) -> Void = { _ in }

  var path: String { "\(root)/work/\(token)" }

  func program(_ command: String...) -> Program { Program(command, owner: root) }

  // MARK: Notes

  func create() async throws {
    try await blocking {
      try FileManager.default.createDirectory(
        atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    }
  }

  /// Writes a note; nil removes it.
  func write(_ lines: [String]?, to name: String) async throws {
    let file = "\(path)/\(name)"
    guard let lines else { return try await blocking { _ = unlink(file) } }
    let bytes = Array(try JSONEncoder().encode(lines))
    try await blocking { try AtomicFile(file).write(bytes, mode: 0o600) }
  }

  func read(_ name: String) async throws -> [String]? {
    let data = try await blocking { FileManager.default.contents(atPath: "\(path)/\(name)") }
    return data.flatMap { try? JSONDecoder().decode([String].self, from: $0) }
  }

  // MARK: Directories

  /// - Parameter creating: a volume that the node lacks is created.
  func directory(of storage: Mount, creating: Bool) async throws -> DataDirectory {
    guard let path = try await existingDirectory(of: storage, creating: creating) else {
      throw VolumeError("this node has no volume \(storage.source)")
    }
    return path
  }

  func existingDirectory(of storage: Mount, creating: Bool = false) async throws -> DataDirectory? {
    let path =
      storage.kind == .bind ? storage.source : try await host.directory(ofVolume: storage, creating: creating)
    guard let path else { return nil }
    return try await blocking { DataDirectory(path, token: token) }
  }

  /// Records that the temporary directories beside this one are deleted with the workspace.
  func claim(_ directory: DataDirectory) async throws {
    let known = try await read("directories") ?? []
    if !known.contains(directory.path) { try await write(known + [directory.path], to: "directories") }
  }

  func remove(_ directory: String) async throws {
    let trash = directory + ".deleted"
    // A directory that is half deleted must not pass for data.
    for _ in 0..<2 {
      _ = try await blocking { rename(directory, trash) }
      try await program("rm", "-rf", "--one-file-system", "--", trash).output(toDo: "delete \(trash)")
      guard try await blocking({ DataDirectory.exists(directory) }) else { return }
    }
    throw VolumeError("cannot delete \(directory)")
  }

  /// Whether `install` may have changed a volume, in this process or an earlier one.
  var isInstalling: Bool {
    get async { (try? await read("installing")) != nil }
  }

  func install(_ directory: DataDirectory) async throws {
    try await write([], to: "installing")
    do {
      try await blocking { try directory.install() }
    } catch {
      if try await blocking({ directory.isUntouched }) { try await write(nil, to: "installing") }
      throw error
    }
  }

  func synchronize(_ directory: String) async throws {
    try await program("sync", "--file-system", "--", directory).output(toDo: "write \(directory) to its disk")
  }

  /// Runs work that fills the directory's disk, and ends it before that is full.
  func watchingRoom(of directory: DataDirectory, _ work: @escaping @Sendable () async throws -> Void)
    async throws
  {
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask(operation: work)
      group.addTask {
        try await waitUntil(every: .milliseconds(200)) {
          try await blocking { directory.freeBytes < DataDirectory.reserveBytes }
        }
        throw VolumeError.diskFull(directory)
      }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  /// The wait also finds the containers that Tercet did not start.
  func waitUntilUnused(_ storage: Mount, _ directory: DataDirectory, writing: Bool) async throws {
    var users: [String] = []
    _ = try await waitUntil(every: .milliseconds(100), within: .seconds(20)) {
      users = try await host.containers(using: storage, at: directory.path, writing: writing)
      return users.isEmpty
    }
    guard let user = users.first else { return }
    throw VolumeError("the container \(user) still uses \(storage.source); stop it")
  }

  // MARK: Commands in a service

  func exec(_ command: [String], named key: String, in service: ServiceName, within limit: Swift.Duration)
    async throws
  {
    let timeout = VolumeError("the command `\(key)` exceeded the `time_limit`")
    let result = try await withDeadline(limit, throwing: timeout) {
      try await host.exec(command, in: service)
    }
    guard result.code == 0 else { throw try await failure(of: key, result, "in \(service)") }
  }

  /// A container's output may hold secrets, and every operator can read a run's result. So it goes into a file.
  func failure(of key: String, _ result: (code: Int, lastOutput: String), _ place: String) async throws
    -> VolumeError
  {
    let file = "\(root)/failed-\(key).txt"
    try await blocking { try AtomicFile(file).write(Array(result.lastOutput.utf8), mode: 0o600) }
    return VolumeError(
      "the command `\(key)` ended with code \(result.code) \(place); its last output is in \(file)")
  }

  /// `before` may have put the service into a state that only `after` ends, so that is owed from now on.
  func owe(after command: [String], in service: ServiceName, within limit: Swift.Duration) async throws {
    try await write([service.description, "\(limit.components.seconds)"] + command, to: "after")
  }

  func runOwedCommand() async throws {
    guard let note = try await read("after"), note.count > 2, let service = ServiceName(note[0]),
      let seconds = Int(note[1])
    else { return }
    do {
      // The engine's errors mean that it has not run, as when the container is only starting after a reboot.
      try await retry(every: .seconds(2), within: .seconds(60)) {
        try await exec(Array(note.dropFirst(2)), named: "after", in: service, within: .seconds(seconds))
      } while: {
        !($0 is VolumeError)
      }
    } catch {
      if !Task.isCancelled { try await write(nil, to: "after") }
      throw error
    }
    try await write(nil, to: "after")
  }

  /// Removes all that a run or a move has left, which may be that of an earlier process.
  func delete() async throws {
    for claimed in try await read("directories") ?? [] {
      let directory = try await blocking { DataDirectory(claimed, token: token) }
      for scratch in [directory.incoming, directory.staged, directory.frozen, directory.leaving] {
        try await remove(scratch)
      }
    }
    try await runOwedCommand()
    try await program("rm", "-rf", "--", path).output(toDo: "delete \(path)")
  }
}

extension VolumeError {
  static func diskFull(_ directory: DataDirectory) -> VolumeError {
    VolumeError(
      "the disk of \(directory.path) is full: it needs room for a copy of the data, and "
        + "\(SizeText(bytes: DataDirectory.reserveBytes)) more")
  }
}

extension BackupProcedure {
  var limit: Swift.Duration { .nanoseconds(timeLimit.nanoseconds) }
}
