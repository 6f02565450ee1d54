internal import Cluster
internal import Glibc
internal import Support

/// Why a shared volume cannot be mounted, unmounted or used.
struct MountError: QuotingError {
  let text: FailureText

  init(_ text: FailureText) { self.text = text }

  /// The reason is `errno`.
  init(failedTo operation: String) { text = "cannot \(operation): \(String(cString: strerror(errno)))" }

  init(_ failure: AtomicFile.Failure) {
    text = "cannot \(failure.operation.rawValue) \(failure.path): \(failure)"
  }
}
