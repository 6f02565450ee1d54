import Cluster
import Synchronization

/// The drains that are under way. The lock lets a task's removal end them without waiting for the load balancer.
final class RunningDrains: Sendable {
  struct Ticket: Hashable, Sendable {
    fileprivate let task: TaskID
    fileprivate let number: Int
  }

  private let count = Atomic(0)
  private let running = Mutex<Set<Ticket>>([])

  func begin(_ task: TaskID) -> Ticket {
    let ticket = Ticket(task: task, number: count.add(1, ordering: .relaxed).newValue)
    running.withLock { _ = $0.insert(ticket) }
    return ticket
  }

  func isRunning(_ ticket: Ticket) -> Bool { running.withLock { $0.contains(ticket) } }
  func end(_ ticket: Ticket) { running.withLock { _ = $0.remove(ticket) } }
  func endAll(of task: TaskID) { running.withLock { $0 = $0.filter { $0.task != task } } }
}
