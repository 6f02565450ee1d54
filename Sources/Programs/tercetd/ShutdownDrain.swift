import Cluster
import Glibc
import Logging
import Manager
import ManagerRuntime
import Raft
import ServiceLifecycle
import UnixSignals

/// On SIGUSR1, which the unit sends when the machine shuts down: has the node drained, and then stops the daemon.
struct ShutdownDrain: ServiceLifecycle.Service {
  let runtime: ManagerRuntime
  let logger: Logger

  private static let limit = Swift.Duration.seconds(60)
  /// How long to wait for the drain to start, which needs a quorum.
  private static let answerLimit = Swift.Duration.seconds(10)
  /// Load balancers need a few failed checks of `/serving`.
  private static let shortest = Swift.Duration.seconds(6)
  /// The leader's next decision follows sooner than this.
  private static let quiet = Swift.Duration.seconds(2)

  func run() async throws {
    let signals = await UnixSignalsSequence(trapping: .sigusr1)
    await cancelWhenGracefulShutdown {
      for await _ in signals {
        await drain()
        kill(getpid(), SIGTERM)
      }
    }
  }

  private func drain() async {
    logger.notice("the machine shuts down: draining this node")
    runtime.announceShutdown()
    let start = ContinuousClock.now
    var lastBusy = start
    while (try? await _Concurrency.Task.sleep(for: .milliseconds(200))) != nil {
      let (view, now) = (await runtime.view(), ContinuousClock.now)
      let isDrained = view.state.nodes[view.node, \.availability] == .drained
      if !isDrained || Self.isMoving(view) { lastBusy = now }
      if now - lastBusy >= Self.quiet, now - start >= Self.shortest {
        return logger.notice("this node is drained")
      }
      if now - start >= (isDrained ? Self.limit : Self.answerLimit) {
        return logger.warning("this node could not be drained in time, and stops anyway")
      }
    }
  }

  /// Whether something is still leaving the node. Work that no other node can take is not waited for.
  private static func isMoving(_ view: ClusterView) -> Bool {
    let (state, node) = (view.state, view.node)
    func isAvailable(_ other: String) -> Bool {
      other != node && state.nodes[other] { $0.availability == .active && $0.health == .ready } == true
    }
    let hasTasks = state.tasks(on: node).contains { task in
      !task.isDone
        && (state.jobs.has(task.service)
          || state.tasks(of: task.service).contains { $0.slot == task.slot && $0.node != node })
    }
    let own = view.reports.first { $0.report.description.name == node }?.report
    let hasContainers = own?.tasks.contains { !$0.phase.hasEnded && !state.tasks.has($0.task) } == true
    let hasDatabases = state.databases.values.contains { database in
      switch database.mode {
      case .sync(node, let secondary): isAvailable(secondary) && !database.isPaused
      case .switching, .stopped, .promoting: database.members.contains(node)
      default: false
      }
    }
    let handsOver = view.leadership.isLeader && view.managers.contains { $0.isVoter && isAvailable($0.name) }
    return hasTasks || hasContainers || hasDatabases || handsOver
  }
}
