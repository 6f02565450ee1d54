internal import Cluster
internal import Foundation

/// A regular file, read in chunks. A memory mapping would kill the daemon if a container truncated the file. Its
/// methods block.
final class OpenFile {
  /// Two chunks fit into a processor's second-level cache.
  private static let chunkBytes = 128 << 10
  // Glibc's module lacks these constants of Linux: O_PATH, O_NOATIME, SEEK_DATA and FICLONE.
  private static let onlyPath: Int32 = 0o10000000
  private static let keepsAccessTime: Int32 = 0o1000000
  private static let seekData: Int32 = 3
  private static let cloneRequest: UInt = 0x4004_9409

  private let descriptor: Int32
  private let name: String
  private let chunk = UnsafeMutableRawPointer.allocate(byteCount: chunkBytes, alignment: 64)

  /// Opens the entry for reading. Nil if its name has since been deleted, or given to another file.
  init?(_ entry: OpenDirectory.Entry, in directory: OpenDirectory) throws {
    // A container may have put a device in its place, and opening a device has effects.
    let handle = openat(directory.descriptor, entry.name, Self.onlyPath | O_NOFOLLOW | O_CLOEXEC)
    name = quoted(directory.path(of: entry.name))
    guard handle >= 0 else {
      descriptor = -1
      try directory.requireVanished()
      return nil
    }
    defer { close(handle) }
    var status = stat()
    guard fstat(handle, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
      status.st_ino == entry.status.st_ino
    else {
      descriptor = -1
      return nil
    }
    descriptor = open("/proc/self/fd/\(handle)", O_RDONLY | O_NONBLOCK | O_CLOEXEC | Self.keepsAccessTime)
    guard descriptor >= 0 else { throw systemError("read \(name)") }
  }

  /// Opens one of Tercet's own files for writing, and creates it if it is missing.
  init(creating name: OpenDirectory.Name, in directory: OpenDirectory) throws {
    self.name = "the local copy of a file"
    descriptor = openat(directory.descriptor, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw systemError("create \(self.name)") }
  }

  deinit {
    if descriptor >= 0 { close(descriptor) }
    chunk.deallocate()
  }

  /// Fills `chunk`, and returns false if the file ends before that.
  private func read(_ count: Int, at offset: Int) throws -> Bool {
    var done = 0
    while done < count {
      let result = pread(descriptor, chunk + done, count - done, offset + done)
      guard result >= 0 else { throw systemError("read \(name)") }
      guard result > 0 else { return false }
      done += result
    }
    return true
  }

  /// The first offset from this one on that is not in a hole.
  private func nextData(from offset: Int) -> Int {
    let found = lseek(descriptor, offset, Self.seekData)
    return found >= 0 ? found : errno == ENXIO ? .max : offset
  }

  /// Visits the chunks of a range in which any of the files has data, until one visit returns false.
  private static func allChunks(
    in range: Range<Int>, of files: [OpenFile], _ interruption: Interruption,
    satisfy visit: (_ offset: Int, _ count: Int) throws -> Bool
  ) throws -> Bool {
    var offset = range.lowerBound
    while true {
      try interruption.check()
      offset = files.map { $0.nextData(from: offset) }.min() ?? offset
      guard offset < range.upperBound else { return true }
      let count = min(chunkBytes, range.upperBound - offset)
      guard try visit(offset, count) else { return false }
      offset += count
    }
  }

  /// A hash of the first bytes, which is valid only in this process. Nil if the file is shorter.
  func hash(ofFirst length: Int, _ interruption: Interruption) throws -> Int? {
    var hasher = Hasher()
    let isWhole = try Self.allChunks(in: 0..<length, of: [self], interruption) { offset, count in
      guard try read(count, at: offset) else { return false }
      hasher.combine(offset)
      hasher.combine(bytes: UnsafeRawBufferPointer(start: chunk, count: count))
      return true
    }
    return isWhole ? hasher.finalize() : nil
  }

  func matches(_ other: OpenFile, inFirst length: Int, _ interruption: Interruption) throws -> Bool {
    try Self.allChunks(in: 0..<length, of: [self, other], interruption) { offset, count in
      try read(count, at: offset) && other.read(count, at: offset) && memcmp(chunk, other.chunk, count) == 0
    }
  }

  /// Makes this file share the source's blocks (a reflink), and returns false if the file system cannot.
  func clone(_ source: OpenFile) -> Bool {
    ftruncate(descriptor, 0) == 0 && ioctl(descriptor, Self.cloneRequest, source.descriptor) == 0
  }

  /// Writes the chunks that differ from the source's, and returns whether there were any. The file ends with the range.
  func update(
    _ range: Range<Int>, from source: OpenFile, _ interruption: Interruption,
    beforeWrite: (Int) throws -> Void
  ) throws -> Bool {
    try require(ftruncate(descriptor, range.upperBound), "write \(name)")
    var differs = false
    let isWhole = try Self.allChunks(in: range, of: [self, source], interruption) { offset, count in
      guard try source.read(count, at: offset), try read(count, at: offset) else { return false }
      guard memcmp(chunk, source.chunk, count) != 0 else { return true }
      differs = true
      try beforeWrite(count)
      var done = 0
      while done < count {
        let result = pwrite(descriptor, source.chunk + done, count - done, offset + done)
        guard result > 0 else { throw systemError("write \(name)") }
        done += result
      }
      return true
    }
    return differs || !isWhole
  }
}
