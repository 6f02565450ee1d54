import Cluster
import Manager
import ManagerSubject
import Raft
import Testing

@Suite("A cache that takes HTTP PURGE only")
struct PurgerCacheTests {
  private static let page = Purge.address(host: "h", path: "/")

  /// A manager that leads alone, with one running Varnish task behind a purger.
  private struct Site {
    var subject: Subject
    var name = ""

    init(isAdopted: Bool = false) throws {
      var description = Subject.described("a")
      description.runsContainers = true
      description.runsBalancer = true
      subject = Subject(managers: 1, node: description)
      subject.pass(.seconds(4))
      subject.step(.observed(.containers([])))
      subject.submit(.network(.enable(NetworkSettings())), token: 8)
      subject.submit(.network(.activate(NetworkSettings())), token: 9)
      var stack = Stack(
        name: "site", services: [Service(name: "varnish", template: TaskTemplate(image: "v"))])
      if isAdopted { subject.submit(.deploy(stack), token: 10) }
      subject.pass(.seconds(2))
      stack.purger = Purger(
        service: ProvidedService(name: "purger"), cache: "varnish", port: 80, sites: ["h"])
      subject.submit(.deploy(stack), token: 11)
      subject.pass(.seconds(2))
      let task = try #require(subject.manager.state.tasks.values.first)
      name = task.containerName
      var container = ContainerObservation(
        task: task.id, identity: task.identity, name: name, container: "c", condition: .running,
        health: .unchecked)
      container.address = "172.16.4.2"
      subject.step(.observed(.containers([container])))
      see(settled: 0)
    }

    mutating func see(instance: String = "1", settled: Index, findings: [String] = []) {
      var seen = CacheObservation(cache: name, isReachable: true, instance: instance, settledThrough: settled)
      seen.findings = findings
      subject.step(.observed(.cache(seen)))
    }

    mutating func commit(_ purge: Purge, from origin: String = "test") -> Index {
      subject.step(
        .purge([.init(token: 100 + subject.manager.state.purges.last, origin: origin, purges: [purge])]))
      return subject.manager.state.purges.last
    }

    /// Ends the cache's pending step and returns it.
    @discardableResult
    mutating func finish(_ result: ActionResult = .done) -> CacheAction.Step? {
      subject.pass(.milliseconds(50))
      for case (let id, .cache(let action)) in subject.takeActions() {
        subject.finish(id, result)
        subject.pass(.seconds(3))
        return action.step
      }
      return nil
    }

    private var report: Report? { subject.manager.view(at: subject.now).reports.first?.report }
    var reported: Index? { report?.caches.first?.position }
    var gap: CacheGap? { report?.caches.first?.gap }
    var tasks: Int { subject.manager.state.tasks.values.count }
    var committed: Index { subject.manager.state.caches[name]?.position ?? 0 }
    var problems: [String] { report?.problems.map(\.message.encoded).filter { $0.hasPrefix("cache") } ?? [] }
  }

  @Test("a new cache is probed and not flushed; a refusal is shown until its task is gone")
  func newCache() throws {
    var site = try Site()
    #expect(
      site.subject.drivers.caches == [
        CacheEndpoint(cache: site.name, host: "172.16.4.2", port: 80, sites: ["h"])
      ])
    let step = site.finish(.failed("405"))
    #expect(step == .purge([], through: site.committed))
    #expect(site.problems == ["cache \(site.name): 405"])
    site.subject.submit(.remove(stack: "site"), token: 12)
    site.subject.step(.observed(.cache(CacheObservation(cache: site.name, isReachable: false))))
    site.finish(.failed("gone"))
    #expect(site.problems == [])
  }

  @Test(
    "a queue that is half full keeps the purges that a site is owed, also while no refusal is reported",
    arguments: [[], ["it redirects PURGE"]])
  func owedPurges(findings: [String]) throws {
    var site = try Site()
    site.finish()
    let before = site.committed
    site.see(settled: before, findings: findings)
    let long = String(repeating: "x", count: 8_000)
    for batch in 0..<22 {
      let purges = (0..<100).map { Purge.address(host: "h", path: "/\(batch)/\($0)/\(long)") }
      site.subject.step(.purge([.init(token: 1_000 + UInt64(batch), origin: "test", purges: purges)]))
    }
    while site.finish() != nil {}
    let last = site.subject.manager.state.purges.last
    #expect(site.reported == last)
    #expect(site.subject.manager.state.purges.isHalfFull)
    #expect(site.committed == before)
    site.see(settled: before)
    site.subject.pass(.seconds(5))
    #expect(site.committed == before)
    site.see(settled: last)
    site.subject.pass(.seconds(5))
    #expect(site.committed == last)
  }

  @Test("after a refused URL, purges go on but the position stays until a flush succeeds; the task stays too")
  func gap() throws {
    var site = try Site()
    site.finish()
    let before = site.committed
    let refused = site.commit(.address(host: "h", path: "/odd"))
    site.finish(.refused("refused /odd"))
    let later = site.commit(Self.page)
    site.see(settled: later)
    #expect(site.finish() == .purge([Self.page], through: later))
    #expect(site.reported == before && site.committed == before)
    #expect(site.gap == CacheGap(missedThrough: refused, sentThrough: later, needsReplacement: false))
    let start =
      "cache \(site.name): may serve stale pages: refused /odd; replace the task with `tercet restart site/varnish`"
    #expect(site.problems.map { $0.hasPrefix(start) } == [true])
    #expect(site.tasks == 1)
    let flush = site.commit(.everything)
    site.finish()
    #expect(site.reported == flush && site.problems == [])
  }

  @Test(
    "a ban or a key that the cache cannot do asks for a new task only if the purge is for its stack",
    arguments: [
      (Purge.ban(expression: "req.url ~ ^/a"), "operator/ana", true),
      (.ban(expression: "req.http.host == H:8080"), "door/a", true),
      (.key(name: "k", soft: false), "purger/site", true),
      (.key(name: "k", soft: false), "door/a", false),
      (.ban(expression: "req.url ~ ^/a"), "door/a", false),
    ])
  func replacement(purge: Purge, origin: String, isOwn: Bool) throws {
    var site = try Site()
    site.finish()
    site.subject.submit(.deploy(Stack(name: "other")), token: 20)
    let index = site.commit(purge, from: origin)
    #expect(site.finish(.partial("no flush")) == .purge([purge], through: index))
    let gap = CacheGap(missedThrough: index, sentThrough: index, needsReplacement: true)
    #expect(site.gap == (isOwn ? gap : nil))
    #expect(site.problems.contains { $0.contains("has left out a purge from a zone endpoint") } == !isOwn)
  }

  @Test("a key that is left out does not hide a refused URL in the same step")
  func refusalBesideOmission() throws {
    var site = try Site()
    site.finish()
    site.subject.submit(.deploy(Stack(name: "other")), token: 20)
    let before = site.reported
    let purges = [Purge.key(name: "k", soft: false), Self.page]
    site.subject.step(.purge([.init(token: 100, origin: "door/a", purges: purges)]))
    let index = site.subject.manager.state.purges.last
    #expect(site.finish(.partial("no flush")) == .purge(purges, through: index))
    #expect(site.reported == before)
    #expect(site.finish(.refused("refused /")) == .purge([Self.page], through: index))
    #expect(site.gap == CacheGap(missedThrough: index, sentThrough: index, needsReplacement: false))
    let later = site.commit(purges[0], from: "door/a")
    #expect(site.finish() == .purge([purges[0]], through: later))
  }

  @Test(
    "another stack's keys and bans do not reach the cache",
    arguments: [
      (Purge.key(name: "k", soft: false), "purger/other"),
      (.ban(expression: "req.http.host == other && req.url ~ ^/a"), "operator/ana"),
    ])
  func foreign(purge: Purge, origin: String) throws {
    var site = try Site()
    site.finish()
    let index = site.commit(purge, from: origin)
    #expect(site.finish() == .purge([], through: index))
    #expect(site.reported == index)
  }

  @Test("a driver that has lost purges gets a flush")
  func lostPurges() throws {
    var site = try Site()
    site.finish()
    var seen = CacheObservation(cache: site.name, isReachable: true, instance: "1", settledThrough: 0)
    seen.hasLostPurges = true
    site.subject.step(.observed(.cache(seen)))
    #expect(site.finish() == .flush(through: site.committed))
  }

  @Test("a cache that ran before the purger is not taken for fresh, and still gets purges")
  func adopted() throws {
    var site = try Site(isAdopted: true)
    let step = site.finish(.partial("no flush"))
    #expect(step == .flush(through: site.committed))
    let later = site.commit(Self.page)
    site.see(settled: later)
    #expect(site.finish() == .purge([Self.page], through: later))
    #expect(site.reported == 0 && site.subject.manager.state.caches[site.name]?.isNew == true)
  }

  @Test("changed settings replay the unsettled purges and need no flush")
  func changedSettings() throws {
    var site = try Site()
    site.finish()
    let index = site.commit(Self.page)
    site.finish()
    site.see(instance: "2", settled: 0)
    #expect(site.finish() == .purge([Self.page], through: index))
  }
}
