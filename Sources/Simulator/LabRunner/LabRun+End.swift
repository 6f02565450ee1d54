import APIDocuments
import Cluster
import Foundation
import Simulation
import Synchronization
import Timing

// MARK: After the last step

extension LabRun {
  private var expected: [Scenario.Goal] { scenario.eventually?.goals ?? [] }

  func converge() throws(Finding) {
    guard let eventually = scenario.eventually else { return }
    let began = observer.now
    let undoesRequests = scenario.allowsMisses || scenario.load.mix.contains { $0.kind == .drain }
    var reason: String?
    let hasConverged = try pass(until: began + eventually.within.inSeconds, every: 0.4) {
      reason = (undoesRequests ? undoRequests() : nil) ?? goals.shortfall(of: expected) ?? visitorShortfall
      return reason == nil
    }
    guard hasConverged else {
      throw Finding(
        .convergence,
        "not healthy \(eventually.within.milliseconds / 1_000) s after the faults ended: \(reason ?? "")")
    }
    if expected.contains(.desiredIsActual) { clients.history.withLock { $0.converged = observer.now } }
    try stayHealthy()
    if expected.contains(.freshIntent) { try askEverywhere() }
    if expected.contains(.freshRow), scenario.start == .settled { try awaitRow() }
  }

  /// Ends drains, holds and pauses, also of rollouts, retrying like an operator. Returns a request that is not applied yet.
  private func undoRequests() -> String? {
    guard let status = goals.currentStatus() else { return nil }
    var requests = status.nodes.filter { $0.availability == "drained" }.map {
      Request.setDrained(false, $0.name)
    }
    requests += status.databases.filter { $0.paused == true }.map {
      Request(.resumeDatabase($0.name), disruption: $0.name == workload.login.name ? .resume : .none)
    }
    requests += (status.heldStacks ?? []).map { Request(.hold(HoldOrder(stack: $0, held: false))) }
    let own = status.services.filter { $0.name.hasPrefix("\(workload.service.stack)/") }
    if own.contains(where: { $0.rollout?.phase == .paused }) { requests.append(clients.deployment { _ in }) }
    for request in requests { clients.submit(request, at: status.leader?.name ?? .c, with: goals.api) }
    return requests.first.map { "`\($0.summary)` is not applied" }
  }

  private var visitorShortfall: String? {
    guard expected.contains(.desiredIsActual), scenario.start == .settled,
      clients.desired.withLock({ $0.release.replicas > 0 })
    else { return nil }
    let visits = clients.history.withLock { Array($0.visits.suffix(100)) }
    for zone in Zone.data {
      let own = visits.filter { $0.zone == zone }.suffix(3)
      if let error = own.isEmpty ? "no answer" : own.compactMap(\.error).last {
        return "visitors of \(zone): \(error)"
      }
    }
    return nil
  }

  /// One election is allowed, for leadership may still move to the witness.
  private func stayHealthy() throws(Finding) {
    let before = observer.read { $0.counters }
    try pass(until: observer.now + 3)
    let since = observer.read { $0.counters } - before
    let moves = since[.failovers] + since[.switchovers] + since[.clones]
    guard since[.elections] > 1 || moves > 0 else { return }
    throw Finding(
      .convergence,
      "after the cluster was healthy again, there were \(since[.elections]) elections, and the database moved or was "
        + "copied \(moves) times")
  }

  private func askEverywhere() throws(Finding) {
    for zone in goals.members {
      guard clients.submit(CounterStack.deployment(replicas: zone.index), at: zone, with: goals.api),
        clients.read(at: zone, with: goals.api)
      else {
        let error = clients.history.withLock { $0.calls.last { $0.zone == zone }?.error } ?? ""
        throw Finding(.convergence, "after the faults ended, a request at \(zone) fails: \(error)")
      }
    }
  }

  private func awaitRow() throws(Finding) {
    let since = observer.now
    let databases = goals.currentStatus()?.databases.map(\.name) ?? [workload.login.name]
    let isWritten = try pass(until: since + 3) {
      let writes = clients.history.withLock { $0.writes.suffix(100) }
      return Set(writes.filter { $0.sent >= since && $0.timeline != nil }.map(\.database)).isSuperset(
        of: databases)
    }
    guard isWritten else {
      throw Finding(.convergence, "after the faults ended, a database acknowledges no row")
    }
  }

  var isIntact: Bool {
    guard faults.wiped.isEmpty, let status = goals.currentStatus() else { return false }
    return status.nodes.allSatisfy { $0.availability != "drained" }
      && status.database(workload.login.name)?.paused != true
  }

  // MARK: Checks

  var checks: ClientChecks {
    var history = clients.history.withLock { $0 }
    history.disturbances = faults.disturbances
    history.tasks = taskEvents
    history.log = observer.read { $0.log }
    var limits = workload.limits
    let database = workload.stack(clients.desired.withLock { $0.release }).databases.first
    // With an outside probe, a primary waits until that could have failed.
    limits.relaxAfter = max(database?.relaxAfter?.inSeconds ?? .infinity, lab.layout.hasOutside ? 3.5 : 0)
    // Managers that begin cold found a new cluster.
    let tolerances = scenario.tolerances + (scenario.start == .cold ? [Tolerance.standard.duration] : [])
    limits.extraTolerance = tolerances.map { Tolerance($0).extending(.zero).inSeconds }.max() ?? 0
    return ClientChecks(history: history, limits: limits)
  }

  /// The lines of `deploy/lab.d/probe/run`.
  var taskEvents: [ClientHistory.TaskEvent] {
    lines(in: "tasks").compactMap { words in
      guard words.count == 6, let time = Double(words[0]), let zone = Zone(rawValue: words[2]) else {
        return nil
      }
      // A task's name ends with its id.
      let task = String(words[5].split(separator: ".").last ?? "")
      return .init(
        time: time - origin, event: words[1], zone: zone, service: words[3], slot: words[4], task: task)
    }
  }

  var cronEvents: [ClientHistory.TaskEvent] { taskEvents.filter { $0.service == ExampleStack.cron.service } }

  func dueTimes(that state: String) -> UInt64 {
    UInt64(goals.jobRecords()?.filter { $0.state == state }.flatMap(\.dueTimes).count ?? 0)
  }

  func checkCronJob() -> [Finding] {
    guard let overlap = scenario.cron, scenario.start == .settled else { return [] }
    let events = cronEvents
    let now = Int64(Date().timeIntervalSince1970)
    guard let records = goals.jobRecords() else {
      return [Finding(.jobRuns, "the job's history cannot be read")]
    }
    clients.history.withLock { $0.jobRecords = records }
    let checks = JobChecks(records: records, events: events, skipsRunning: overlap == .skipRunning, now: now)
    return checks.finding.map { [$0] } ?? []
  }

  func awaitFreshPages() -> [Finding] {
    guard expected.contains(.allPurged), expected.contains(.desiredIsActual) else { return [] }
    let now = observer.now
    var finding: Finding?
    do {
      try pass(until: now + max(20, workload.limits.recovery), every: 0.2) {
        finding = checks.pageNotSeenFresh(purgedBy: now)
        return finding == nil
      }
    } catch {
      finding = error
    }
    return finding.map { [$0] } ?? []
  }

  /// Each primary must have every acknowledged row, and with the goal `one-primary` the secondary too.
  func checkStoredData() -> [Finding] {
    guard scenario.start == .settled else { return [] }
    let checks = checks
    var findings: [Finding] = []
    let servers = (goals.currentStatus()?.databases.map(\.name) ?? [workload.login.name]).flatMap { name in
      observer.members(of: name).prefix(expected.contains(.onePrimary) ? 2 : 1).map { (name, $0) }
    }
    for (name, zone) in servers {
      var finding: Finding?
      // A secondary replays a moment after it has flushed.
      _ = try? pass(until: observer.now + (findings.isEmpty ? 10 : 0), every: 0.5) {
        let rows = goals.query("SELECT id FROM \(Clients.table)", in: name, at: zone, seconds: 10)
        finding =
          if let rows {
            checks.lostRows(stored: Set(rows.compactMap { Int($0) }), of: name, on: zone)
          } else {
            Finding(.convergence, "the rows of \(name) in \(zone) cannot be read")
          }
        return finding == nil
      }
      if let finding { findings.append(finding) }
    }
    let client = HTTPClient(isCancelled: lab.options.isInterrupted)
    workload.prepare(client)
    do {
      let lost = try workload.lostChanges(of: checks.history.pages.map(\.path), with: client)
      if let first = lost.first {
        findings.append(
          Finding(.noLostRow, "\(lost.count) acknowledged edits are lost, such as that of \(first)"))
      }
    } catch {
      findings.append(error)
    }
    return findings
  }

  /// Checks the primary's rows for a run that has not converged: its secondary may lag, and its primary may
  /// be down or still replaying.
  func checkRowsOfPrimary() -> [Finding] {
    guard scenario.start == .settled, !lab.options.isInterrupted(), let zone = observer.databaseMembers.first,
      goals.query("SELECT pg_is_in_recovery()", at: zone) == ["f"],
      let rows = goals.query("SELECT id FROM \(Clients.table)", at: zone, seconds: 10)
    else { return [] }
    return checks.lostRows(stored: Set(rows.compactMap { Int($0) }), of: workload.login.name, on: zone).map {
      [$0]
    } ?? []
  }

  /// `linearizable(intents)` is checked in every run.
  func checkExpectations() -> [Finding] {
    var findings: [Finding] = []
    if scenario.expect.contains(.noRestart), case let starts = value(of: .counter(.starts)), starts > 0 {
      findings.append(Finding(.convergence, "\(starts) containers were started"))
    }
    if scenario.expect.contains(.noHalt), value(of: .counter(.halts)) > 0 {
      findings.append(Finding(.noHalt, "a manager halted"))
    }
    for bound in scenario.reach {
      let actual = value(of: bound.measure)
      guard !bound.holds(for: actual) else { continue }
      findings.append(
        Finding(
          .convergence,
          "reach: \(bound.measure.text) is \(actual), not \(bound.relation.rawValue)\(bound.value)"))
    }
    return findings
  }

  func summary(_ checks: ClientChecks) -> String {
    let history = checks.history
    let outage = checks.outages.map { $0.upperBound - $0.lowerBound }.max() ?? 0
    let gap = checks.writeGaps.map { $0.upperBound - $0.lowerBound }.max() ?? 0
    let counters = history.log.counters
    let shown: [Scenario.Measure.Counter] = [
      .backups, .drills, .restores, .copies, .volumeBackups, .volumeRestores, .jointRestores, .moves,
    ]
    let operations = shown.filter { counters[$0] != 0 }.map { "\($0.rawValue)=\(counters[$0] ?? 0)" }
    let parts = [
      "\(checks.acknowledgedRows) rows", "\(history.calls.count) API calls",
      "\(history.pages.count(where: \.isPurged)) pages purged (stale up to \((history.staleReads.map(\.age).max() ?? 0).tenths) s)",
      "\(history.visits.count { $0.error != nil }) of \(history.visits.count) requests failed",
      "longest outage \(outage.tenths) s", "longest gap in writes \(gap.tenths) s",
    ]
    return (parts + (history.files.isEmpty ? [] : ["\(history.files.count) files"]) + operations).joined(
      separator: ", ")
  }
}
