import Eventually
import Foundation

/// An installation of links to the real programs, in which a test can wrap one in a shell script.
struct WrappedPrograms {
  let directory: String

  init(in directory: String) throws {
    self.directory = directory
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
    chmod(directory, 0o755)
    for name in try FileManager.default.contentsOfDirectory(atPath: Lab.binaries) { try restore(name) }
  }

  /// - Parameter script: it finds the real program in `$real`.
  func replace(_ name: String, with script: String) throws {
    let path = directory + "/" + name
    unlink(path)
    try "#!/bin/sh\nreal='\(Lab.binaries)/\(name)'\n\(script)\n".write(
      toFile: path, atomically: false, encoding: .utf8)
    chmod(path, 0o755)
  }

  func restore(_ name: String) throws {
    let path = directory + "/" + name
    unlink(path)
    try FileManager.default.createSymbolicLink(atPath: path, withDestinationPath: Lab.binaries + "/" + name)
  }

  /// Makes each run of a program wait until the test releases it.
  func hold(_ name: String) throws -> Gate {
    let gate = Gate(directory: directory + "/" + name + ".held")
    try FileManager.default.createDirectory(atPath: gate.directory, withIntermediateDirectories: false)
    chmod(gate.directory, 0o777)
    try replace(
      name,
      with: """
        : >'\(gate.directory)'/$$
        while [ -e '\(gate.directory)'/$$ ]; do sleep 0.01; done
        exec "$real" "$@"
        """)
    return gate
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
