import Cluster
import Timing

extension ServiceName {
  static let varnish = ServiceName(stack: "shop", service: "varnish")
}

extension Scene {
  /// `web` and two tasks of `varnish`, which serve and have all purges.
  ///
  /// - Parameter isLabelled: whether the caches have the label `tercet.cache`, or only a purger.
  static func withCaches(isLabelled: Bool, _ change: (inout Stack) -> Void = { _ in }) -> Scene {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true)
    scene.accept(.network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
    scene.accept(.deploy(cachedStack(isLabelled: isLabelled, change)))
    scene.settle()
    scene.reportCachesCurrent()
    scene.act()
    scene.act(after: .seconds(1))
    return scene
  }

  static func cachedStack(
    image: String = "web:1", isLabelled: Bool, _ change: (inout Stack) -> Void = { _ in }
  )
    -> Stack
  {
    let update = UpdatePolicy(monitor: .seconds(1), order: .startFirst)
    let labels = isLabelled ? [Setting(Service.cacheLabel, "true")] : []
    var stack = Stack(
      name: "shop",
      services: [
        Service(
          name: "varnish", template: TaskTemplate(image: "varnish"), mode: .replicated(2), labels: labels),
        Service(name: "web", template: TaskTemplate(image: image), update: update, rollback: update),
      ])
    if !isLabelled {
      stack.purger = Purger(
        service: ProvidedService(name: "purger"), cache: "varnish", port: 80, sites: ["h"])
    }
    change(&stack)
    return stack
  }

  var cacheTasks: [DesiredTask] { state.tasks(of: .varnish) }

  mutating func reportCurrent(_ cache: String) {
    let index = state.appliedIndex
    taskCaches[cache] = CacheReport(cache: cache, isReachable: true, position: index, settled: index, bans: 0)
  }

  mutating func reportCachesCurrent() {
    for name in state.caches.keys { reportCurrent(name) }
  }
}
