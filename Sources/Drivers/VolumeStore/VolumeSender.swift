internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support

/// The node that a service's data leaves. Each session is an rsync client whose connection is the link to the receiver.
struct VolumeSender: Sendable {
  let workspace: Workspace
  let node: String
  let connector: VolumeConnector

  /// While the services run, passes follow each other until one is this short.
  private static let shortPass = Duration.seconds(2)
  private static let mostPasses = 5
  /// They bridge a restart of the receiver's manager.
  private static let attempts = 12

  func send(_ storage: [Mount], isLast: Bool) async throws {
    _ = try Program.installed("rsync")
    var directories: [DataDirectory] = []
    for mount in storage {
      let directory = try await workspace.directory(of: mount, creating: true)
      try await workspace.claim(directory)
      try await blocking {
        if let obstacle = directory.obstacleToReplacing { throw VolumeError(FailureText(obstacle)) }
        try directory.requireData()
        _ = FileManager.default.createFile(atPath: directory.leaving, contents: nil)
      }
      if isLast { try await workspace.waitUntilUnused(mount, directory, writing: true) }
      directories.append(directory)
    }
    for number in 1...(isLast ? 1 : Self.mostPasses) {
      let began = ContinuousClock.now
      for (place, directory) in directories.enumerated() {
        workspace.progress("copying \(storage[place].source), " + (isLast ? "last pass" : "pass \(number)"))
        try await repeating {
          try await pass(storage[place].source, directory, mark: "pass-\(place)", isLast: isLast)
        }
      }
      if number > 1, .now - began < Self.shortPass { break }
    }
    for directory in directories where isLast { try await blocking { directory.markSuperseded() } }
  }

  private func repeating(_ attempt: () async throws -> Void) async throws {
    var failures = 0
    try await waitUntil(every: .seconds(2)) {
      do {
        try await attempt()
        return true
      } catch {
        failures += 1
        guard failures < Self.attempts, !Task.isCancelled else {
          throw VolumeError("cannot copy to node \(node): \(error)")
        }
        return false
      }
    }
  }

  /// rsync skips a file whose size and time are those of its copy. That misses a write in the same clock tick as the
  /// one before, a write through a memory mapping, and a program that sets the time back. So the content of every file
  /// whose inode has changed since the previous pass began is compared first.
  ///
  /// Those files are updated in place, unless they are sparse: with `--inplace --sparse`, rsync before 3.3.0 leaves the
  /// old bytes where a file now ends with zeros.
  private func pass(_ source: String, _ directory: DataDirectory, mark name: String, isLast: Bool)
    async throws
  {
    let mark = "\(workspace.path)/\(name)"
    if !isLast {
      try await workspace.program("touch", "--date=2 seconds ago", mark + ".next").output(
        toDo: "write \(mark)")
      // After this, the next write to a mapped page changes the file's times.
      try await workspace.synchronize(directory.path)
    }
    let replacing = ["--sparse", "--partial"]
    var options = ["--delete"] + replacing
    if try await blocking({ DataDirectory.exists(mark) }) {
      let files = try await changedFiles(in: directory, since: mark, isLast: isLast)
      for (list, method) in [(files.dense, ["--inplace"]), (files.sparse, replacing)] {
        if try await blocking({ try files.isEmpty(list) }) { continue }
        let changed = [
          "--files-from=\(list)", "--from0", "--ignore-times", "--force", "--ignore-missing-args",
        ]
        try await session(source, directory, changed + method, isLive: !isLast, completes: false)
      }
      // A file that has changed again is on the next pass's list, and needs no second copy beside it now.
      if !isLast { options.append("--ignore-existing") }
    } else {
      options.append("--ignore-times")
    }
    // Files are updated in place, so they are linked only when none changes any more.
    try await session(
      source, directory, options + (isLast ? ["--hard-links"] : []), isLive: !isLast, completes: isLast)
    if !isLast { try await blocking { try require(rename(mark + ".next", mark), "write \(mark)") } }
  }

  private func changedFiles(in directory: DataDirectory, since mark: String, isLast: Bool) async throws
    -> FileLists
  {
    let takesAll = try await blocking { isLast && directory.hidesMappedWrites }
    let search = ["-type", "f"] + (takesAll ? [] : ["-cnewer", mark]) + ["-printf", FileLists.format]
    let lists = try await blocking { try FileLists(in: workspace.path) }
    try await workspace.find(search, in: directory.path, isLive: !isLast) { bytes in
      try await blocking { try lists.take(bytes) }
    }
    return lists
  }

  private func session(
    _ source: String, _ directory: DataDirectory, _ options: [String], isLive: Bool, completes: Bool
  )
    async throws
  {
    // rsync's own output goes to standard error, and the helper joins its connection to standard input and output.
    var program = workspace.program(
      "sh", "-c", #"exec "$@" 3<&0 4>&1 </dev/null >&2"#, "sh", try Program.installed("rsync"))
    // The end of the input ends both directions: rsync's keep-alives would put its own timeout off for ever.
    program.environment["RSYNC_CONNECT_PROG"] = "(exec 4>&- 2>/dev/null; cat <&3; kill $$) & exec cat >&4"
    program.command += ["--archive", "--acls", "--xattrs", "--numeric-ids", "--no-whole-file"]
    // The timeout makes rsync send keep-alives, well within the operator API's limit for idle connections.
    program.command += ["--modify-window=-1", "--timeout=40"] + options + ["./", "rsync://receiver/volume/"]
    let client = program.reading(directory.path)
    try await connector(node, VolumeTransfer(token: workspace.token, source: source, isLast: completes)) {
      link in
      let ending = try await client.stream(read: link.read, output: link.write)
      // 23 and 24: files have shrunk or vanished meanwhile. The last pass must have neither.
      guard ending.code == 0 || isLive && [23, 24].contains(ending.code) else {
        throw VolumeError("rsync: \(quoting: ending.message)")
      }
    }
  }
}
