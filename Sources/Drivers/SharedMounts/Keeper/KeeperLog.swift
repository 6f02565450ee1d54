internal import Glibc
internal import Synchronization

/// JuiceFS's output, in two files of limited size, and its last error.
final class KeeperLog: Sendable {
  static let fileLimitBytes = 128 << 10
  private static let lineLimitBytes = 2_000
  /// An older error does not explain why JuiceFS has ended.
  private static let errorLasts = Duration.seconds(30)
  /// JuiceFS's levels, and the first words of a crash of Go's runtime.
  private static let errorMarks = ["<ERROR>: ", "<FATAL>: ", "<PANIC>: ", "panic: ", "fatal error: "]

  private struct Guarded {
    var writtenBytes = 0
    var error: (text: String, at: ContinuousClock.Instant)?
  }

  private let path: String
  private let guarded = Mutex(Guarded())

  init(path: String) { self.path = path }

  var lastError: String? {
    guarded.withLock { $0.error }.flatMap { .now - $0.at < Self.errorLasts ? $0.text : nil }
  }

  func append(_ line: String) {
    let bytes = Array(line.utf8.prefix(Self.lineLimitBytes)) + [UInt8(ascii: "\n")]
    let error = Self.errorMarks.lazy.compactMap { line.firstRange(of: $0) }.first.map {
      line[$0.upperBound...]
    }
    guarded.withLock { guarded in
      if let error { guarded.error = (String(error.prefix(300)), .now) }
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
