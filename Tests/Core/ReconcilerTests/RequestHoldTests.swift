import Cluster
import Reconciler
import Testing
import Timing

/// Node a has the primary, and node b the secondary. Each has a task of `web` and one of `proxy`.
@Suite("Requests are held for a planned stop of a database")
struct RequestHoldTests {
  private struct Host {
    var reconciler: Reconciler
    var settings = DriverSettings()
    var report: Report
    var steps: [DatabaseAction.Step] = []
    var events: [ClusterEvent] = []
    /// Changes of the load balancer do not end while this is set.
    var delaysBalancing = false
    var delayed: [UInt64] = []
    /// Both are for the hold of database connections, which the load balancer confirms by itself.
    var hasNewSessions = false
    var connected: Set<String> = []
  }

  private var state = State(cluster: "c1")
  private var hosts: [Host] = []
  private var now = Instant.origin
  private var silent: Int?

  private static func node(_ name: String) -> NodeDescription {
    var node = NodeDescription(name: name, zone: name, address: name == "a" ? "10.0.0.1" : "10.0.0.2")
    node.runsContainers = true
    node.runsBalancer = true
    node.runsDatabases = true
    return node
  }

  private mutating func start(labels: [String: String] = [:]) throws {
    try commit(.raise(.current))
    for name in ["a", "b"] { try commit(.register(Self.node(name))) }
    try commit(.network(.enable(NetworkSettings())))
    try commit(.network(.activate(NetworkSettings())))
    var stack = Stack(
      name: "shop",
      services: ["proxy", "web"].map { name in
        Service(
          name: name, template: TaskTemplate(image: "web:1"), mode: .replicated(2),
          labels: labels[name].map { [Setting("tercet.hold", $0)] } ?? [])
      })
    stack.databases = [DatabaseSpecification(name: "shop", zones: ["a", "b"], owner: "shop")]
    stack.databases[0].service = ProvidedService(name: "db")
    try commit(.deploy(stack))
    let revision = state.appliedIndex
    for name in ["proxy", "web"] {
      let service = ServiceName(stack: "shop", service: name)
      try commit(
        .assign(
          remove: [],
          add: [
            Assignment(service: service, slot: 1, node: "a", revision: revision),
            Assignment(service: service, slot: 2, node: "b", revision: revision),
          ]))
    }
    try take(
      .initializing(primary: "a"), .solo(primary: "a"), .syncing(primary: "a", secondary: "b"),
      .sync(primary: "a", secondary: "b"))
    for name in ["a", "b"] {
      var reconciler = Reconciler(node: name, cluster: "c1")
      _ = reconciler.observe(.containers([]), at: now)
      let report = Report(description: Self.node(name), process: 1, sequence: 1, appliedIndex: 0)
      hosts.append(Host(reconciler: reconciler, report: report))
    }
    see(Self.primary, on: 0)
    see(.standby(received: LSN(1), replayed: LSN(1), streaming: true, name: "", upstream: ""), on: 1)
  }

  private static let primary = DatabaseObservation.Server.primary(
    position: LSN(1), synchronousStandby: nil, standbys: [])

  private mutating func commit(_ intent: Intent) throws {
    let proposal = Proposal(request: nil, origin: "operator/ana", wallClockMilliseconds: 0, intent: intent)
    let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
    try #require(outcome == .accepted, "\(intent.summary): \(outcome)")
    settle()
  }

  private mutating func take(_ modes: Database.Mode...) throws {
    for mode in modes {
      let epoch = try #require(state.databases["shop"]?.epoch)
      try commit(.database(DatabaseStep(database: "shop", expectedEpoch: epoch, mode: mode)))
    }
  }

  private mutating func see(
    _ server: DatabaseObservation.Server, on host: Int,
    _ change: (inout DatabaseObservation) -> Void = { _ in }
  ) {
    var seen = DatabaseObservation(
      database: "shop", data: .present(systemIdentifier: 7, timeline: 1, standby: false, shutdown: nil),
      server: server, epoch: 0)
    change(&seen)
    _ = hosts[host].reconciler.observe(.database(seen), at: now)
    settle()
  }

  /// The load balancer has the plan in force, and has seen the tasks of `web` connect to the database.
  private mutating func confirm(on host: Int, running: Int = 0, isConnected: Bool = false) {
    let web = state.network?.attachments.values.filter { $0.service.service == "web" } ?? []
    for _ in 0..<2 {
      guard let plan = hosts[host].settings.hold, plan.closed.isEmpty else { return }
      var requests = SortedMap<String, Int>()
      for route in plan.routes { requests[route] = running }
      let clients = web.map { HoldObservation.Client(database: plan.databases[0], address: $0.address) }
      var seen = HoldObservation(plan: plan, clients: clients, running: requests)
      if isConnected { seen.connected = Set(plan.routes) }
      hosts[host].connected = seen.connected
      _ = hosts[host].reconciler.observe(.hold(seen), at: now)
      settle()
    }
  }

  private mutating func settle(after delay: Duration = .zero) {
    now = now + delay
    for _ in 0..<8 {
      for place in hosts.indices where place != silent {
        var host = hosts[place]
        if let plan = host.settings.hold, !plan.closed.isEmpty {
          var seen = HoldObservation(plan: plan, clients: [], running: SortedMap())
          seen.connected = host.connected
          seen.withNewSessions = host.hasNewSessions ? plan.closed : []
          _ = host.reconciler.observe(.hold(seen), at: now)
        }
        let others = silent == nil ? [hosts[1 - place].report] : []
        for (id, action) in host.reconciler.reconcile(
          state, others: others, wasAway: false, isCatchingUp: false, at: now)
        {
          if case .database(let action) = action { host.steps.append(action.step) }
          host.delayed.append(id)
          if case .balance = action, host.delaysBalancing { continue }
          _ = host.reconciler.finish(host.delayed.removeLast(), .done, at: now)
        }
        host.events += host.reconciler.takeHoldNews() ?? []
        host.settings = host.reconciler.changedDriverSettings(state) ?? host.settings
        host.reconciler.fill(&host.report, state)
        hosts[place] = host
      }
    }
  }

  private var hasStopped: Bool { hosts[0].steps.contains(.stop) }

  /// The held services of each node; nil without a hold.
  private var held: [[String]?] {
    hosts.map { $0.settings.hold?.routes.map { String($0.split(separator: "_")[1]) } }
  }

  @Test(
    "a switchover holds and stops nothing until the secondary has replayed the WAL that it had at its start")
  mutating func replay() throws {
    try start()
    let name = try #require(state.databases["shop"]).standbyName(of: "b")
    func primary(flushed: UInt64, replayed: UInt64) -> DatabaseObservation.Server {
      let standby = DatabaseObservation.Standby(
        name: name, isStreaming: true, isSynchronous: true, flushed: LSN(flushed), replayed: LSN(replayed))
      return .primary(position: LSN(flushed), synchronousStandby: name, standbys: [standby])
    }
    see(primary(flushed: 50, replayed: 10), on: 0)
    try commit(.promote(database: "shop"))
    settle(after: .seconds(20))
    #expect(hosts.allSatisfy { $0.report.holds.holds.isEmpty } && !hasStopped)
    see(.standby(received: LSN(50), replayed: LSN(10), streaming: true, name: "", upstream: ""), on: 1) {
      $0.follower?.isBlockedByReaders = true
    }
    #expect(hosts[1].steps.contains(.maintain(.endBlockingReaders)))
    see(primary(flushed: 90, replayed: 50), on: 0)
    for host in 0..<2 { confirm(on: host) }
    #expect(held == [["web"], ["web"]] && hasStopped)
  }

  @Test(
    "a switchover waits for every node's running requests, and each node releases once its route has changed")
  mutating func switchover() throws {
    try start()
    try commit(.promote(database: "shop"))
    #expect(hosts[0].steps.last == .maintain(.checkpoint))
    confirm(on: 0)
    #expect(held == [["web"], ["web"]] && !hasStopped)
    confirm(on: 1, running: 2)
    #expect(!hasStopped && hosts[1].settings.hold?.exempt.count == 2)
    confirm(on: 1)
    #expect(hasStopped && hosts[1].settings.hold?.exempt == [])
    #expect(hosts[0].events.map(\.kind) == [.requestsHeld])

    see(.stopped, on: 0)
    try take(.stopped(from: "a", to: "b", at: LSN(1)), .promoting(primary: "b", from: "a"))
    settle(after: .seconds(5))
    see(Self.primary, on: 1)
    #expect(held == [["web"], ["web"]])
    hosts[0].delaysBalancing = true
    try take(.solo(primary: "b"))
    #expect(held == [["web"], nil])
    for id in hosts[0].delayed { _ = hosts[0].reconciler.finish(id, .done, at: now) }
    settle()
    #expect(held == [nil, nil])
  }

  @Test(
    "connections are held after the running requests, and the stop waits for that within a limit",
    arguments: [false, true])
  mutating func connections(sessionEnds: Bool) throws {
    try start()
    try commit(.promote(database: "shop"))
    hosts[1].hasNewSessions = true
    confirm(on: 0)
    #expect(hosts.allSatisfy { $0.settings.hold?.closed == [] })
    confirm(on: 1)
    settle(after: .milliseconds(10_999))
    #expect(hosts.allSatisfy { $0.settings.hold?.closed.map(\.isReplica) == [false] } && !hasStopped)
    hosts[1].hasNewSessions = !sessionEnds
    settle(after: .milliseconds(sessionEnds ? 0 : 1))
    #expect(hasStopped && hosts.allSatisfy { $0.settings.hold?.closed.count == 1 })
  }

  @Test("a node that does not confirm delays the stop until the limit, and a warning names it")
  mutating func limit() throws {
    try start()
    try commit(.promote(database: "shop"))
    confirm(on: 0, running: 3)
    settle(after: .milliseconds(9_999))
    #expect(!hasStopped)
    settle(after: .milliseconds(1))
    #expect(hasStopped && hosts[0].events.map(\.kind) == [.holdTimedOut])
    let warning = try #require(hosts[0].report.databases.first?.warnings.first)
    #expect(warning.hasSuffix("b did not confirm the hold, 3 still ran on a"))
    settle(after: .seconds(20))
    #expect(held == [nil, nil])
  }

  @Test(
    "open TCP connections delay no stop, and their service is named as not held", arguments: [false, true])
  mutating func openConnections(isConnected: Bool) throws {
    try start()
    try commit(.promote(database: "shop"))
    confirm(on: 1, isConnected: isConnected)
    confirm(on: 0)
    let clause = "; not held: open TCP connections or direct traffic to shop/web"
    #expect(hasStopped && hosts[0].events.map { $0.reason.encoded.hasSuffix(clause) } == [isConnected])
    #expect(hosts.flatMap(\.report.holds.holds).exceptions == (isConnected ? clause : ""))
  }

  @Test("a silent node is not waited for, unless it is to take over", arguments: [false, true])
  mutating func silence(isSwitchover: Bool) throws {
    try start()
    try commit(isSwitchover ? .promote(database: "shop") : .databaseChange("shop", .restart(nodes: ["a"])))
    confirm(on: 0)
    silent = 1
    settle()
    #expect(hasStopped == !isSwitchover)
  }

  @Test("a hold ends soon after its announcer has fallen silent")
  mutating func silentAnnouncer() throws {
    try start()
    try commit(.promote(database: "shop"))
    silent = 0
    settle(after: .seconds(2))
    #expect(held[1] != nil)
    settle(after: .seconds(1))
    #expect(held[1] == nil)
  }

  @Test("requests on a node that has lost the outside are waited for only briefly")
  mutating func outside() throws {
    try start()
    let lost = OutsideReport(isReachable: false, detectionTime: .seconds(3))
    _ = hosts[0].reconciler.observe(.outside(lost), at: now)
    try commit(.promote(database: "shop"))
    confirm(on: 0, running: 1)
    confirm(on: 1)
    #expect(!hasStopped)
    settle(after: .seconds(1))
    #expect(hasStopped)
  }

  @Test("a primary that hangs meanwhile is stopped at once")
  mutating func failure() throws {
    try start()
    try commit(.promote(database: "shop"))
    confirm(on: 0, running: 1)
    see(Self.primary, on: 0) { $0.health = .hung }
    #expect(hasStopped)
  }

  @Test("a restart of the primary holds requests until it is open again")
  mutating func restart() throws {
    try start()
    try commit(.databaseChange("shop", .restart(nodes: ["a"])))
    let request = state.appliedIndex
    #expect(!hasStopped)
    for host in 0...1 { confirm(on: host) }
    #expect(hasStopped)
    for server in [DatabaseObservation.Server.stopped, .busy(.unknown), Self.primary] {
      #expect(held == [["web"], ["web"]])
      see(server, on: 0) { $0.completedRequest = request }
    }
    #expect(held == [nil, nil])
  }

  /// Restarts the primary until its node has begun the stop, and returns the request's ID.
  private mutating func beginRestart() throws -> UInt64 {
    try start()
    try commit(.databaseChange("shop", .restart(nodes: ["a"])))
    for host in 0...1 { confirm(on: host) }
    try #require(hasStopped)
    return state.appliedIndex
  }

  @Test(
    "a switchover that overtakes a restart keeps its hold until the new primary is open",
    arguments: [false, true])
  mutating func switchoverDuringRestart(isDownAlready: Bool) throws {
    let request = try beginRestart()
    if isDownAlready { see(.stopped, on: 0) { $0.completedRequest = request } }
    try commit(.promote(database: "shop"))
    #expect(held == [["web"], ["web"]])
    see(.stopped, on: 0) { $0.completedRequest = request }
    settle(after: .seconds(5))
    #expect(held == [["web"], ["web"]])
    try take(.stopped(from: "a", to: "b", at: LSN(1)), .promoting(primary: "b", from: "a"))
    settle(after: .seconds(5))
    #expect(held == [["web"], ["web"]])
    see(Self.primary, on: 1)
    hosts[0].delaysBalancing = true
    try take(.solo(primary: "b"))
    #expect(held == [["web"], nil])
    for id in hosts[0].delayed { _ = hosts[0].reconciler.finish(id, .done, at: now) }
    settle()
    #expect(held == [nil, nil])
  }

  @Test("a primary that is back from its restart is stopped for a switchover only under a new hold")
  mutating func switchoverAfterRestart() throws {
    let request = try beginRestart()
    see(.busy(.unknown), on: 0) { $0.completedRequest = request }
    try commit(.promote(database: "shop"))
    #expect(held == [["web"], ["web"]])
    hosts[0].steps = []
    see(Self.primary, on: 0) { $0.completedRequest = request }
    #expect(!hasStopped)
    for host in 0...1 { confirm(on: host) }
    #expect(hasStopped && held == [["web"], ["web"]])
  }

  @Test("a failover during a restart keeps its hold until the new primary is open")
  mutating func failoverDuringRestart() throws {
    let request = try beginRestart()
    see(.stopped, on: 0) { $0.completedRequest = request }
    try take(.promoting(primary: "b", from: "a"))
    settle(after: .seconds(5))
    #expect(held == [["web"], ["web"]])
    see(Self.primary, on: 1)
    try take(.solo(primary: "b"))
    #expect(held == [nil, nil])
  }

  @Test("a restart of the secondary does not displace the hold of a switchover")
  mutating func secondaryDuringSwitchover() throws {
    try start()
    try commit(.databaseChange("shop", .restart(nodes: ["b"])))
    try commit(.promote(database: "shop"))
    for host in 0...1 { confirm(on: host) }
    #expect(hasStopped && held == [["web"], ["web"]] && !hosts[1].steps.contains(.stop))
  }

  @Test("a restart of the secondary does not hold the primary's clients")
  mutating func secondary() throws {
    try start()
    try commit(.databaseChange("shop", .restart(nodes: ["b"])))
    for host in 0...1 { confirm(on: host) }
    #expect(hosts[1].steps.contains(.stop) && held == [[], []])
    #expect(hosts[0].settings.hold?.closed.map(\.isReplica) == [true])
  }

  @Test("the label overrides the observed connections")
  mutating func labels() throws {
    try start(labels: ["web": "false", "proxy": "true"])
    try commit(.promote(database: "shop"))
    confirm(on: 0)
    #expect(held == [["proxy"], ["proxy"]])
  }
}
