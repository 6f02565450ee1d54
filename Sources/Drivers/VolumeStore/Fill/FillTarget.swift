internal import Cluster
internal import ProgramRunner

/// The root of the file system that a fill writes to.
///
/// A system call there waits for as long as the database is away, and no signal ends it. So child processes do all the work.
///
/// | Name | Content |
/// |---|---|
/// | `incoming`, `volume` | See `SharedDirectory` |
/// | `origin` | The inode of the directory that a fill was about to publish, its token and its `FillJob.liveOrigin` |
/// | `kept-TOKEN` | The files that an earlier attempt has published, which are older than the local volume's |
/// | `discarded-TOKEN` | An earlier attempt's `incoming`, while it is being deleted |
struct FillTarget: Sendable {
  struct Contents {
    /// The inodes of the two directories. JuiceFS never uses a number twice.
    var volume: Substring?
    var incoming: Substring?
    /// The fill that has published the volume's directory, if that had a live origin.
    var publisher: (token: Substring, origin: Substring)?
  }

  private static let markerName = "origin"

  let root: String
  let workspace: Workspace

  var incoming: String { "\(root)/\(SharedDirectory.incoming)" }
  var keptName: String { "kept-\(workspace.token)" }

  func contents() async throws -> Contents {
    let script = #"""
      marker=$(find . -maxdepth 1 -name \#(Self.markerName) -exec cat {} +)
      printf '\#(Self.markerName) %s\n' "$marker"
      find . -maxdepth 1 \( -name \#(SharedDirectory.volume) -o -name \#(SharedDirectory.incoming) \) -printf '%f %i\n'
      """#
    let lines = try await run(script, toDo: "read the shared volume").split(separator: "\n")
    let rows = lines.map { $0.split(separator: " ", maxSplits: 3) }.filter { $0.count > 1 }
    func row(_ name: String) -> [Substring]? { rows.first { $0[0] == name } }
    var contents = Contents(
      volume: row(SharedDirectory.volume)?[1], incoming: row(SharedDirectory.incoming)?[1])
    if let marker = row(Self.markerName), marker.count == 4, marker[1] == contents.volume {
      contents.publisher = (token: marker[2], origin: marker[3])
    }
    return contents
  }

  func hasIncomingFiles() async throws -> Bool {
    let name = SharedDirectory.incoming
    let script = "if test -d \(name); then find \(name) -mindepth 1 -printf . -quit; fi"
    return try await !run(script, toDo: "read the shared volume").isEmpty
  }

  /// Replaces `incoming` with an empty directory, whose owner and mode are those of a new volume in Docker.
  ///
  /// - Returns: its inode.
  func createIncoming() async throws -> Substring {
    try await discardIncoming()
    let script = "mkdir -m 755 \(SharedDirectory.incoming); stat --printf=%i \(SharedDirectory.incoming)"
    return try await run(script, toDo: "create a directory in the shared volume")[...]
  }

  /// The rename comes first, because an earlier attempt on another node may be about to publish that directory.
  func discardIncoming() async throws {
    let script = #"""
      rm -rf discarded-*
      if test -e \#(SharedDirectory.incoming); then mv --no-target-directory \#(SharedDirectory.incoming) "$1"; fi
      rm -rf "$1"
      """#
    try await run(
      script, with: ["discarded-\(workspace.token)"], toDo: "delete the files of an earlier attempt")
  }

  func setVolumeAside() async throws {
    try await run(
      #"mv --no-target-directory \#(SharedDirectory.volume) "$1""#, with: [keptName],
      toDo: "set the files of an earlier attempt aside")
  }

  func mark(_ inode: Substring, asFrom origin: String) async throws {
    try await run(
      #"printf %s "$1" | dd of=\#(Self.markerName) conv=fsync status=none"#,
      with: ["\(inode) \(workspace.token) \(origin)"], toDo: "write to the shared volume")
  }

  /// Does nothing if the volume's directory exists, even an empty one. Versions of `mv` differ in their status then.
  func publish() async throws {
    let names = "\(SharedDirectory.incoming) \(SharedDirectory.volume)"
    try await run(
      "mv --no-clobber --no-target-directory \(names) || test -e \(SharedDirectory.volume)",
      toDo: "publish the shared volume's files")
  }

  /// Runs a shell script in the root. The mount may have ended, and then the files would land on the node's own disk.
  @discardableResult
  private func run(_ script: String, with arguments: [String] = [], toDo what: String) async throws -> String
  {
    let preamble = #"cd "$1"; shift; mountpoint -q . || { echo "its mount has ended" >&2; exit 1; }; "#
    var program = workspace.program("sh", "-ec", preamble + script, "sh", root)
    program.command += arguments
    return String(decoding: try await program.output(toDo: what), as: UTF8.self)
  }
}
