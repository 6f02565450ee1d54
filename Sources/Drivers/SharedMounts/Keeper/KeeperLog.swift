internal import Glibc
internal import Synchronization

/// JuiceFS's output, in two files of limited size, and the error that has ended it.
final class KeeperLog: Sendable {
  static let fileLimitBytes = 128 << 10
  private static let lineLimitBytes = 2_000
  /// JuiceFS's levels and the words of Go's runtime for an error that ends the program. It survives an `<ERROR>`.
  private static let errorMarks = ["<FATAL>: ", "<PANIC>: ", "panic: ", "fatal error: "]

  private struct Guarded {
    var writtenBytes = 0
    var fatalError: String?
  }

  private let path: String
  private let guarded = Mutex(Guarded())

  init(path: String) { self.path = path }

  var fatalError: String? { guarded.withLock { $0.fatalError } }

  func append(_ line: String) {
    let bytes = Array(line.utf8.prefix(Self.lineLimitBytes)) + [UInt8(ascii: "\n")]
    let error = Self.errorMarks.lazy.compactMap { line.firstRange(of: $0) }.first.map {
      line[$0.upperBound...]
    }
    guarded.withLock { guarded in
      if let error { guarded.fatalError = String(error.prefix(300)) }
      if guarded.writtenBytes + bytes.count > Self.fileLimitBytes {
        rename(path, path + ".1")
        guarded.writtenBytes = 0
      }
      // A line that cannot be written is lost.
      let file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
      guard file >= 0 else { return }
      guarded.writtenBytes += max(0, write(file, bytes, bytes.count))
      close(file)
    }
  }
}
