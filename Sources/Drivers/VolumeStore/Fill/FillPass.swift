internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support
internal import Synchronization

/// Makes `incoming` equal to the local volume.
///
/// Every look-up in a shared volume is a query, and every change a commit. rsync alone would look at each file while the
/// services are stopped, and would miss one that has changed and kept its size and time. So a pass compares sorted lists
/// on the local disk, deletes the outdated copies, and gives rsync only the missing files.
///
/// | List | Entries |
/// |---|---|
/// | `all` | The local volume's, each as `IDENTITY ATTRIBUTES PATH`. The identity has the inode and its change time |
/// | `settled` | Those of the last `all` that were too old to change again within the same tick of the clock |
/// | `copied` | Those of `incoming`, as `ATTRIBUTES PATH`. It exists only while it is up to date |
///
/// A copy is good if its entry is still as in `settled`, and it has the same attributes. rsync sets a file's time after
/// it has closed the file, which commits its content. So a copy that was interrupted is never good.
struct FillPass: Sendable {
  /// JuiceFS overlaps the commits of different files.
  private static let parallelCopies = 4
  /// A directory's size depends on its file system.
  private static let directoryAttributes = "%y:%T@:%m:%U:%G"
  private static let fileAttributes = directoryAttributes + ":%s"

  /// The script runs in the directory of the lists, and prints the number of files to copy.
  private static let comparison = #"""
    order() { sort -z -T . "$@"; }
    paths() { cut -z -d ' ' -f 2- | order; }
    directories() { sed -zn 's/^d[^ ]* //p' | order; }
    for list in all settled.next copied linked dense sparse; do order -o $list $list; done
    touch settled
    cut -z -d ' ' -f 2- all | order >local
    directories <local >directories
    comm -z -12 all settled | paths | comm -z -12 - copied >good
    directories <copied | comm -z -12 - directories >kept-directories
    comm -z -23 copied good | paths | comm -z -23 - kept-directories >outdated
    comm -z -23 local good | paths >missing
    comm -z -23 directories kept-directories >new-directories
    sed -z 's,/[^/]*$,,' outdated missing | order -u - missing | comm -z -12 - directories >changed-directories
    # rsync links a file only to another one in the same run.
    comm -z -12 missing linked >missing-linked
    if [[ -s missing-linked ]]; then order -u missing linked; else cat missing; fi >wanted
    comm -z -12 wanted sparse >part-sparse
    comm -z -12 wanted dense | comm -z -12 - linked >part-linked
    comm -z -12 wanted dense | comm -z -23 - linked | split -t '\0' -n r/\#(parallelCopies) -d -a 1 - part-
    comm -z -23 missing directories | tee missing-files | tr -cd '\0' | wc -c
    """#

  let source: DataDirectory
  /// The local volume's name.
  let name: String
  let incoming: String
  let room: DatabaseRoom
  let workspace: Workspace

  private func list(_ name: String) -> String { "\(workspace.path)/\(name)" }

  /// Every program that changes `incoming` has a shared lock on this file, which outlasts the attempt.
  private var lock: String { "\(workspace.root)/fill-\(name).lock" }

  /// A program that was killed while it waited for the database may still complete a write.
  func waitForEarlierPrograms() async throws {
    try await workspace.program("flock", "--no-fork", lock, "true").output(toDo: "lock \(lock)")
  }

  func forgetCopies() async throws {
    try await workspace.write(nil, to: "settled")
    try await workspace.write(nil, to: "copied")
  }

  func run(named pass: String, isLast: Bool) async throws {
    workspace.progress("copying \(name), \(pass)")
    _ = try Program.installed("rsync")
    if try await blocking({ isLast && source.hidesMappedWrites }) {
      try await workspace.write(nil, to: "settled")
    }
    if try await blocking({ !DataDirectory.exists(list("copied")) }) { try await listCopies() }
    try await listSource(isLast: isLast)
    let printed = try await inWorkspace(Self.comparison, toDo: "compare \(name) with its copy")
    let total = String(decoding: printed.filter { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
    try await inWorkspace("rm copied; sync .", toDo: "write \(workspace.path)")
    try await change(each: "outdated", by: "rm -rf")
    // Whatever is copied from now on is newer than the listing, so a repeated step keeps it.
    try await inWorkspace("mv settled.next settled", toDo: "write \(workspace.path)")
    try await change(each: "new-directories", by: "mkdir")
    try await room.storing(try await missingBytes()) {
      let progress = Mutex((files: 0, shown: ContinuousClock.now))
      try await copyFiles(isLive: !isLast) {
        progress.withLock {
          $0.files += 1
          guard .now - $0.shown >= .seconds(1) else { return }
          $0.shown = .now
          workspace.progress("copying \(name), \(pass): \($0.files) of \(total) files")
        }
      }
    }
    // Directories come last, because their times change with their entries.
    try await rsync(list: "changed-directories", [], isLive: !isLast)
    try await rsync(["--dirs", "--exclude=*"], isLive: !isLast)
    if !isLast { try await listCopies() }
  }

  // MARK: Lists

  private func listSource(isLast: Bool) async throws {
    let mark = list("pass-start")
    try await workspace.program("touch", "--date=2 seconds ago", mark).output(toDo: "write \(mark)")
    // After this, the next write to a mapped page changes the file's times.
    if !isLast { try await workspace.synchronize(source.path) }
    func record(_ attributes: String) -> [String] {
      let format = "%i:%C@ \(attributes) %p\\0"
      return [
        "-fprintf", list("all"), format, "(", "-cnewer", mark, "-o", "-fprintf", list("settled.next"), format,
        ")",
      ]
    }
    let search = [
      ["-mindepth", "1", "-type", "d"], record(Self.directoryAttributes),
      ["-o"], record(Self.fileAttributes),
      ["-printf", FileLists.format, "-links", "+1", "-fprint0", list("linked")],
    ]
    let lists = try await blocking { try FileLists(in: workspace.path) }
    try await workspace.find(Array(search.joined()), in: source.path, isLive: !isLast) { bytes in
      try await blocking { try lists.take(bytes) }
    }
  }

  private func listCopies() async throws {
    let next = list("copied.next")
    try await workspace.program(
      "find", incoming, "-mindepth", "1", "-type", "d", "-fprintf", next,
      "\(Self.directoryAttributes) ./%P\\0",
      "-o", "-fprintf", next, "\(Self.fileAttributes) ./%P\\0"
    ).output(toDo: "list the files in the shared volume")
    try await inWorkspace("sync copied.next; mv copied.next copied", toDo: "write \(workspace.path)")
  }

  /// Holes count as nothing, and linked files once.
  private func missingBytes() async throws -> UInt64 {
    let script =
      #"du --total --block-size=1 --files0-from="$1" 2>/dev/null | tail -n 1 | cut -f 1 | tr -d '\n'"#
    let printed = try await workspace.program("sh", "-c", script, "sh", list("missing-files")).reading(
      source.path
    )
    .output(toDo: "measure \(name)")
    guard let bytes = UInt64(String(decoding: printed, as: UTF8.self)) else {
      throw VolumeError("cannot measure \(name)")
    }
    return bytes
  }

  @discardableResult
  private func inWorkspace(_ script: String, toDo what: String) async throws -> [UInt8] {
    try await workspace.program(
      "bash", "-euo", "pipefail", "-c", #"cd "$1"; "# + script, "bash", workspace.path
    )
    .output(toDo: what)
  }

  private func isEmpty(_ name: String) async throws -> Bool {
    let path = list(name)
    return try await blocking {
      guard let status = DataDirectory.status(of: path) else { throw systemError("read \(path)") }
      return status.size == 0
    }
  }

  // MARK: Changes

  /// Runs the program in `incoming`, with the lock.
  private func changing(_ program: Program) -> Program {
    var locked = program.filling(incoming)
    locked.command = ["flock", "--shared", "--no-fork", lock] + locked.command
    return locked
  }

  private func change(each name: String, by command: String) async throws {
    guard try await !isEmpty(name) else { return }
    let program = workspace.program("sh", "-c", #"exec xargs -0 -a "$1" \#(command)"#, "sh", list(name))
    let ending = try await changing(program).stream()
    guard ending.code == 0 else { throw VolumeError.refusedWrite(ending.message) }
  }

  /// `--sparse` writes a kilobyte at a time and seeks over every run of zeros, which splits a file into many commits.
  private func copyFiles(isLive: Bool, didCopy: @escaping @Sendable () -> Void) async throws {
    var parts = ["part-linked": ["--hard-links"], "part-sparse": ["--hard-links", "--sparse"]]
    for number in 0..<Self.parallelCopies { parts["part-\(number)"] = [] }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for (part, options) in parts {
        group.addTask { try await rsync(list: part, options, isLive: isLive, didCopy: didCopy) }
      }
      // The first failure ends the others.
      for try await _ in group {}
    }
  }

  private func rsync(
    list name: String, _ options: [String], isLive: Bool, didCopy: @escaping @Sendable () -> Void = {}
  ) async throws {
    guard try await !isEmpty(name) else { return }
    let listed = ["--files-from=\(list(name))", "--from0", "--no-implied-dirs", "--force"]
    try await rsync(listed + options, isLive: isLive, didCopy: didCopy)
  }

  private func rsync(_ options: [String], isLive: Bool, didCopy: @escaping @Sendable () -> Void = {})
    async throws
  {
    var program = workspace.program(try Program.installed("rsync"))
    // Nobody sees `incoming`, so a temporary name for each file would only cost a commit.
    program.command += [
      "--links", "--perms", "--times", "--owner", "--group", "-D", "--numeric-ids", "--inplace",
    ]
    // A rule for attributes replaces rsync's own, which leaves out `system.*`.
    program.command += ["--acls", "--xattrs", "--filter=-x system.*", "--filter=-x trusted.tercet.*"]
    program.command += ["--modify-window=-1", "--out-format=."] + options + ["./", incoming + "/"]
    let lines = Lines { _ in didCopy() }
    do {
      let ending = try await changing(program.reading(source.path)).stream(
        errorLine: { if let failure = RsyncError($0)?.failure(isLive: isLive) { throw failure } },
        output: { try lines.take($0) })
      // 23 and 24: files have shrunk or vanished meanwhile. The last pass must have neither.
      guard ending.code == 0 || isLive && [23, 24].contains(ending.code) else {
        throw VolumeError("rsync: \(quoting: ending.message)")
      }
    } catch let error as VolumeError {
      // A copy may lack an extended attribute, which the lists do not show.
      try await workspace.write(nil, to: "settled")
      throw error
    }
  }
}
