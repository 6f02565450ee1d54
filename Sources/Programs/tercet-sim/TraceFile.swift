import Foundation
import Simulation
import StandardStreams

/// A file with a line for each run: its seed and its trace hash. Two processes that simulate the same seeds
/// write the same lines.
struct TraceFile {
  private let path: String
  private let file: FileHandle

  /// - Throws: `Scenario.FileFailure` if the file cannot be created.
  init(path: String) throws {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else {
      throw Scenario.FileFailure(text: "\(path) cannot be written: \(String(cString: strerror(errno)))")
    }
    self.path = path
    // Not opened by path, because Foundation would replace a device with a regular file.
    file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
  }

  func add(_ outcome: some Traceable) {
    do {
      try file.write(contentsOf: Data("\(outcome.seed) \(outcome.traceText)\n".utf8))
    } catch {
      // A truncated file would show a false difference from another process's file.
      console.diagnostic("tercet-sim: \(path) cannot be written: \(error.localizedDescription)")
      Foundation.exit(1)
    }
  }
}
