import Cluster
import Eventually
import Foundation
import Testing

/// The file systems that stand for a shared volume's.
enum SharedFileSystem: CaseIterable {
  case memory
  /// The real program, with SQLite and a directory in place of Postgres.
  case juiceFS
}

extension Node {
  static let origin = "c1 shop_data"

  var shared: String { root + "/shared" }

  /// Runs the body on a node that has the file system mounted at `shared`.
  static func with(_ fileSystem: SharedFileSystem, _ body: (Node) async throws -> Void) async throws {
    try await with { node in
      try node.shell("mkdir \(node.shared)")
      defer { _ = try? node.shell("! mountpoint -q \(node.shared) || umount --lazy \(node.shared)") }
      switch fileSystem {
      case .memory: try node.shell("mount -t tmpfs -o size=40m,mode=755 tmpfs \(node.shared)")
      case .juiceFS: try await node.mountJuiceFS()
      }
      try await body(node)
    }
  }

  /// The process ends with its mount.
  private func mountJuiceFS() async throws {
    let program = "JFS_SUPERVISOR=test /opt/tercet-juicefs/bin/juicefs --no-agent"
    let metadata = "sqlite3://\(root)/metadata.db"
    try shell(
      """
      cd /; exec >\(root)/juicefs.log 2>&1 </dev/null
      \(program) format --bucket \(root)/blocks --trash-days 0 \(metadata) test
      \(program) mount --no-usage-report --no-syslog --backup-meta 0 --metrics 127.0.0.1:-1 --enable-xattr \
        --attr-cache 0 --entry-cache 0 --dir-entry-cache 0 --cache-size 0 -o allow_other \(metadata) \(shared) &
      """)
    try await eventually("JuiceFS has mounted") { try shell("mountpoint -q \(shared) || echo no").isEmpty }
  }

  /// Each step has a new ID, as if tercetd had been restarted.
  func fillStep(
    _ token: String, isLast: Bool, origin: String? = Node.origin, storage: [Mount] = [Node.storage]
  )
    -> VolumeStep
  {
    var job = FillJob(
      mount: SharedMount.ID(source: "shop_data", generation: 1), isLast: isLast, liveOrigin: origin)
    job.root = shared
    return VolumeStep(
      id: "\(token)/\(UUID())", token: token, subject: "test", storage: storage, work: .fill(job))
  }

  /// Requires success.
  func fill(_ token: String, isLast: Bool, origin: String? = Node.origin) async throws {
    let outcome = try await perform(fillStep(token, isLast: isLast, origin: origin))
    try #require(outcome.verdict == .succeeded, "\(outcome.message.encoded)")
  }

  /// Everything that a fill keeps but the holes, which JuiceFS does not report.
  func description(of directory: String = ".") throws -> String {
    try shell(
      "cd \(directory); find . -printf '%p %y %U:%G %m %T@ %l\\n' | sort; find . ! -type d -printf '%p %n\\n' | sort; "
        + "find . -type f -print0 | sort -z | xargs -0r md5sum")
  }

  /// The names in the root, without JuiceFS's own.
  func sharedNames() throws -> [String] { try shell("ls \(shared)").split(separator: "\n").map(String.init) }
}
