package import APIDocuments
package import Cluster
import Manager
import Timing

extension ViewReader {
  func databases(ofStack stack: String? = nil) -> [DatabaseStatus] {
    state.databases.values.filter { stack == nil || $0.stack == stack }.map(status(of:))
  }

  /// The latest fresh observation of a node's database server.
  package func observation(of database: String, on node: String) -> DatabaseObservation? {
    freshReport(of: node)?.databases.first { $0.database == database }
  }

  private func status(of database: Database) -> DatabaseStatus {
    let name = database.specification.name
    let parts = database.mode.parts
    var status = DatabaseStatus(
      name: name, stack: database.stack, zones: database.specification.zones, mode: parts.name,
      summary: database.mode.summary,
      primary: database.primary, secondary: parts.secondary, epoch: database.epoch,
      writable: isWritable(database), replicated: parts.name == .sync,
      servers: servers(of: database), paused: database.isPaused,
      parameterChange: database.parameterChange.map {
        .init(
          id: $0.id, state: $0.rejection == nil ? .validating : .rejected,
          reason: $0.rejection.map { disclose($0, ofStack: database.stack) })
      },
      request: database.request.map { .init(id: $0.id, kind: $0.kind.name, nodes: $0.nodes) })
    if case .syncing(let primary, let secondary) = database.mode,
      isStalled(name, between: [primary, secondary])
    {
      status.summary = "on \(primary), \(secondary) stalled"
    }
    if !status.writable, servingPrimary(of: database).map(isUnheard) == true { status.primaryUnheard = true }
    if let text = heldRequests(of: name) { status.summary += "; \(text)" }
    if status.promotionObstacle != nil { status.replicated = false }
    if case .conflict = database.condition { status.replicated = false }
    if database.specification.zones.count > 1, state.nodes.hasOneManager { status.awaitsSecondMachine = true }
    status.port = database.specification.port
    if let seen = database.members.first.flatMap({ observation(of: name, on: $0) }),
      !seen.isSetUp(for: database.specification)
    {
      status.awaitsSetup = true
      status.setupFailure = seen.setupFailure(for: database.specification).map {
        disclose($0, ofStack: database.stack)
      }
    }
    if let loaded = database.primary.flatMap({ observation(of: name, on: $0)?.parameterFingerprint }),
      loaded != database.specification.parameterFingerprint
    {
      status.awaitsReload = true
    }
    status.relocation = relocation(of: database)
    if let nodes = status.relocation?.nodes {
      status.summary += "; leaving " + nodes.joined(separator: " and ")
    }
    status.upgrade = database.upgrade.map(DatabaseUpgradeStatus.init)
    status.vacuumStartedMilliseconds = database.vacuum.map { $0.startedAt &* 1_000 }
    status.vacuumFinishedMilliseconds = database.vacuum?.finishedAt.map { $0 &* 1_000 }
    status.backup = backupStatus(of: database)
    status.runningCopy = database.backups.run?.request.source == nil ? nil : run(of: database)
    status.lastRestore = database.backups.lastRestore?.status
    if let text = status.lastRestore?.message {
      status.lastRestore?.message = disclose(FailureText(text), ofStack: database.stack)
    }
    return status
  }

  private func relocation(of database: Database) -> DatabaseStatus.Relocation? {
    let leaving = database.members.filter { state.nodes[$0].map(database.belongs(on:)) == false }
    if case .blocked(let reason) = database.relocation(among: state.nodes) {
      return .init(nodes: leaving, obstacle: reason)
    }
    guard leaving.isEmpty else { return .init(nodes: leaving) }
    // The log is ahead of the servers.
    guard let former = database.releasedNode(among: state.nodes), let primary = database.primary else {
      return nil
    }
    let name = database.specification.name
    let isHeld = observation(of: name, on: primary)?.primary.map {
      $0.hasSlot || $0.synchronousStandby != nil
    }
    let runs = !database.isPaused && observation(of: name, on: former)?.follower != nil
    return isHeld == true || runs ? .init(nodes: [former]) : nil
  }

  /// The leader has noted a stall, or the path between the copies drops large packets.
  private func isStalled(_ database: String, between copies: [String]) -> Bool {
    state.nodes.keys.contains { node in
      (freshReport(of: node)?.problems ?? []).contains { problem in
        switch problem.code {
        case .databaseReplicationStalled: problem.subject == database
        case .packetsDropped: copies.contains(node) && copies.contains(problem.subject ?? "")
        default: false
        }
      }
    }
  }

  /// The text about held requests, or nil unless a planned stop holds requests.
  private func heldRequests(of database: String) -> String? {
    let holds = state.nodes.keys.flatMap { freshReport(of: $0)?.holds.holds ?? [] }
      .filter { $0.stop.database == database }
    let services = Set(holds.flatMap(\.services))
    guard !services.isEmpty else { return nil }
    return "holding requests to " + services.sorted().map(\.description).joined(separator: ", ")
      + holds.exceptions
  }

  /// The primary, or the old primary of a switchover for as long as it waits for its successor's replay or its
  /// clients' requests.
  package func servingPrimary(of database: Database) -> String? {
    guard case .switching(let from, let to) = database.mode else { return database.primary }
    if !state.hasActiveNetwork, observation(of: database.specification.name, on: to)?.delaysSwitchover == true
    {
      return from
    }
    // The announcement follows the log entry by a moment, in which the server has not begun to stop.
    guard state.hasActiveNetwork, let stops = freshReport(of: from)?.holds.stops else { return nil }
    let isStopping = stops.contains { $0.id.database == database.specification.name && $0.phase == .stopping }
    return isStopping ? nil : from
  }

  private func isWritable(_ database: Database) -> Bool {
    guard let primary = servingPrimary(of: database), !mayHaveBeenReplaced(database) || isFollowed(database)
    else { return false }
    let name = database.specification.name
    if let own = observation(of: name, on: primary) {
      return own.takesWrites && !own.findings.contains { $0.kind == .closed }
    }
    // Postgres keeps running while its manager restarts.
    return database.mode.parts.secondary.flatMap { observation(of: name, on: $0) }?.reachesPrimary == true
  }

  /// Whether both copies have just reported, and the only possible successor still follows the primary. Writes then
  /// succeed even if the managers have no leader, as when their own disks hang.
  private func isFollowed(_ database: Database) -> Bool {
    guard view.isCurrent, case .sync(let primary, let secondary) = database.mode else { return false }
    let heard = view.reports.filter { $0.age < .seconds(1) }.map(\.report.description.name)
    let seen = observation(of: database.specification.name, on: secondary)
    return heard.contains(primary) && heard.contains(secondary) && seen?.reachesPrimary == true
  }

  /// Whether another node may be the primary by now, without this view showing it.
  package func mayHaveBeenReplaced(_ database: Database) -> Bool {
    guard view.isCurrent else { return true }
    // After a heal, reports may arrive before the log entries that this manager has missed.
    let hasSuccessor = database.members.contains { node in
      guard node != database.primary, let seen = observation(of: database.specification.name, on: node) else {
        return false
      }
      return seen.primary != nil && seen.epoch > database.epoch
    }
    // A secondary is added only with the primary's help, so a node knows when its own server has none.
    let isOnlyCopy = database.mode.parts.secondary == nil && database.primary == view.node
    return hasSuccessor || (!isCurrent && !isOnlyCopy)
  }

  /// The answer to `GET /v1/databases/NAME/history`; nil if there is no such database.
  package func history(ofDatabase name: String) -> DatabaseHistory? {
    guard let database = state.databases[name] else { return nil }
    return DatabaseHistory(
      appliedIndex: state.appliedIndex, answeredBy: view.node, isCurrent: isCurrent,
      unconfirmedMilliseconds: view.unconfirmedFor.milliseconds,
      transitions: database.transitions.map {
        .init(
          index: $0.index, wallClockMilliseconds: $0.wallClockMilliseconds, epoch: $0.epoch,
          mode: $0.mode.parts.name, summary: $0.mode.summary, reason: $0.reason?.description)
      })
  }

  var removals: [ProgressReport.Removal] {
    state.removedDatabases.compactMap { name, removed in
      let nodes = state.nodes.keys.filter {
        observation(of: name, on: $0).map(removed.isPresent(in:)) == true
      }
      return nodes.isEmpty ? nil : .init(database: name, nodes: nodes)
    }
  }

  private func servers(of database: Database) -> [DatabaseStatus.Server] {
    let name = database.specification.name
    let end = database.primary.flatMap { observation(of: name, on: $0)?.primary?.position }
    return database.members.sorted().compactMap { node in
      guard let seen = observation(of: name, on: node) else { return nil }
      var status = server(seen, on: node, end: end)
      let found = findings(of: database, seen, on: node)
      status.findings =
        found.isEmpty
        ? nil : found.map { .init(kind: .init(rawValue: $0.kind.rawValue), message: $0.message.encoded) }
      let incidents = incidents(of: database, seen, on: node)
      status.incidents =
        incidents.isEmpty ? nil : incidents.map { .init(code: $0.code, message: $0.message.encoded) }
      if node == database.mode.parts.secondary {
        status.promotionObstacle = promotionObstacle(of: database, seen, on: node)
        if seen.delaysSwitchover { status.delaysSwitchover = true }
      }
      return status
    }
  }

  /// Why the secondary does not count as in sync, if a reason is known.
  package func promotionObstacle(of database: Database, _ seen: DatabaseObservation, on node: String)
    -> String?
  {
    let primary = database.primary.flatMap { observation(of: database.specification.name, on: $0) }
    if let primary, let missing = seen.missingDependencies(unlike: primary).first {
      return "its machine lacks \(missing)"
    }
    guard seen.isUnproven, database.completeCopies.contains(node) else { return seen.promotionObstacle }
    // Only the log's record counts here: a report of the primary is often newer than the secondary's.
    var copies = DatabaseCopies(database)
    copies.add(seen, on: node)
    let obstacle = copies.verdict(on: node, as: .successor).obstacle
    return seen.promotionObstacle ?? (obstacle?.isBehind == true ? obstacle?.description : nil)
  }

  private func server(
    _ observation: DatabaseObservation, on node: String, end: LSN?
  ) -> DatabaseStatus.Server {
    var server = DatabaseStatus.Server(node: node, role: .stopped, timeline: observation.timeline)
    server.health = observation.health.name
    server.fenced = observation.isFenced
    server.pendingRestart = observation.pendingRestart
    server.warnings = observation.warnings
    server.completedRequest = observation.completedRequest
    if !observation.maintenance.installed.isEmpty {
      server.version = observation.maintenance.version == 0 ? nil : observation.maintenance.version
      server.installedVersions = observation.maintenance.installed
      server.keptVersions = observation.maintenance.kept.map(\.version)
    }
    switch observation.server {
    case .stopped: break
    case .busy: server.role = .busy
    case .primary(let primary):
      server.role = .primary
      server.position = primary.position.description
    case .standby(let follower):
      server.role = .standby
      server.position = follower.replayed.description
      server.streaming = follower.isStreaming
      server.lagBytes = end.map { follower.replayed.lag(behind: $0) }
    }
    return server
  }
}

extension LSN {
  /// Bytes from here to a later position; 0 when it is not later.
  package func lag(behind end: LSN) -> UInt64 { end.rawValue > rawValue ? end.rawValue - rawValue : 0 }
}

extension DatabaseObservation {
  package var timeline: UInt64? { contents?.timeline }

  /// Whether the server runs as a primary. If it is too overloaded to answer, its data directory decides.
  package var runsAsPrimary: Bool { isTooOverloadedToTell ? contents?.role == .primary : primary != nil }

  package var isTooOverloadedToTell: Bool { isBusy && health == .overloaded }

  /// An overloaded primary counts: its sessions commit, and a load balancer must not close them.
  package var takesWrites: Bool {
    runsAsPrimary && !isFenced && !isStopping && (health == .healthy || health == .overloaded)
  }
}

extension DatabaseObservation.Health {
  /// The name in the API.
  package var name: DatabaseStatus.Server.Health {
    switch self {
    case .healthy: .healthy
    case .overloaded: .overloaded
    case .hung: .hung
    case .diskFull: .diskFull
    case .damaged: .damaged
    }
  }
}

extension DatabaseRequest.Kind {
  /// The name in the API.
  fileprivate var name: DatabaseStatus.Request.Kind {
    switch self {
    case .restart: .restart
    case .reinit: .reinit
    }
  }
}

extension Database.Mode {
  /// The mode's name in the API, and the current or designated secondary.
  package var parts: (name: DatabaseStatus.Mode, secondary: String?) {
    switch self {
    case .waiting: (.waiting, nil)
    case .initializing: (.initializing, nil)
    case .solo: (.solo, nil)
    case .syncing(_, let secondary): (.syncing, secondary)
    case .sync(_, let secondary): (.sync, secondary)
    case .switching(_, let to): (.switching, to)
    case .stopped(_, let to, _): (.stopped, to)
    case .promoting, .abandoning: (.promoting, nil)
    }
  }
}
