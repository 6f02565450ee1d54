import APIDocuments
import ArgumentParser
import Cluster
import FakeManager
import Manager
import ServerSupport
import Testing

@testable import tercet

@Suite("Commands that wait for caches")
struct CacheGoalTests {
  private static let stale = CacheStatus.Obstacle(code: .cacheStale, message: "stale; restart it")

  /// A cache of `shop` that has missed entry 10, and has been sent the purges up to 20.
  private static func report(_ change: (inout CacheStatus) -> Void = { _ in }) -> ProgressReport {
    var cache = CacheStatus(name: "v", node: "a", reachable: true, position: 5, lag: 2)
    cache.stack = "shop"
    cache.sites = ["shop.test"]
    cache.gap = .init(missedThrough: 10, sentThrough: 20)
    change(&cache)
    return ProgressReport(
      appliedIndex: 30, answeredBy: "a", isCurrent: true, services: [], databases: [], caches: [cache],
      lostNodes: [], drainedNodes: [])
  }

  @Test("a missed flush waits for the new task and the old one's end, or ends with the status' remedy")
  func missedFlush() {
    let goal = PurgeGoal(index: 10)
    #expect(goal.progress(in: Self.report()) == .moving)
    #expect(goal.progress(in: Self.report { $0.obstacle = Self.stale }) == .stuck("stale; restart it"))
    var replaced = Self.report()
    replaced.caches = []
    replaced.stacksStoppingCaches = ["shop"]
    #expect(goal.progress(in: replaced) == .moving)
    replaced.stacksStoppingCaches = nil
    #expect(goal.progress(in: replaced) == .done)
  }

  @Test("a replacement gets a deploy's time, unless --timeout has set a limit")
  func replacementLimit() throws {
    let usual = try PurgeWaiting.parse([]).goal(index: 10, of: [.everything])
    #expect(usual.timeLimit(in: Self.report())?.duration == .seconds(600))
    var report = Self.report { $0.gap = nil }
    #expect(usual.timeLimit(in: report) == nil)
    report.stacksStoppingCaches = ["shop"]
    #expect(usual.timeLimit(in: report)?.duration == .seconds(600))
    let limited = try PurgeWaiting.parse(["--timeout", "30s"]).goal(index: 10, of: [.everything])
    #expect(limited.timeLimit(in: Self.report()) == nil)
  }

  @Test("a wait ends at the longest limit that it was given")
  func extendedLimit() async throws {
    let limit = WaitLimit(TimeLimit(duration: .zero, description: "first"))
    await limit.extend(to: TimeLimit(duration: .milliseconds(2), description: "longest"))
    await limit.extend(to: TimeLimit(duration: .milliseconds(1), description: "last"))
    #expect(try await limit.expiry().description == "longest")
  }

  @Test("a later purge is done once the stale cache has carried it out")
  func laterPurge() {
    let report = Self.report { $0.obstacle = Self.stale }
    #expect(PurgeGoal(index: 20).progress(in: report) == .done)
    #expect(PurgeGoal(index: 20, firstIndex: 10).progress(in: report) == .stuck("stale; restart it"))
    #expect(PurgeGoal(index: 21).progress(in: report) == .moving)
  }

  @Test("a cache that fails all purges halts only the purges that may be for its pages")
  func otherSite() {
    let report = Self.report {
      $0.gap = nil
      $0.obstacle = .init(code: .purgeFailed, message: "405")
    }
    let cases: [(Purge, Progress)] = [
      (.address(host: "blog.test", path: "/"), .done), (.flush(stack: "blog"), .done),
      (.address(host: "shop.test:8080", path: "/"), .halted("405")), (.flush(stack: "shop"), .halted("405")),
      (.address(host: nil, path: "/"), .halted("405")),
    ]
    for (purge, expected) in cases {
      #expect(PurgeGoal(index: 10, scope: PurgeScope([purge])).progress(in: report) == expected, "\(purge)")
    }
  }

  @Test("a ban fails if every cache skips its host")
  func bannedHost() {
    func goal(_ host: String) -> PurgeGoal {
      PurgeGoal(index: 20, scope: PurgeScope([.ban(expression: "req.http.host == \(host) && req.url ~ ^/")]))
    }
    var report = Self.report { $0.httpOnly = true }
    #expect(goal("Shop.test:8080").progress(in: report) == .done)
    #expect(goal("shop.test").items(in: report).map(\.text) == ["purged"])
    #expect(
      "\(goal("blog.test").progress(in: report))".hasPrefix("failed(\"no cache has got the ban for blog.test")
    )
    #expect(
      goal("blog.test").items(in: report).map(\.text) == ["skipped: its x-purger lists only other sites"])
    // A cache with the label `tercet.cache` gets every ban, whatever its purger lists.
    report.caches += Self.report().caches
    #expect(goal("blog.test").progress(in: report) == .done)
  }

  @Test("an update waits for its own stack's reachable caches")
  func update() {
    let pending = Self.report { $0.pendingUpdate = 8 }
    let goal = UpdateFlushGoal(index: 8, services: ["shop/web"])
    #expect(goal.progress(in: pending) == .moving)
    #expect(UpdateFlushGoal(index: 9, services: ["shop/web"]).progress(in: pending) == .done)
    #expect(UpdateFlushGoal(index: 8, services: ["blog/web"]).progress(in: pending) == .done)
    var changed = pending
    changed.caches[0].obstacle = Self.stale
    #expect(goal.progress(in: changed) == .stuck("stale; restart it"))
    changed.caches[0].reachable = false
    #expect(goal.progress(in: changed) == .done)
    #expect(goal.warnings(in: changed).count == 1)
  }

  @Test("a held flush halts a deploy, unless the deploy waits for its database anyway")
  func heldFlush() async {
    let manager = FakeManager()
    manager.registerNodes()
    manager.decide(.deploy(FakeManager.webStack()))
    await manager.place(ServiceName(stack: "shop", service: "web"))
    await manager.reportTasks(.serving)
    manager.decide(.deploy(FakeManager.databaseStack()))
    var report = ViewReader(await manager.view()).progress(ofStack: nil)
    report.caches = Self.report { $0.gap = nil }.caches
    report.caches[0].pendingUpdate = 8
    let services = ServicesGoal(index: 8, names: ["shop/web"])
    #expect(DeployGoal(services: services, databases: []).progress(in: report) == .moving)
    report.caches[0].heldFlush = "held"
    #expect(DeployGoal(services: services, databases: []).progress(in: report) == .halted("held"))
    #expect(DeployGoal(services: services, databases: ["plone"]).progress(in: report) == .moving)
  }

  @Test("the leader's note on a cache holds its flush, and a node's report of a refused URL does not")
  func heldFlushInStatus() async throws {
    let manager = FakeManager()
    manager.registerNodes()
    let labels = [Setting(Service.cacheLabel, "true")]
    let varnish = Service(name: "varnish", template: TaskTemplate(image: "v"), labels: labels)
    for image in ["web:1", "web:2"] {
      let web = Service(name: "web", template: TaskTemplate(image: image), mode: .replicated(0))
      manager.decide(.deploy(Stack(name: "shop", services: [varnish, web])))
      if image == "web:1" { await manager.place(ServiceName(stack: "shop", service: "varnish")) }
    }
    let web = ServiceName(stack: "shop", service: "web")
    let revision = try #require(await manager.view().state.services[web]?.revision)
    manager.decide(.rollout(web, revision: revision, .completed))
    let cache = try #require(await manager.view().state.caches.values.first { $0.awaitsFlush })
    for node in [nil, cache.node] {
      manager.updateReport(of: "c") {
        $0.problems = [Problem(.cacheStale, "held", subject: cache.name, node: node)]
      }
      let status = ViewReader(await manager.view()).caches.first { $0.name == cache.name }
      #expect(status?.heldFlush == (node == nil ? nil : "held"))
    }
  }
}
