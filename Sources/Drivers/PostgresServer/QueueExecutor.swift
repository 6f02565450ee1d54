internal import Dispatch
internal import Synchronization

/// Runs an actor's jobs one after another on a queue of its own. libpq, fsync and the file system block;
/// the cooperative pool has only as many threads as cores and must never wait for them.
final class QueueExecutor: SerialExecutor {
  private let queue: DispatchQueue
  private let waiting = Atomic(0)

  init(label: String) { queue = DispatchQueue(label: label) }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    let executor = asUnownedSerialExecutor()
    waiting.add(1, ordering: .relaxed)
    queue.async { [self] in
      waiting.subtract(1, ordering: .relaxed)
      job.runSynchronously(on: executor)
    }
  }

  /// Whether another job waits for the one that runs.
  var isAwaited: Bool { waiting.load(ordering: .relaxed) > 0 }

  /// Runs blocking work that nobody waits for.
  static func detach(label: String, _ work: @escaping @Sendable () -> Void) {
    DispatchQueue(label: label).async(execute: work)
  }
}
