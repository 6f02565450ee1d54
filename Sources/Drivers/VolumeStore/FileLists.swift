internal import Cluster
internal import Foundation
internal import Synchronization

/// Divides the output of `find` into two lists for rsync's `--files-from`. It keeps none in memory, because a volume
/// may have millions of files. Its methods block.
package final class FileLists: Sendable {
  /// For `find -printf`: the blocks, the size and the name. Each name in the lists ends with a zero byte too.
  static let format = "%b %s %p\\0"

  package let dense: String
  package let sparse: String
  private let partial = Mutex([UInt8]())

  /// Empties the lists of an earlier pass.
  package init(in directory: String) throws {
    dense = directory + "/dense"
    sparse = directory + "/sparse"
    for list in [dense, sparse] { try Data().write(to: URL(fileURLWithPath: list)) }
  }

  /// The bytes may end anywhere.
  package func take(_ bytes: [UInt8]) throws {
    let records = partial.withLock { partial in
      var parts = (partial + bytes).split(separator: 0, omittingEmptySubsequences: false)
      partial = Array(parts.removeLast())
      return parts
    }
    var names: [String: [UInt8]] = [:]
    for record in records {
      let fields = record.split(separator: UInt8(ascii: " "), maxSplits: 2)
      let numbers = fields.prefix(2).compactMap { UInt64(String(decoding: $0, as: UTF8.self)) }
      guard fields.count == 3, numbers.count == 2 else { throw VolumeError("find's output cannot be read") }
      // A small file can be stored in its inode.
      names[numbers[0] + 8 < numbers[1] / 512 ? sparse : dense, default: []] += fields[2] + [0]
    }
    for (list, bytes) in names {
      let file = try FileHandle(forWritingTo: URL(fileURLWithPath: list))
      try file.seekToEnd()
      try file.write(contentsOf: bytes)
      try file.close()
    }
  }

  package func isEmpty(_ list: String) throws -> Bool {
    var status = stat()
    try require(stat(list, &status), "read \(list)")
    return status.st_size == 0
  }
}
