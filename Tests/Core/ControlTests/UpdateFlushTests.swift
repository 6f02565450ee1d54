import Cluster
import Control
import Testing
import Timing

@Suite("The flush after an update")
struct UpdateFlushTests {
  private var scene = Scene.withCaches(isLabelled: true)
  private var caches: [String] { scene.cacheTasks.map(\.containerName) }

  private static func update(_ change: (inout Stack) -> Void = { _ in }) -> Intent {
    .deploy(Scene.cachedStack(image: "web:2", isLabelled: true, change))
  }

  /// Lets the controllers act while all tasks serve. Returns the caches that they flush, in order.
  private mutating func flushes(cachesFollow: Bool = true) -> [String] {
    var flushed: [String] = []
    for _ in 0..<40 {
      for task in scene.state.tasks.keys where scene.phases[task] == nil { scene.phases[task] = .serving }
      if cachesFollow { scene.reportCachesCurrent() }
      for case .flushCache(let cache) in scene.act(after: .milliseconds(500)) { flushed.append(cache) }
    }
    return flushed
  }

  @Test("an update flushes one cache after the other, and so does its rollback")
  mutating func updateAndRollback() {
    scene.accept(Self.update())
    #expect(flushes(cachesFollow: false) == [caches[0]])
    #expect(scene.rollout == .completed)
    #expect(flushes() == [caches[1]])
    scene.accept(.rollBack(.web))
    #expect(flushes() == caches)
  }

  @Test("a cache that hangs delays the next one for 30 s")
  mutating func hangingCache() {
    scene.accept(Self.update())
    #expect(flushes(cachesFollow: false) == [caches[0]])
    #expect(flushes(cachesFollow: false) == [caches[1]])
  }

  @Test("while a backend is down, another service's update flushes nothing, and the caches are reported")
  mutating func backendDown() {
    func stack(worker image: String) -> Intent {
      let worker = Service(
        name: "worker", template: TaskTemplate(image: image), update: UpdatePolicy(monitor: .seconds(1)))
      return .deploy(Scene.cachedStack(isLabelled: true) { $0.services.append(worker) })
    }
    scene.accept(stack(worker: "worker:1"))
    #expect(flushes() == [])
    scene.phases[scene.task(1).id] = .starting
    scene.accept(stack(worker: "worker:2"))
    #expect(flushes() + flushes() + flushes() == [])
    let stale = scene.controllers.problems.filter { $0.code == .cacheStale }
    #expect(stale.map(\.subject) == caches)
    #expect(stale.allSatisfy { $0.message.encoded.contains("until service shop/web serves again") })
    scene.serveAll()
    #expect(flushes() == caches)
    #expect(scene.controllers.problems == [])
  }

  @Test("the services of one deploy share one flush, which spares other stacks' and the nodes' caches")
  mutating func once() {
    var node = scene.state.nodes.values[0].description
    node.cache = "own"
    var other = Scene.cachedStack(isLabelled: true)
    other.name = "other"
    let api = Service(name: "api", template: TaskTemplate(image: "api:1"), mode: .replicated(3))
    scene.accept(.register(node), .deploy(other))
    scene.accept(.deploy(Scene.cachedStack(isLabelled: true) { $0.services.insert(api, at: 0) }))
    #expect(flushes() == [], "a new service is no update")
    scene.accept(
      Self.update {
        $0.services.insert(api, at: 0)
        $0.services[0].template.image = "api:2"
      })
    #expect(flushes() == caches)
  }

  @Test("the flush waits for the command after the update", arguments: [true, false])
  mutating func afterCommand(succeeds: Bool) {
    scene.accept(
      Self.update {
        $0.services[1].updateCommands = UpdateCommands(
          before: nil, after: ["collect"], timeLimit: .seconds(900))
      })
    #expect(flushes() == [])
    #expect(scene.rollout == .completed)
    for task in scene.state.tasks(of: UpdateCommands.Stage.after.job(of: ServiceName.web)) {
      scene.phases[task.id] = .ended(succeeded: succeeds, message: "")
    }
    #expect(flushes() == caches)
  }

  @Test("scaling, a restart and an update of the cache itself flush nothing")
  mutating func noUpdate() {
    scene.accept(.scale(.web, replicas: 2))
    #expect(flushes() == [])
    scene.accept(.restart(.web))
    #expect(flushes() == [])
    scene.accept(.deploy(Scene.cachedStack(isLabelled: true) { $0.services[0].template.image = "varnish:2" }))
    #expect(flushes() == [])
  }

  @Test("a job's new version flushes nothing")
  mutating func job() {
    for image in ["job:1", "job:2"] {
      var job = Service(
        name: "work", template: TaskTemplate(image: image), restart: RestartPolicy(condition: .none))
      job.job = Job()
      scene.accept(.deploy(Scene.cachedStack(isLabelled: true) { $0.services.append(job) }))
      #expect(flushes() == [])
    }
  }

  @Test("the label turns it off, on the cache or on the updated service", arguments: [0, 1])
  mutating func label(service: Int) {
    scene.accept(
      Self.update { $0.services[service].labels.append(Setting("tercet.flush-after-update", "false")) })
    #expect(flushes() == [])
    #expect(scene.rollout == .completed)
  }
}
