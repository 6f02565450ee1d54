import Cluster
import Control
import Testing
import Timing

@Suite("Caches that cannot be flushed")
struct StaleCacheTests {
  private var scene = Scene.withCaches(isLabelled: false)

  private var stale: [String] {
    scene.controllers.problems.filter { $0.code == .cacheStale }.map(\.message.encoded)
  }

  /// Commits a flush, which the caches of these tasks miss.
  private mutating func missFlush(_ tasks: [DesiredTask], needsReplacement: Bool = true) {
    scene.accept(.purge([.everything]))
    let index = scene.state.appliedIndex
    for task in tasks {
      scene.taskCaches.update(task.containerName) {
        $0.gap = CacheGap(missedThrough: index, sentThrough: index, needsReplacement: needsReplacement)
      }
    }
  }

  /// Lets the newest task serve with an answering cache, and returns the tasks that are then removed.
  private mutating func finishTakeover() throws -> [TaskID] {
    let newest = try #require(scene.cacheTasks.max { $0.id < $1.id })
    scene.serveAll()
    scene.reportCurrent(newest.containerName)
    return scene.act().removed
  }

  @Test("the tasks are replaced one at a time, each once its successor's cache answers")
  mutating func oneAtATime() throws {
    let old = scene.cacheTasks
    missFlush(old)
    for task in old {
      let start = scene.act()
      #expect(start.added.map(\.slot) == [task.slot] && start.removed == [])
      #expect(scene.act(after: .seconds(1)).added == [])
      scene.serveAll()
      let early = scene.act(after: .seconds(1))
      #expect(early.added == [] && early.removed == [])
      #expect(try finishTakeover() == [task.id])
    }
    #expect(scene.act(after: .seconds(60)).added == [])
    #expect(scene.controllers.problems == [])
  }

  @Test("a manager that has restarted, and not found the gap yet, does not undo the replacement")
  mutating func restartedManager() throws {
    let task = scene.cacheTasks[0]
    missFlush([task])
    #expect(scene.act().added.count == 1)
    scene.taskCaches.update(task.containerName) { $0.gap = nil }
    #expect(scene.act(after: .seconds(1)).removed == [])
    #expect(try finishTakeover() == [task.id])
  }

  @Test("a cache that has lost purges is replaced although its position is the newest")
  mutating func lostPurges() throws {
    let task = scene.cacheTasks[0]
    let index = scene.state.appliedIndex
    scene.taskCaches.update(task.containerName) {
      $0.gap = CacheGap(missedThrough: index, sentThrough: index, needsReplacement: true)
    }
    #expect(scene.act().added.count == 1)
    #expect(scene.act(after: .seconds(1)).removed == [])
    #expect(try finishTakeover() == [task.id])
  }

  @Test("a refused URL replaces no task")
  mutating func refusedURL() {
    missFlush(scene.cacheTasks, needsReplacement: false)
    #expect(scene.act().added == [])
    #expect(scene.act(after: .seconds(600)).added == [])
  }

  @Test("the pauses between a slot's replacements double up to 160 s")
  mutating func boundedRate() throws {
    var starts: [Int] = []
    for second in stride(from: 0, to: 480, by: 5) {
      missFlush([scene.cacheTasks[0]])
      if !scene.act().added.isEmpty {
        starts.append(second)
        #expect(try finishTakeover().count == 1)
      }
      scene.pass(.seconds(5))
    }
    #expect(starts == [0, 10, 30, 70, 150, 310, 470])
  }

  @Test("while a backend is down the stale cache stays, and is reported")
  mutating func backendDown() {
    scene.phases[scene.task(1).id] = .starting
    missFlush([scene.cacheTasks[0]])
    #expect(scene.act().added == [])
    #expect(scene.act(after: .seconds(3)).added == [])
    #expect(stale.map { $0.contains("until service shop/web serves again") } == [true])
    scene.serveAll()
    #expect(scene.act().added.map(\.service) == [.varnish])
    #expect(stale == [])
  }

  @Test("a task that cannot run twice stays, and the status names the command that replaces it")
  mutating func hostPort() {
    scene = Scene.withCaches(isLabelled: false) {
      $0.services[0].template.ports = [Port(target: 80, published: 80)]
      $0.services[0].template.ports[0].mode = .host
    }
    missFlush([scene.cacheTasks[0]])
    let intents = scene.act()
    #expect(intents.added == [] && intents.removed == [])
    #expect(stale.map { $0.contains("`tercet restart shop/varnish`") } == [true])
  }
}
