package import Glibc

/// Lets a thread sleep until another rings. Unlike the timeout of a `DispatchSemaphore`, its own does not follow the wall
/// clock, which may be set back.
package final class Bell: @unchecked Sendable {
  /// Guards `hasRung`.
  private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
  private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
  private var hasRung = false

  package init() {
    var attributes = pthread_condattr_t()
    pthread_condattr_init(&attributes)
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
    pthread_cond_init(condition, &attributes)
    pthread_condattr_destroy(&attributes)
    pthread_mutex_init(mutex, nil)
  }

  deinit {
    pthread_cond_destroy(condition)
    pthread_mutex_destroy(mutex)
    condition.deallocate()
    mutex.deallocate()
  }

  /// Ends the current or the next wait. Several rings before it count as one.
  package func ring() {
    pthread_mutex_lock(mutex)
    hasRung = true
    pthread_mutex_unlock(mutex)
    pthread_cond_signal(condition)
  }

  /// Blocks the thread, and returns whether the bell has rung.
  @discardableResult
  package func wait(atMost limit: Duration) -> Bool {
    var now = timespec()
    clock_gettime(CLOCK_MONOTONIC, &now)
    var end = timespec(.seconds(now.tv_sec) + .nanoseconds(now.tv_nsec) + max(limit, .zero))
    pthread_mutex_lock(mutex)
    defer {
      hasRung = false
      pthread_mutex_unlock(mutex)
    }
    while !hasRung, pthread_cond_timedwait(condition, mutex, &end) == 0 {}
    return hasRung
  }
}

extension timespec {
  package init(_ duration: Duration) {
    let (seconds, attoseconds) = duration.components
    self.init(tv_sec: Int(seconds), tv_nsec: Int(attoseconds / 1_000_000_000))
  }
}
