/// A small file beside the log that holds the number of the latest transaction that was reported durable.
///
/// SQLite ends its recovery at the first invalid frame of the write-ahead log and silently drops the rest, so
/// a log that was deleted, truncated or replaced by an older copy just appears shorter. This number detects
/// that: a log that ends before it has lost acknowledged writes.
///
/// It is written after each durable transaction and not synced, so it costs microseconds: exact after a
/// crash of the process, and after a power failure as old as the system's write-back (30 s by default).
/// It never runs ahead of the log, since the log's sync comes first. Its 20 bytes lie in one sector, which
/// a disk writes whole or not at all.
///
/// The file also carries the lock that keeps a second process out of the directory.
struct AcknowledgedFile: ~Copyable {
  private let file: File

  private static let magic = Array("TERCETAK".utf8)

  init(path: String, on host: any StoreHost) throws(SystemFailure) {
    file = try File(path: path, mode: .readWrite, on: host)
  }

  var path: String { file.path }

  /// Returns false if the directory is already locked.
  func lock() throws(SystemFailure) -> Bool {
    try file.lock()
  }

  func read() throws(SystemFailure) -> Content {
    let bytes = try file.contents()
    // After a power failure the file may have its length and not yet its content.
    if bytes.allSatisfy({ $0 == 0 }) { return .nothing }
    let number = bytes.dropFirst(8).prefix(8).reversed().reduce(0 as UInt64) { $0 << 8 | UInt64($1) }
    return bytes == AcknowledgedFile.encoded(number) ? .number(number) : .damaged
  }

  /// Replaces the number, without waiting for the disk.
  func record(_ number: UInt64) throws(SystemFailure) {
    try file.write(AcknowledgedFile.encoded(number))
  }

  /// Waits until the number is on the disk.
  func synchronize() throws(SystemFailure) {
    try file.synchronize()
  }

  enum Content: Equatable {
    /// The file was just created: nothing was ever acknowledged.
    case nothing
    case number(UInt64)
    case damaged
  }

  private static func encoded(_ number: UInt64) -> [UInt8] {
    var checksum = Checksum()
    checksum.addRaw(magic)
    checksum.add(number)
    var bytes = magic
    withUnsafeBytes(of: number.littleEndian) { bytes += $0 }
    withUnsafeBytes(of: checksum.value.littleEndian) { bytes += $0 }
    return bytes
  }
}
