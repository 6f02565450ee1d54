import Dispatch

/// Calculates plans one at a time, on a thread of their own. The plan of a large stack can take seconds. On the threads
/// of Swift's tasks, of which there is one for each core, two such plans would hold up the drivers and the health checks.
enum PlanQueue {
  private static let queue = DispatchQueue(label: "plans")

  static func run<Result: Sendable>(_ work: @escaping @Sendable () -> Result) async -> Result {
    await withCheckedContinuation { continuation in
      queue.async { continuation.resume(returning: work()) }
    }
  }
}
