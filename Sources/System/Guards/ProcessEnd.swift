internal import CProcess
internal import Dispatch
package import Glibc

/// Calls a handler once when a process exits, without polling: pidfd_open(2).
package final class ProcessEnd {
  private let source: any DispatchSourceRead

  /// Returns nil when there is no such process, or the kernel is older than 5.3.
  package init?(of pid: pid_t, then tell: @escaping @Sendable () -> Void) {
    let descriptor = pidfd_open(pid, 0)
    guard descriptor >= 0 else { return nil }
    let source = DispatchSource.makeReadSource(fileDescriptor: descriptor, queue: .global())
    source.setCancelHandler { close(descriptor) }
    // The descriptor stays readable, so cancel after the first event.
    source.setEventHandler {
      tell()
      source.cancel()
    }
    source.activate()
    self.source = source
  }

  deinit { source.cancel() }
}
