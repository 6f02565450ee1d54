import Synchronization

/// Limits a server's open streams: each holds a connection and a task while it lasts.
final class StreamLimit: Sendable {
  private let open = Atomic<Int>(0)
  private let maximum: Int

  init(_ maximum: Int) { self.maximum = maximum }

  /// Takes a slot if one is free. After true, the caller must call `leave`.
  func enter() -> Bool {
    if open.wrappingAdd(1, ordering: .relaxed).newValue <= maximum { return true }
    leave()
    return false
  }

  func leave() { open.wrappingSubtract(1, ordering: .relaxed) }
}
