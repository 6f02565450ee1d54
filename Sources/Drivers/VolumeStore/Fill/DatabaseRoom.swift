internal import Cluster
internal import Quantities
internal import Support

/// The disk of one copy of a database, as its node has last measured it.
public struct DatabaseDisk: Sendable {
  /// The disks that hold the database of a shared volume, by the volume's source. An unknown disk is left out.
  public typealias Lookup = @Sendable (_ source: String) async -> [DatabaseDisk]

  public var node: String
  public var freeBytes: UInt64

  public init(node: String, freeBytes: UInt64) {
    self.node = node
    self.freeBytes = freeBytes
  }
}

/// Keeps a fill from filling the disk of the site's database, which would stop the site. JuiceFS does not know that disk.
struct DatabaseRoom: Sendable {
  /// Postgres' default `max_wal_size`.
  private static let mostWALBytes: UInt64 = 1 << 30

  let source: String
  let disks: DatabaseDisk.Lookup?

  /// Runs work that stores so many bytes, unless a disk lacks the room. It ends the work before a disk is full.
  func storing(_ bytes: UInt64, _ work: @escaping @Sendable () async throws -> Void) async throws {
    guard let disks, bytes > 0 else { return try await work() }
    // Postgres' pages and indexes add a few percent.
    let needed = bytes + bytes / 10 + min(bytes, Self.mostWALBytes) + DataDirectory.reserveBytes
    if let disk = await disks(source).first(where: { $0.freeBytes < needed }) {
      throw shortage(on: disk, "\(SizeText(bytes: bytes)) of files need \(SizeText(bytes: needed)) there")
    }
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask(operation: work)
      group.addTask {
        while await pause(for: .seconds(1)) {
          guard let disk = await disks(source).first(where: { $0.freeBytes < DataDirectory.reserveBytes })
          else {
            continue
          }
          throw shortage(on: disk, "the copy was stopped before it filled that disk")
        }
        throw CancellationError()
      }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  private func shortage(on disk: DatabaseDisk, _ consequence: String) -> VolumeError {
    VolumeError(
      "the database's disk on node \(disk.node) has only \(SizeText(bytes: disk.freeBytes)) free, and \(consequence); "
        + "free space or enlarge the disk, or remove `x-shared`")
  }
}
