import Cluster
import Timing

extension ControllerInput {
  /// How long a backend is down until that is reported, because one late report makes a backend look down.
  static let backendPatience = Duration.seconds(3)

  /// Names a backend of a cache's service that does not serve; nil if all do. While a backend is down, the cached pages
  /// are all that visitors can get, so the cache is neither replaced nor flushed after an update.
  ///
  /// The state does not show a cache's backends, so every database and every lasting service of the stack counts as
  /// one. A service without replicas does not count: a stack may keep it idle for good, and the cache would stay stale.
  func backendThatIsDown(behind cache: ServiceName) -> String? {
    for (name, backend) in state.services where name.stack == cache.stack && name != cache {
      guard !backend.isJob, state.desiredTasks(of: backend) > 0 else { continue }
      let serves = index.tasks(of: name).contains { task in
        let standing = standing(of: task, in: backend)
        return task.isDone || standing == .finished || standing.holds && phase(of: task) == .serving
      }
      if !serves { return "service \(name)" }
    }
    for (name, backend) in state.databases where backend.stack == cache.stack {
      let primary = backend.primary.flatMap { database(name, on: $0) }
      if primary?.primary == nil { return "database \(name)" }
    }
    return nil
  }
}
