import APIDocuments
import Cluster
import ServerSupport
import Testing

@Suite("Alert rules")
struct AlertRulesTests {
  private static let day: Int64 = 86_400_000

  private var status = ClusterStatus(
    cluster: "c1", answeredBy: "c", isCurrent: true, unconfirmedMilliseconds: 0, term: 1, commitIndex: 1,
    appliedIndex: 1,
    managers: [],
    nodes: ["a", "b", "c"].map {
      .init(
        name: $0, zone: $0, address: "", availability: .active, health: .ready, reportAgeMilliseconds: 0,
        problems: [], version: "")
    }, stacks: ["shop"], services: [.init(name: "shop/web", desired: 2, serving: 2, converged: true)],
    databases: [
      DatabaseStatus(
        name: "db", stack: "shop", zones: ["a", "b"], mode: .sync, summary: "", primary: "a", secondary: "b",
        epoch: 1,
        writable: true, replicated: true, servers: [])
    ], caches: [], problems: [])
  private var nodes = ["a", "b", "c"].map { NodeMonitoring(node: $0, zone: $0) }
  private var causes: [String: DatabaseTransition] = [:]
  private var open: Set<String> = []
  private var starting: Set<String> = []

  /// Of the problems that the test has set, and those of the databases and the measurements.
  private var all: [Finding] {
    var status = status
    let found =
      status.databases.flatMap { DatabaseDiagnosis($0, isCurrent: true).problems }
      + Measurements(nodes, status: status, now: 1_000 * Self.day).problems
    status.problemDetails =
      found.map { ProblemDetail($0, cause: nil, nextStep: "") } + (status.problemDetails ?? [])
    return AlertRules(status: status, losses: causes, starting: starting, open: open).findings
  }

  /// Without those that wait for minutes.
  private var findings: [Finding] { all.filter { $0.holdMilliseconds < 60_000 } }

  private mutating func show(_ problems: Problem...) {
    status.problemDetails = problems.map { ProblemDetail($0, cause: nil, nextStep: "") }
  }

  @Test("every problem but a fallback that has worked can alert, and a critical one within a minute")
  mutating func everyCode() {
    for (code, name) in ProblemCode.names where !code.isAdvisory && code != .fallbackUsed {
      show(Problem(code, "text", subject: "subject", node: "a"))
      // A rehearsal notifies nobody.
      #expect(all.count == (code == .recoveryUnconfirmed ? 0 : 1), "\(name)")
      #expect(code.severity != .critical || findings.count == 1, "\(name)")
    }
  }

  private mutating func degrade(_ mode: Database.Mode, _ reason: DatabaseTransition.Reason, primary: String) {
    causes["db"] = DatabaseTransition(
      index: 9, wallClockMilliseconds: 0, epoch: 2, mode: mode, reason: reason)
    status.databases[0].primary = primary
    status.databases[0].secondary = nil
    status.databases[0].replicated = false
  }

  private mutating func fail(slot: Int = 1, outOfMemory: Bool = false, age: Int64 = 0) {
    var failure = NodeMonitoring.TaskFailure(service: "shop/web", slot: slot, revision: 1)
    failure.isOutOfMemory = outOfMemory
    failure.ageMilliseconds = age
    nodes[1].failures.append(failure)
  }

  @Test("a service's kills are a problem if they repeat on any nodes, and a server's or a machine's at once")
  mutating func disruptions() {
    func once(_ kind: NodeMonitoring.Disruption.Kind, _ holder: NodeMonitoring.Holder)
      -> NodeMonitoring.Disruption
    {
      .init(kind, holder: holder, count: 1, ageMilliseconds: 600_000)
    }
    nodes[0].disruptions = [once(.memoryKill, .init(service: "shop/web"))]
    #expect(findings.isEmpty)
    nodes[1].disruptions = nodes[0].disruptions
    fail(outOfMemory: true)
    #expect(
      findings.map(\.summary) == [
        "the kernel has killed 2 processes of shop/web on nodes a, b in the last hour: out of memory"
      ])
    nodes[2].disruptions = [once(.memoryKill, .machine), once(.restart, .init(server: "haproxy"))]
    #expect(
      findings.map(\.key) == ["out_of_memory::shop/web", "out_of_memory:c:", "server_restarted:c:haproxy"])
    #expect(findings.allSatisfy { $0.severity == .advice })
  }

  @Test("a limit is a problem from 90%, and inodes are judged as space is")
  mutating func limits() {
    nodes[0].limits = [
      .init(.openFiles, holder: .init(server: "haproxy"), used: 90, limit: 100),
      .init(.threads, holder: .machine, used: 89, limit: 100),
    ]
    nodes[1].disks = ["postgres", "docker"].map { .init(use: $0, freeBytes: 50, sizeBytes: 100) }
    nodes[1].disks[0].freeInodes = 9
    nodes[1].disks[0].inodes = 100
    #expect(
      findings.map(\.summary) == [
        "a process of haproxy on node a has 90 of at most 100 open files",
        "the disk of postgres on node b has 9 of 100 inodes free",
      ])
  }

  @Test("a clock that is over 30 s from the median is a problem of its node, and an older node has none")
  mutating func clocks() {
    let now = 1_000 * Self.day
    nodes[0].wallClockMilliseconds = now
    nodes[1].wallClockMilliseconds = now + 29_000
    #expect(all.isEmpty)
    for (offset, direction) in [(Self.day, "ahead of"), (-Self.day, "behind")] {
      nodes[2].wallClockMilliseconds = now + offset
      #expect(all.map(\.key) == ["clock_wrong:c:c"])
      #expect(all.allSatisfy { $0.summary.hasSuffix("\(direction) that of nodes a, b") })
    }
  }

  @Test("an overdue backup and a backup's warning have alerts of their own")
  mutating func overdueBackup() {
    var backup = BackupStatus(repository: "/backups")
    backup.overdue = "late"
    backup.lastGoodBackup = .init(
      id: 1, node: "a", startedMilliseconds: 0, endedMilliseconds: 0, outcome: .succeeded, message: "")
    backup.lastGoodBackup?.warnings = ["flaw"]
    status.databases[0].backup = backup
    #expect(all.map(\.kind) == ["backup_overdue", "backup_warning"])
  }

  @Test("a volume with other data and split volumes open alerts")
  mutating func volumes() {
    status.problemDetails = [Problem(.volumeMismatch, ""), Problem(.volumesSplit, "")].map {
      ProblemDetail($0, cause: nil, nextStep: "")
    }
    #expect(findings.map(\.kind) == ["volume_mismatch", "volumes_split"])
  }

  @Test("a host's problems are one alert for each kind and node")
  mutating func hostProblems() {
    status.problemDetails = [
      Problem(.dockerNetworkMissing, "rules", node: "a"), Problem(.hostUnfit, "route", node: "a"),
      Problem(.hostKeepsChanging, "", node: "b"), Problem(.packetsDropped, "", subject: "b", node: "a"),
      Problem(.nodeCertificateInvalid, "", subject: "c", node: "c"), Problem(.databaseReplicationStalled, ""),
      Problem(.fallbackUsed, ""),
    ].map { ProblemDetail($0, cause: nil, nextStep: "") }
    #expect(
      findings.map(\.kind) == [
        "host_changed", "host_changed", "packets_dropped", "node_rejected", "replication_stalled",
      ])
  }

  @Test("a failover's alert names a service that is down with the node")
  mutating func failoverWithOutage() {
    degrade(.promoting(primary: "b", from: "a"), .primaryLost, primary: "b")
    let lost = Problem(.nodeLost, "node a is lost", subject: "a", node: "a")
    let effects = [
      Problem(.databaseWritesBlocked, "writes wait", subject: "db"),
      Problem(.serviceDown, "service shop/web is down", subject: "shop/web"),
    ]
    // The database's own problem comes first.
    status.problemDetails =
      [ProblemDetail(lost, cause: nil, nextStep: "")]
      + effects.map { ProblemDetail($0, cause: 1, nextStep: "") }
    #expect(
      findings.first { $0.key == "node:a" }?.summary
        == "node a in zone a is unreachable; database db failed over from a to b and has no second copy; "
        + "service shop/web is down")
  }

  @Test("a cut of the primary's zone is one incident, from the failover until the copy has caught up")
  mutating func zoneCut() {
    #expect(findings.isEmpty)
    degrade(.promoting(primary: "b", from: "a"), .primaryLost, primary: "b")
    #expect(
      findings.map(\.summary) == [
        "node a in zone a is unreachable; database db failed over from a to b and has no second copy"
      ])
    open = ["node:a"]
    for health in [ClusterStatus.Node.Health.lost, .ready] {
      status.nodes[0].health = health
      #expect(findings.map(\.key) == ["node:a"])
    }
    status.databases[0].replicated = true
    #expect(findings.isEmpty)
  }

  @Test("each kind of a server's findings is one alert for its database")
  mutating func serverFindings() {
    status.databases[0].servers = ["a", "b"].map { node in
      var server = DatabaseStatus.Server(node: node, role: .primary)
      server.findings = ServerFinding.Kind.allCases.map {
        .init(kind: .init(rawValue: $0.rawValue), message: $0.rawValue)
      }
      return server
    }
    // Lag and drift count only after a minute.
    let atOnce = ServerFinding.Kind.allCases.filter { $0 != .lag && $0 != .drift }
    #expect(findings.map(\.key) == atOnce.map { "\($0.rawValue):db" })
    #expect(
      findings.allSatisfy {
        $0.kind == "database_unsafe" && $0.summary == "database db on a: \($0.key.dropLast(3))"
      })
  }

  @Test("a broken data path is one alert for its node, unless that is drained")
  mutating func dataPath() {
    show(
      Problem(.dataPathBroken, "node a: name", node: "a"), Problem(.dataPathBroken, "node a: peer", node: "a")
    )
    #expect(
      findings.map { [$0.key, $0.kind, $0.summary] } == [["path:a", "data_path_broken", "node a: name"]])
    status.nodes[0].availability = .drained
    #expect(findings.isEmpty)
  }

  @Test("bad pages in a backup and a gap in the archive are alerts at once")
  mutating func backups() {
    status.databases[0].backup = BackupStatus(repository: "/backups")
    #expect(findings.isEmpty)
    status.databases[0].backup?.hasGap = true
    status.databases[0].backup?.gapReason = "the repository lacks the WAL file 1"
    #expect(findings.map(\.kind) == ["backup_failed"] && findings[0].summary.contains("lacks the WAL file 1"))
    status.databases[0].backup?.hasGap = false
    status.databases[0].backup?.backupWithBadPages = "20260104-020000F"
    #expect(findings.map(\.holdMilliseconds) == [0] && findings[0].summary.contains("wrong checksums"))
  }

  @Test("a server's crash is a failover, and a secondary's is lost redundancy unless its node is silent")
  mutating func servers() {
    degrade(.promoting(primary: "b", from: "a"), .primaryDown, primary: "b")
    #expect(
      findings.map(\.kind) == ["failover"] && findings[0].summary.hasSuffix("the primary's server is down"))
    degrade(.solo(primary: "a"), .secondaryLost, primary: "a")
    #expect(findings.map(\.kind) == ["redundancy_lost"])
    status.nodes[1].reportAgeMilliseconds = 1_500
    #expect(findings.map(\.key) == ["node:b"])
  }

  @Test("a failover blames only the old primary's node, and a move for the outside is one too")
  mutating func blame() {
    status.nodes[2].zone = "a"
    degrade(.promoting(primary: "b", from: "a"), .primaryLost, primary: "b")
    #expect(findings.map(\.key) == ["node:a"])
    degrade(.switching(from: "a", to: "b"), .outsideUnreachable, primary: "b")
    #expect(findings.map(\.kind) == ["failover"])
  }

  @Test("a site that has never been up has time to start")
  mutating func newSite() {
    for index in nodes.indices {
      nodes[index].probes = [.init(service: "shop/web", name: "home", url: "https://example.org")]
      nodes[index].probes[0].failure = "status 503"
      nodes[index].probes[0].isNew = true
    }
    #expect(findings.isEmpty)
  }

  @Test("errors wait only two minutes for another service's first start")
  mutating func guessedCause() {
    status.problemDetails = [
      ProblemDetail(Problem(.serviceDegraded, "", subject: "shop/worker"), cause: nil, nextStep: ""),
      ProblemDetail(Problem(.serviceErrors, "", subject: "shop/web"), cause: 0, nextStep: ""),
    ]
    let rules = AlertRules(status: status, losses: [:], starting: ["shop/worker"], open: [])
    #expect(rules.findings.map(\.holdMilliseconds) == [600_000, 120_000])
  }

  @Test("a drained node may be away")
  mutating func drained() {
    degrade(.solo(primary: "a"), .secondaryLost, primary: "a")
    status.nodes[1].availability = .drained
    status.nodes[1].health = .lost
    show(Problem(.nodeLost, "", subject: "b", node: "b"), Problem(.nodeDrained, "", subject: "b", node: "b"))
    #expect(findings.isEmpty)
  }

  @Test("a failing uptime check waits for a task that has left a drained node, but not for a dead one")
  mutating func uptimeDuringMove() {
    status.nodes[1].availability = .drained
    show(Problem(.serviceDown, "", subject: "shop/web"), Problem(.siteDown, "", subject: "shop/web"))
    #expect(findings.contains { $0.kind == "site_down" })
    starting = ["shop/web"]
    #expect(!findings.contains { $0.kind == "site_down" })
  }

  @Test("three failures of one slot are a crash loop, and an OOM kill is a finding beside it")
  mutating func crashes() {
    for slot in [1, 2, 2] { fail(slot: slot, age: 100_000) }
    fail(slot: 1)
    #expect(findings.isEmpty)
    fail(slot: 1)
    #expect(findings.map(\.kind) == ["crash_loop"])
    fail(outOfMemory: true)
    #expect(findings.map(\.kind) == ["crash_loop", "out_of_memory"])
    #expect(findings.last?.summary == "task 1 of shop/web on node b was killed: out of memory")
  }

  @Test("a crash loop opens an alert while that of earlier memory kills is open, and kills alone are no loop")
  mutating func crashesAfterKills() {
    var ledger = AlertLedger()
    nodes[1].disruptions = [
      .init(.memoryKill, holder: .init(service: "shop/web"), count: 3, ageMilliseconds: 0)
    ]
    for _ in 0..<3 { fail(outOfMemory: true) }
    let first = ledger.update(findings, at: 0)
    #expect(first.map(\.kind) == ["out_of_memory"] && findings.count == 1)
    nodes[1].failures = []
    for _ in 0..<3 { fail() }
    let second = ledger.update(findings, at: 600_000)
    #expect(second.map(\.kind) == ["crash_loop"])
    #expect(findings.map(\.kind) == ["crash_loop", "out_of_memory"])
  }

  @Test("an automatic rollback is an alert, and an operator's is none")
  mutating func rollback() {
    show(Problem(.rolloutRolledBack, "", subject: "shop/web"))
    status.services[0].rollout = RolloutStatus(
      phase: .rolledBack, from: 2, to: 1, failures: 1, reason: "exit code 1")
    #expect(findings.map(\.kind) == ["rollback"])
    status.services[0].rollout = RolloutStatus(Rollout(from: 2, to: 1, phase: .rollingBack(.requested)))
    #expect(findings.isEmpty)
  }

  @Test(
    "a site is down when most zones say so",
    arguments: [(1, "down from zone a"), (2, "down from zones a, b"), (3, "down for everyone")])
  mutating func site(failing: Int, summary: String) {
    for index in nodes.indices {
      nodes[index].probes = [.init(service: "shop/web", name: "home", url: "https://example.org")]
      nodes[index].probes[0].failure = index < failing ? "status 503" : nil
    }
    #expect(UptimeStatus.all(from: nodes).map(\.summary) == [summary])
    #expect(findings.map(\.summary) == (failing > 1 ? ["https://example.org is \(summary): status 503"] : []))
  }

  @Test("a job that hangs or keeps failing", arguments: [ProblemCode.jobOverrunning, .jobKeepsFailing])
  mutating func stuckJob(code: ProblemCode) {
    status.jobs = [JobStatus(name: "shop/pack", kind: .cron, skipRunning: true)]
    let problem = Problem(code, "job shop/pack: stuck", subject: "shop/pack")
    status.problemDetails = [ProblemDetail(problem, cause: nil, nextStep: "")]
    #expect(findings.map(\.summary) == [problem.message.summary])
  }

  @Test("failed jobs and backups, full disks and expiring certificates")
  mutating func others() {
    show(Problem(.jobFailed, "", subject: "shop/pack"))
    status.jobs = [JobStatus(name: "shop/pack", kind: .cron, skipRunning: true)]
    status.jobs?[0].last = .init(
      run: 1, trigger: .schedule, state: .failed, dueMilliseconds: 0, lastDueMilliseconds: 0, count: 1)
    status.databases[0].backup = BackupStatus(repository: "/backups")
    status.databases[0].backup?.lastBackup = .init(
      id: 1, node: "a", startedMilliseconds: 0, endedMilliseconds: 0, outcome: .failed,
      message: "the disk is full")
    nodes[0].disks = [
      .init(use: "manager", freeBytes: 9, sizeBytes: 100),
      .init(use: "docker", freeBytes: 11, sizeBytes: 100),
    ]
    nodes[1].certificateExpiresMilliseconds = 1_029 * Self.day
    nodes[2].certificateExpiresMilliseconds = 1_031 * Self.day
    #expect(findings.map(\.key) == ["backup:db", "disk:a:manager", "certificate:b", "job:shop/pack"])
  }
}
