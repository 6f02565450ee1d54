/// StandardStreams: text for standard output and standard error, by write(2) itself.
///
/// Foundation's `FileHandle.write(_:)` crashes when a write fails, and `print` ignores the failure. Writes do
/// fail: on a full disk, and on a pipe whose reader has gone.
import Glibc

/// One of the process's two streams for text.
public enum StandardStream: CInt, Sendable {
  case output = 1
  case error = 2
}

extension StandardStream {
  /// The result of a write.
  public struct Written: Hashable, Sendable {
    /// The number of bytes written.
    public var bytes: Int
    /// The error that ended the write (errno(3)); nil after a complete write or a timeout.
    public var errorNumber: CInt?
  }

  /// Writes a text, however long it takes until there is room for it.
  @discardableResult
  public func write(_ text: String) -> Written { write(text, upTo: nil) }

  /// Writes a text, as far as there is room for it at once or after a short wait.
  ///
  /// - Parameter milliseconds: how long to wait for room each time there is none.
  @discardableResult
  public func write(_ text: String, waitingAtMost milliseconds: CInt) -> Written {
    write(text, upTo: milliseconds)
  }

  /// Writes bytes that need not be text, however long it takes until there is room for them.
  public func write(bytes: UnsafeRawBufferPointer) -> Written { write(bytes, upTo: nil) }

  private func write(_ text: String, upTo milliseconds: CInt?) -> Written {
    var text = text
    return text.withUTF8 { write(UnsafeRawBufferPointer($0), upTo: milliseconds) }
  }

  private func write(_ bytes: UnsafeRawBufferPointer, upTo milliseconds: CInt?) -> Written {
    var written = 0
    while written < bytes.count {
      var count = bytes.count - written
      if let milliseconds {
        guard hasRoom(within: milliseconds) else { return Written(bytes: written, errorNumber: nil) }
        // When poll(2) reports room, a pipe or socket takes this much without blocking (pipe(7)).
        count = min(count, Int(PIPE_BUF))
      }
      let result = Glibc.write(rawValue, bytes.baseAddress! + written, count)
      guard result < 0 else {
        written += result
        continue
      }
      switch errno {
      case EINTR: continue
      // Another process that shares the stream has made it non-blocking.
      case EAGAIN: guard hasRoom(within: milliseconds ?? -1) else { return Written(bytes: written) }
      case let number: return Written(bytes: written, errorNumber: number)
      }
    }
    return Written(bytes: written)
  }

  /// Waits until a write would not wait, or would fail at once. A negative number waits for ever.
  private func hasRoom(within milliseconds: CInt) -> Bool {
    var waiting = pollfd(fd: rawValue, events: CShort(POLLOUT), revents: 0)
    while true {
      let ready = poll(&waiting, 1, milliseconds)
      if ready < 0, errno == EINTR { continue }
      return ready != 0
    }
  }
}

extension StandardStream.Written {
  init(bytes: Int) { self.init(bytes: bytes, errorNumber: nil) }
}

extension StandardStream {
  /// Opens `/dev/null` for each standard descriptor that is closed. Otherwise the first file that the process
  /// opens would get that number, and messages would be written into it.
  public static func fillGaps() {
    for descriptor in 0...2 as ClosedRange<CInt> where fcntl(descriptor, F_GETFD) < 0 {
      // It gets the lowest free number, which is this one.
      _ = open("/dev/null", O_RDWR)
    }
  }
}
