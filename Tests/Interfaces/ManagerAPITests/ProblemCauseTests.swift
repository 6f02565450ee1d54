import APIDocuments
import Cluster
import FakeManager
import Manager
import Raft
import ServerSupport
import TestTraits
import Testing

@Suite("The status groups problems by cause, and says whether visitors can be served", .timed(.clients))
struct ProblemCauseTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private let manager = FakeManager.withDatabase(node: "c")

  /// A healthy site: a task, a cache and a database server on each of a and b.
  init() async {
    manager.decide(.deploy(FakeManager.webStack()))
    await manager.place(Self.web)
    await manager.reportTasks(.serving)
    for node in ["a", "b"] { manager.updateReport(of: node) { $0.caches[0].isReachable = true } }
  }

  private func status(probes: [NodeMonitoring.Probe] = []) async -> ClusterStatus {
    var own = NodeMonitoring(node: "c", zone: "zone-c")
    own.probes = probes
    return ViewReader(await manager.view()).status(measuredBy: [own])
  }

  /// Such as `["node_lost: manager_unreachable cache_unreachable"]`.
  private func groups() async throws -> [String] {
    let status = await status()
    let details = try #require(status.problemDetails)
    let listed = details.filter { ![.noQuorum, .zoneLost, .serviceDown].contains($0.code) }.map(\.message)
    #expect(listed.sorted() == status.problems.sorted())
    return details.indices.filter { details[$0].cause == nil }.map { index in
      "\(details[index].code):" + details.filter { $0.cause == index }.map { " \($0.code)" }.joined()
    }
  }

  private func silence(_ node: String) {
    manager.ageReport(of: node, to: .seconds(5))
    manager.see { view in
      for index in view.managers.indices where view.managers[index].name == node {
        view.managers[index].isReachable = false
      }
    }
  }

  private func step(to mode: Database.Mode) async throws {
    let epoch = try #require(await manager.view().state.databases["plone"]?.epoch)
    manager.decide(.database(DatabaseStep(database: "plone", expectedEpoch: epoch, mode: mode)))
  }

  private func loseB() async throws {
    silence("b")
    manager.decide(.health(node: "b", .lost))
    try await step(to: .solo(primary: "a"))
  }

  private static let lossOfB =
    "node_lost: manager_unreachable database_not_replicated service_degraded cache_unreachable"

  @Test("an expired certificate explains a lost node, once, however many nodes report it")
  func expiredCertificate() async throws {
    try await loseB()
    for node in ["a", "c"] {
      manager.updateReport(of: node) {
        $0.problems = [Problem(.nodeCertificateInvalid, "expired", subject: "b", node: "b")]
      }
    }
    let groups = try await groups()
    #expect(groups.count == 1 && groups[0].hasPrefix("node_certificate_invalid: manager_unreachable"))
    #expect(groups[0].contains(" node_lost") && groups[0].ranges(of: "node_certificate_invalid").count == 1)
  }

  @Test("vanishing packets explain a stalled copy, which is not said to catch up")
  func stalledCopy() async throws {
    try await step(to: .solo(primary: "a"))
    try await step(to: .syncing(primary: "a", secondary: "b"))
    for (node, other) in [("a", "b"), ("b", "a")] {
      manager.updateReport(of: node) {
        $0.problems = [Problem(.packetsDropped, "packets vanish", subject: other)]
      }
    }
    manager.updateReport(of: "c") {
      $0.problems = [Problem(.databaseReplicationStalled, "it has stalled", subject: "plone", node: "b")]
    }
    #expect(
      try await groups() == [
        "packets_dropped: database_not_replicated packets_dropped database_replication_stalled"
      ])
    #expect(await status().databases[0].summary == "on a, b stalled")
  }

  @Test("a healthy site has no problem, and can be served through both data nodes")
  func healthy() async throws {
    #expect(try await groups() == [])
    let visitors = await status().visitors
    #expect(visitors?.state == .ready && visitors?.nodes == ["a", "b"])
  }

  @Test("a lost zone is one cause with four effects, and the other zone serves")
  func lostZone() async throws {
    try await loseB()
    #expect(try await groups() == [Self.lossOfB])
    #expect(
      await status().visitors?.summary
        == "Visitors can be served through a: every service has a ready task, and every database takes writes. "
        + "Send none to b.")
  }

  @Test(
    "a starting task is an effect if it replaces the lost node's, and not an hour later",
    arguments: [0, 3_600])
  func replacement(secondsLater: Int) async throws {
    try await loseB()
    let state = await manager.view().state
    let old = try #require(state.tasks(on: "b").first)
    let now: Int64 = 1_800_000_000_000
    manager.see { $0.wallClockMilliseconds = now }
    manager.ageReport(of: "b", to: .milliseconds(5_000 + 1_000 * secondsLater))
    let new = Assignment(service: Self.web, slot: old.slot, node: "a", revision: old.revision)
    manager.decide(.assign(remove: [old.id], add: [new]), wallClockMilliseconds: now)
    #expect(try await groups().contains("service_degraded:") == (secondsLater > 0))
  }

  @Test("a fault on a surviving node is not blamed on the lost one")
  func twoCauses() async throws {
    try await loseB()
    manager.updateReport(of: "a") { $0.caches[0].isReachable = false }
    #expect(try await groups() == [Self.lossOfB, "cache_unreachable:"])
    #expect(await status().visitors?.state == .impaired)
  }

  @Test("a lost leader's last report says nothing about the other nodes")
  func outdatedReport() async throws {
    manager.updateReport(of: "b") {
      $0.problems = [
        Problem(.nodeLost, "a is lost", subject: "a", node: "a"),
        Problem(.cacheUnreachable, "no answer", subject: "cache-a", node: "a"),
      ]
    }
    try await loseB()
    #expect(try await groups() == [Self.lossOfB + " node_lost cache_unreachable"])
    #expect(await status().visitors?.nodes == ["a"])
  }

  @Test("all nodes of a zone are one cause")
  func zoneOfTwo() async throws {
    manager.decide(.register(NodeDescription(name: "d", zone: "zone-b", address: "10.0.0.4")))
    try await loseB()
    #expect(try await groups() == [Self.lossOfB])
    manager.decide(.health(node: "d", .lost))
    let groups = try await groups()
    #expect(groups.count == 1 && groups[0].hasPrefix("zone_lost: "), "\(groups)")
  }

  @Test("without a quorum that is the cause, and nothing is claimed about visitors")
  func noQuorum() async throws {
    for node in ["a", "b"] { silence(node) }
    manager.see {
      $0.leadership = Leadership(term: 3, leader: nil, isLeader: false)
      $0.unconfirmedFor = .seconds(5)
    }
    let groups = try await groups()
    #expect(groups.count == 1 && groups[0].hasPrefix("no_quorum: no_leader status_stale "), "\(groups)")
    #expect(await status().visitors?.state == .unknown)
  }

  @Test("a full disk is the cause of a database without writes")
  func fullDisk() async throws {
    manager.updateServer(on: "a") { $0.health = .diskFull }
    #expect(try await groups() == ["database_disk_full: database_not_writable"])
    #expect(await status().visitors?.summary == "Visitors may get errors: database plone takes no writes.")
  }

  @Test("visitors are not called served while commits wait for a silent secondary")
  func waitingCommits() async {
    silence("b")
    #expect(await status().visitors?.state == .impaired)
  }

  @Test("a doubt about visitors is a problem if no part has one")
  func onlyVisitors() async throws {
    #expect(try await groups() == [])
    for node in ["a", "b"] { manager.updateReport(of: node) { $0.isShuttingDown = true } }
    #expect(try await groups() == ["visitors_impaired:"])
  }

  @Test("visitors are not served without a ready task")
  func noTasks() async {
    await manager.reportTasks(.unhealthy)
    #expect(await status().visitors?.state == .down)
  }

  @Test("a failing uptime check counts although all else is healthy")
  func probe() async {
    var probe = NodeMonitoring.Probe(service: "shop/web", name: "home", url: "http://shop.example/")
    probe.failure = "status 500"
    #expect(await status(probes: [probe]).visitors?.state == .impaired)
  }

  @Test(
    "a node takes no visitors if its load balancer fails, or if its problem is not known",
    arguments: [ProblemCode.balancerFailed, .other, .unrecognized("later")])
  func doubtfulNode(code: ProblemCode) async throws {
    manager.updateReport(of: "a") { $0.problems = [Problem(code, "text")] }
    #expect(try await groups() == ["\(code):"])
    #expect(await status().visitors?.nodes == ["b"])
  }
}
