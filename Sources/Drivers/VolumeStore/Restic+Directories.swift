internal import Foundation
internal import ProgramRunner
internal import Support
internal import Synchronization

extension Restic {
  /// A line of `restic ls --json`.
  private struct Node: Decodable { let path: String }

  /// The directories among `paths`, such as `/uploads/2027`, that a snapshot lacks.
  func absentDirectories(among paths: [String], in snapshot: String) async throws -> Set<String> {
    guard !paths.isEmpty else { return [] }
    let absent = Mutex(Set(paths))
    let lines = Lines { line in
      guard line.contains(#""type":"dir""#),
        let node = try? JSONDecoder().decode(Node.self, from: Data(line.utf8))
      else { return }
      absent.withLock { _ = $0.remove(node.path) }
    }
    // restic compares each entry with each argument. Without arguments, it lists the whole snapshot.
    let list = program(["ls", "--json", "--no-lock", snapshot] + (paths.count <= 100 ? paths : []))
    let pulse = Pulse()
    let ending = try await withDeadline(stallLimit, after: pulse, throwing: stall) {
      try await list.stream(output: { bytes in
        pulse.beat()
        try lines.take(bytes)
      })
    }
    guard ending.code == 0 else { throw failure("read", ending) }
    return absent.withLock { $0 }
  }
}
