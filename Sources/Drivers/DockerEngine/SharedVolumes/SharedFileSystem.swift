internal import Cluster
internal import ProgramRunner

/// The root directory of a shared volume's file system on this node.
///
/// A system call there waits for as long as the database is away, and no signal ends it. So child processes do all the work.
struct SharedFileSystem: Sendable {
  struct Failure: QuotingError {
    let text: FailureText
  }

  let root: String

  /// Runs a shell script in the root, and returns its output. It fails on a bare mount point, which lacks the volume's
  /// directory. Cancellation kills the script, and does not wait for its end.
  ///
  /// - Parameter what: phrased to follow "cannot".
  @discardableResult
  func run(_ script: String, with arguments: [String] = [], toDo what: String) async throws -> String {
    // The shell changes the directory, because the start of a program blocks its caller until the `exec`.
    let preamble = #"cd "$1/\#(SharedDirectory.volume)"; cd ..; shift; "#
    var program = Program(
      ["/bin/sh", "-ec", preamble + script, "sh", root] + arguments,
      environment: ["LC_ALL": "C", "PATH": "/usr/bin:/bin"], in: "/")
    program.isDetached = true
    program.teardown = .interruptGroup(grace: .seconds(1))
    let (endings, continuation) = AsyncThrowingStream.makeStream(of: Program.Ending.self)
    let running = Task { [program] in
      do { continuation.yield(try await program.stream()) } catch { continuation.finish(throwing: error) }
    }
    defer { running.cancel() }
    for try await ending in endings {
      guard ending.code == 0 else {
        throw Failure(text: "cannot \(what): \(quoting: ending.errorLines.last ?? ending.status)")
      }
      return ending.text
    }
    throw CancellationError()
  }

  /// The names in the root.
  func names() async throws -> [String] {
    try await run("exec ls -f", toDo: "list its file system").split(separator: "\n").map(String.init)
  }

  /// The check reads only the start of the directory.
  func isVolumeEmpty() async throws -> Bool {
    let script = "exec find \(SharedDirectory.volume) -maxdepth 0 -empty"
    return try await !run(script, toDo: "list its files").isEmpty
  }
}
