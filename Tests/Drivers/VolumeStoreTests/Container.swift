import Eventually
import Foundation
import Synchronization
import Testing
import VolumeStore

/// A Python program in a cgroup of its own, which stands for a container. It runs in the volume's directory.
struct Container {
  /// The mount points of the machine's hierarchies that have a freezer: that of cgroup v1, that of v2, or both.
  static let hierarchies: [String] = {
    let table = (try? String(contentsOfFile: "/proc/self/mounts", encoding: .utf8)) ?? ""
    return table.components(separatedBy: "\n").compactMap { line -> String? in
      let fields = line.components(separatedBy: " ")
      guard fields.count > 3 else { return nil }
      let hasFreezer = fields[2] == "cgroup" ? fields[3].contains("freezer") : fields[2] == "cgroup2"
      return hasFreezer ? fields[1] : nil
    }
  }()

  let group: String

  /// - Parameter program: it calls `ready()` when its files exist.
  static func run(
    _ program: String, on node: Node, in hierarchy: String = hierarchies[0], isKnown: Bool = true,
    tolerance: Duration? = nil, _ body: (Container) async throws -> Void
  ) async throws {
    let group = "\(hierarchy)/tercet-test-\(UInt64.random(in: 0 ... .max))"
    let preamble = "import itertools, mmap, os, time\ndef ready(): open('\(node.root)/ready', 'w')\n"
    try (preamble + program).write(toFile: node.root + "/program.py", atomically: false, encoding: .utf8)
    let process = try node.shell(
      "mkdir \(group); /usr/bin/python3 \(node.root)/program.py >&2 & echo $! | tee \(group)/cgroup.procs")
    defer {
      node.host.writers.withLock { $0 = [] }
      let removal = "for _ in $(seq 200); do rmdir \(group) 2>&- && exit; sleep 0.05; done; false"
      _ = try? node.shell("rm \(node.root)/ready; kill -KILL \(process); \(removal)")
    }
    if isKnown {
      node.host.writers.withLock {
        $0 = [VolumeWriter(name: "shop_web.1", controlGroup: group, tolerance: tolerance)]
      }
    }
    try await eventually("the program is ready") {
      FileManager.default.fileExists(atPath: node.root + "/ready")
    }
    try await body(Container(group: group))
    #expect(try node.shell("find \(group) -mindepth 1 -type d; cat \(group)/cgroup.procs") == process)
  }
}
