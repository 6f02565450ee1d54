import Testing
import Timing

@testable import Cluster

@Suite("State: the caches that a flush, a restore or a purge with headers concerns")
struct CacheScopeTests {
  private struct Site {
    var name: String
    var hasCache = true
    var hasDatabase = true
    var networks: [String] = []
  }

  /// The node's cache is `own`.
  private func cluster(_ sites: [Site], level: FeatureLevel = .current) -> Replica {
    var replica = Replica()
    var node = described("a", cache: "own")
    node.runsContainers = true
    replica.accept(.raise(level), .register(node))
    for (number, site) in sites.enumerated() {
      var template = template()
      template.networks = site.networks
      let labels = site.hasCache ? [Setting(Service.cacheLabel, "true")] : []
      let database = DatabaseSpecification(name: site.name, zones: ["a"], port: 5_432 + number, owner: "site")
      let stack = Stack(
        name: site.name, services: [Service(name: "web", template: template, labels: labels)],
        databases: site.hasDatabase ? [database] : [])
      replica.accept(.deploy(stack))
      let service = ServiceName(stack: site.name, service: "web")
      let revision = replica.state.services[service]?.revision ?? 0
      replica.accept(
        .assign(remove: [], add: [Assignment(service: service, slot: 1, node: "a", revision: revision)]))
    }
    let index = replica.state.appliedIndex
    replica.accept(
      .cachePositions(replica.state.caches.keys.map { CachePosition(cache: $0, position: index) }))
    return replica
  }

  private func owners(in state: State, where isConcerned: (Cache) -> Bool) -> [String] {
    state.caches.values.filter(isConcerned).map { state.stack(of: $0) ?? $0.name }.sorted()
  }

  @Test("another stack's cache is spared only if that stack is evidently a site of its own")
  func scope() {
    let cases: [(staging: Site, other: Site, flushed: [String])] = [
      (Site(name: "staging"), Site(name: "live"), ["own", "staging"]),
      (Site(name: "staging", hasCache: false), Site(name: "live"), ["own"]),
      (
        Site(name: "staging", networks: ["proxy"]), Site(name: "live", networks: ["proxy"]),
        ["own", "staging"]
      ),
      (Site(name: "staging", hasCache: false), Site(name: "edge", hasDatabase: false), ["edge", "own"]),
      (
        Site(name: "staging", hasCache: false, networks: ["api"]), Site(name: "front", networks: ["api"]),
        ["front", "own"]
      ),
    ]
    for (staging, other, flushed) in cases {
      var replica = cluster([staging, other])
      var restored = replica.state
      restored.flushCaches(afterRestoring: "staging")
      #expect(owners(in: restored, where: \.isNew) == flushed)

      replica.accept(.purge([.flush(stack: "staging")]))
      let state = replica.state
      let queued = state.purges.batches.flatMap(\.purges)
      #expect(owners(in: state) { state.purges(queued, for: $0).contains(.everything) } == flushed)
    }
  }

  @Test("the rollback of a major upgrade replaces its stack's tasks and flushes its caches")
  func rollback() {
    var state = cluster([Site(name: "staging"), Site(name: "live")]).state
    var upgrade = DatabaseUpgrade(id: 7, to: 18, node: "a", epoch: 1, oldIdentifier: 1)
    upgrade.phase = .upgraded
    upgrade.wantsRollback = true
    state.databases.update("staging") {
      $0.mode = .solo(primary: "a")
      $0.systemIdentifier = 2
      $0.upgrade = upgrade
    }
    let intent = Intent.databaseChange("staging", .maintenance(.rolledBack(7, node: "a")))
    let proposal = Proposal(request: nil, origin: "a", wallClockMilliseconds: 0, intent: intent)
    #expect(state.apply(proposal, at: state.appliedIndex + 1).outcome == .accepted)
    #expect(state.tasks.values.map(\.service.stack) == ["live"])
    #expect(owners(in: state, where: \.isNew).contains("own"))
  }

  @Test("below its feature level a restore flushes all caches")
  func released() {
    var state = cluster([Site(name: "staging"), Site(name: "live")], level: FeatureLevel(rawValue: 11)).state
    state.flushCaches(afterRestoring: "staging")
    #expect(owners(in: state, where: \.isNew) == ["live", "own", "staging"])
  }

  @Test("the flush of an unknown stack is refused")
  func unknown() {
    var replica = cluster([Site(name: "live")])
    #expect(replica.apply(.purge([.flush(stack: "life")])).isRefused)
  }

  @Test("headers reach only the caches for which they are listed", arguments: [nil, "live"])
  func headers(stack: String?) {
    let state = cluster([Site(name: "staging"), Site(name: "live")]).state
    let request = Purge.request(
      ForwardedPurge(stack: stack, host: "h", path: "/", headers: [Setting("x-a", "1")]))
    #expect(owners(in: state) { state.purges([request], for: $0) == [request] } == [stack ?? "own"])
  }

  @Test(
    "a zone endpoint's headers reach the caches of their site, but flush a labelled one only if its stack lists them",
    arguments: [true, false], [true, false])
  func headersForSite(isLabelled: Bool, isListed: Bool) {
    var state = cluster([Site(name: "staging"), Site(name: "live", hasCache: isLabelled)]).state
    for stack in ["staging", "live"] {
      state.purgers[stack] = Purger(
        service: ProvidedService(name: "purger"), cache: "web", port: 80, sites: [stack],
        headers: isListed ? ["x-a"] : nil)
    }
    state.setServiceCaches()
    let request = Purge.request(ForwardedPurge(host: "Live", path: "/", headers: [Setting("x-a", "1")]))
    let expected = isLabelled && !isListed ? ["own"] : ["live", "own"]
    #expect(owners(in: state) { state.purges([request], for: $0) == [request] } == expected)
  }
}
