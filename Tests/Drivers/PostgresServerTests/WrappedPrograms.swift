import Eventually
import Foundation

@testable import PostgresServer

/// An installation of links to the real programs, in which a test can wrap one in a shell script.
struct WrappedPrograms {
  /// The node's configuration with this installation.
  let configuration: PostgresServer.Configuration

  private var directory: String { configuration.binaries }

  init(for node: Node) throws {
    var configuration = node.configuration
    configuration.binaries = configuration.dataDirectory + "-programs"
    self.configuration = configuration
    try Directory.make(directory, mode: 0o755, owner: nil)
    for name in Directory.names(in: Lab.binaries) + ["pgbackrest"] { try restore(name) }
  }

  /// - Parameter script: it finds the real program in `$real`.
  func replace(_ name: String, with script: String) async throws {
    let path = directory + "/" + name
    unlink(path)
    // If this process wrote it, another test's starting child could hold it open, and it would not run (ETXTBSY).
    let text = "#!/bin/sh\nreal='\(realPath(of: name))'\n\(script)\n"
    try await Tools(binaries: "/bin", owner: nil).run(
      "sh", ["-c", #"printf %s "$1" >"$2" && chmod 755 "$2""#, "sh", text, path], in: "/")
  }

  func restore(_ name: String) throws {
    let path = directory + "/" + name
    unlink(path)
    try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: realPath(of: name))
  }

  /// Makes each run of a program wait until the test releases it, for five minutes at most.
  func hold(_ name: String) async throws -> Gate {
    let gate = Gate(directory: directory + "/" + name + ".held")
    try Directory.make(gate.directory, mode: 0o700, owner: Tools.owner(user: Lab.user))
    try await replace(
      name,
      with: """
        : >'\(gate.directory)'/$$
        for _ in $(seq 15000); do
          [ -e '\(gate.directory)'/$$ ] || exec "$real" "$@"
          sleep 0.02
        done
        exit 1
        """)
    return gate
  }

  private func realPath(of name: String) -> String {
    name == "pgbackrest" ? PgBackRest.program(binaries: Lab.binaries) : Lab.binaries + "/" + name
  }

  /// A directory with a file for each waiting run, named by its process ID.
  struct Gate {
    let directory: String

    func nextRun(after earlier: pid_t? = nil) async throws -> pid_t {
      var waiting: [pid_t] = []
      try await eventually("the program is started") {
        let names = try FileManager.default.contentsOfDirectory(atPath: directory)
        waiting = names.compactMap { pid_t($0) }.filter { $0 != earlier }
        return !waiting.isEmpty
      }
      return waiting[0]
    }

    func release(_ run: pid_t) throws {
      try FileManager.default.removeItem(atPath: "\(directory)/\(run)")
    }
  }
}
