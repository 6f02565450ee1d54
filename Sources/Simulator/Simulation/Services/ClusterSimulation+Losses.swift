import Cluster
import Manager
import Raft

// MARK: `Invariant.noLostRow` and `Invariant.acknowledgedDataIsKept`

/// The facts that decide whether a database may lose acknowledged rows. They come from the models and from
/// the drivers' observations in reports, never from the positions that the managers have concluded.
///
/// A row is named by the length of the WAL up to it, in the history that is acknowledged now.
struct LossLedger: Sendable {
  /// Every row that was acknowledged, in any history.
  var acknowledged: Set<WriteAheadLog.Mark> = []
  /// By machine and the position that its primary showed: the last row that was acknowledged then.
  var observed = SmallMap<Int, SortedMap<LSN, Int>>()
  /// By machine: the last row that its running manager has had a report of, and when it got it.
  var known = SmallMap<Int, [(row: Int, at: Instant)]>()
  /// The last row that the log must know of, and the one that it will if the leader goes on.
  var recorded = 0
  var due: (row: Int, term: Term, since: Instant)?
  /// The copies that lack acknowledged rows after a revert, by machine.
  var reverted: [Int: RevertedCopy] = [:]
  /// The epoch of the last takeover, and the machines whose servers it gave up and that have not followed since.
  var takeoverEpoch: UInt64 = 0
  var givenUp: Set<Int> = []
  /// The log's epoch, and the entry by which it had begun.
  var lastStep: (epoch: UInt64, index: Index) = (0, 0)
  /// A recovery has lost steps, so all servers count as given up until the recovered log's primary serves.
  var awaitsRecoveredPrimary = false

  struct RevertedCopy: Sendable {
    /// The WAL that the copy had before.
    var former: WriteAheadLog
    /// Whether the copy has returned to data that a restore has replaced.
    var predatesRestore: Bool
    /// Since when the leader has heard the copy and could not have known better.
    var blindSince: Instant?
    var isUndetectable = false
  }
}

/// The ledger of each database.
struct LossLedgers: Sendable {
  /// Whether the scenario has reverts, damage or takeovers. Without them no loss is ever excused.
  var isActive = false
  var hasReverted = false
  private var ledgers = [String: LossLedger]()

  subscript(database: String) -> LossLedger {
    get { ledgers[database] ?? LossLedger() }
    // Each acknowledged row would copy the set of all earlier ones.
    _modify { yield &ledgers[database, default: LossLedger()] }
  }
}

extension ClusterSimulation {
  /// Time for a manager to pass a position on to the leader, and for the leader to commit it.
  private static let positionTravelsWithin = Duration.seconds(1)
  private static let positionRecordedWithin = Duration.seconds(3)

  private func wal(of name: String, on index: Int) -> WriteAheadLog {
    machines[index].databases[name]?.wal ?? WriteAheadLog()
  }

  // MARK: The managers' knowledge

  mutating func noteObserved(_ seen: DatabaseObservation, on index: Int) {
    let name = seen.database
    // A report shows nothing of commits that wait for a standby which it does not list, and a position at the end of a
    // page may lie inside a record.
    guard let server = seen.primary else { return }
    let shown =
      server.synchronousStandby == nil
      ? server.position : server.standbys.first(where: \.isSynchronous)?.flushed
    let position = server.position
    guard let shown, shown.endsRecord, let last = acknowledgedRows[name], last.machine == index,
      losses[name].observed[index]?[position] == nil
    else { return }
    // A standby that was reverted shows less than it had confirmed.
    guard shown >= wal(of: name, on: index).position(at: last.mark.count) else { return }
    if !losses[name].observed.has(index) { losses[name].observed[index] = SortedMap() }
    losses[name].observed[index]?[position] = last.mark.count
  }

  /// Runs after each step of a manager.
  mutating func noteKnowledge(of index: Int) {
    for name in databaseNames { noteKnowledge(of: index, about: name) }
  }

  private mutating func noteKnowledge(of index: Int, about name: String) {
    guard machines[index].process?.read({ $0.state.databases.has(name) }) == true,
      let reports = machines[index].process?.read({ $0.reporting.reports })
    else { return }
    let before = losses[name].known[index]?.last?.row ?? 0
    var row = before
    for source in losses[name].observed.keys {
      let position = reports[machines[source].name]?.databases.first { $0.database == name }?.primary?
        .position
      row = max(row, position.flatMap { losses[name].observed[source]?[$0] } ?? 0)
    }
    if row > before {
      if !losses[name].known.has(index) { losses[name].known[index] = [] }
      losses[name].known[index]?.append((row, now))
    }
    guard index == leader else { return }
    noteRecorded(of: name, by: index)
    if !losses[name].reverted.isEmpty { noteUndetectable(of: name, seenBy: index) }
  }

  private mutating func noteRecorded(of name: String, by leader: Int) {
    let term = machines[leader].status.term
    guard hasQuorum(leader),
      !machines.indices.contains(where: { machines[$0].disk.isStalled || machines[$0].disk.isFull })
    else {
      losses[name].due = nil
      return
    }
    if let due = losses[name].due, due.term == term {
      guard now - due.since >= Self.positionRecordedWithin else { return }
      losses[name].recorded = max(losses[name].recorded, due.row)
    }
    losses[name].due = (losses[name].known[leader]?.last?.row ?? 0, term, now)
  }

  // MARK: Reverts

  mutating func noteRevert(of name: String, from former: DatabaseModel, on index: Int) {
    losses.hasReverted = true
    losses[name].observed[index] = nil
    let earlier = losses[name].reverted[index]?.former
    losses[name].reverted[index] = .init(
      former: earlier.flatMap { $0.count > former.wal.count ? $0 : nil } ?? former.wal,
      predatesRestore: machines[index].databases[name]?.history != former.history)
  }

  /// The one loss that cannot be detected: a revert took rows that no surviving manager knows of, and no other copy has
  /// them, or none could be compared although the cluster waited for it.
  private mutating func noteUndetectable(of name: String, seenBy leader: Int) {
    let local = machines[leader].clock.local(at: now)
    guard let last = acknowledgedRows[name]?.mark,
      let manager = machines[leader].manager, let database = manager.state.databases[name]
    else { return }
    func report(of index: Int) -> [DatabaseObservation]? {
      let node = machines[index].name
      let isRecent =
        machines[index].process != nil && manager.reportAge(of: node, at: local) < .milliseconds(500)
      return isRecent ? manager.reporting.reports[node]?.databases.filter { $0.database == name } : nil
    }
    let known = machines.indices.filter { report(of: $0) != nil }.reduce(losses[name].recorded) {
      known, index in
      let delay = index == leader ? .zero : Self.positionTravelsWithin
      return max(known, losses[name].known[index]?.last { now - $0.at >= delay }?.row ?? 0)
    }
    let wait = min(database.specification.relaxAfter ?? .seconds(5), .seconds(5))
    for (index, copy) in losses[name].reverted.sorted(by: { $0.key < $1.key }) {
      let own = wal(of: name, on: index)
      guard !own.begins(with: last) else {
        losses[name].reverted[index] = nil
        continue
      }
      // Data from before an upgrade is recognised by its system identifier, and from before a restore by its epoch.
      // The log has no identifier until new data has been reported.
      if let found = machines[index].databases[name]?.identifier,
        found != database.systemIdentifier ?? found || copy.predatesRestore
      {
        continue
      }
      let kept = own.lastMark(in: losses[name].acknowledged).count
      let holders = machines.indices.filter {
        $0 != index && wal(of: name, on: $0).count > own.count
          && wal(of: name, on: $0).lastMark(in: losses[name].acknowledged).count > kept
          && !losses[name].givenUp.contains($0)
      }
      // The snapshot may also lack known rows that another copy has. Then only the rows beyond that copy are lost.
      let ends = holders.map {
        (index: $0, mark: wal(of: name, on: $0).lastMark(in: losses[name].acknowledged))
      }
      if let best = ends.max(by: { $0.mark.count < $1.mark.count }), best.mark.count < last.count,
        best.mark.count >= known, copy.former.begins(with: last), copy.former.begins(with: best.mark),
        report(of: index) != nil
      {
        goOn(name, with: wal(of: name, on: best.index), on: best.index, .undetectableRevert)
        // The reverted copy still must not serve without the known rows.
        losses[name].recorded = known
        return
      }
      let isComparable = holders.contains { report(of: $0)?.first?.position != nil }
      let isBlind =
        copy.former.begins(with: last) && own.count >= known && report(of: index) != nil && !isComparable
      let since = isBlind ? copy.blindSince ?? now : nil
      losses[name].reverted[index]?.blindSince = since
      if isBlind, holders.isEmpty { return goOn(name, with: own, on: index, .undetectableRevert) }
      // Half of the wait allows for clocks and links.
      if let since, (now - since) * 2 >= wait { losses[name].reverted[index]?.isUndetectable = true }
    }
  }

  // MARK: Takeovers

  /// Runs when the log has grown.
  mutating func noteTakeovers(in state: State) {
    for (name, database) in state.databases {
      if losses[name].lastStep.epoch != database.epoch {
        losses[name].lastStep = (database.epoch, state.appliedIndex)
      }
      noteTakeovers(of: name, in: state)
    }
  }

  private mutating func noteTakeovers(of name: String, in state: State) {
    for change in state.databases[name]?.transitions ?? []
    where change.epoch > losses[name].takeoverEpoch && change.reason == .requested {
      guard case .solo(let node) = change.mode, let index = machine(named: node)
      else { continue }
      losses[name].takeoverEpoch = change.epoch
      choose(index, of: name, .acceptedLoss)
    }
  }

  /// Only this machine's history counts from now on.
  private mutating func choose(_ index: Int, of name: String, _ excuse: Excuse) {
    losses[name].awaitsRecoveredPrimary = false
    losses[name].givenUp = Set(machines.indices).subtracting([index])
    if let chosen = machines[index].databases[name] { promotions[name]?[chosen.line] = chosen.timeline }
    goOn(name, with: wal(of: name, on: index), on: index, excuse)
  }

  // MARK: Recoveries

  /// A database whose steps have all survived gets no excuse.
  mutating func noteLostSteps(after last: Index) {
    for name in Set(machines.flatMap(\.databases.keys)) where losses[name].lastStep.index > last {
      losses[name].givenUp = Set(machines.indices)
      losses[name].awaitsRecoveredPrimary = true
    }
  }

  /// Call this before a server acknowledges rows or is promoted.
  mutating func noteRecoveredPrimary(of name: String, on index: Int) {
    guard losses[name].awaitsRecoveredPrimary, invariants.appliedAnywhere >= recovery?.index ?? 0,
      newestDatabases?[name]?.mayServe(on: machines[index].name) == true
    else { return }
    choose(index, of: name, .lostFailover)
  }

  // MARK: Checks

  /// Whether a server that begins to serve on this WAL lacks acknowledged rows, and has no excuse.
  mutating func losesRows(of name: String, with wal: WriteAheadLog, on index: Int) -> Bool {
    guard let last = acknowledgedRows[name], !wal.begins(with: last.mark),
      !losses[name].givenUp.contains(index)
    else { return false }
    guard losses[name].reverted[index]?.isUndetectable == true else { return true }
    goOn(name, with: wal, on: index, .undetectableRevert)
    return false
  }

  /// The acknowledged history is this one from now on.
  private mutating func goOn(
    _ name: String, with wal: WriteAheadLog, on index: Int, _ excuse: Excuse
  ) {
    let last = Acknowledged(mark: wal.lastMark(in: losses[name].acknowledged), machine: index)
    if acknowledgedRows[name]?.mark != last.mark {
      grant(excuse, for: .noLostRow)
      if excuse == .undetectableRevert { excuseMounts(of: name) }
      counters[excuse == .undetectableRevert ? .undetectedLosses : .acceptedLosses] += 1
    }
    acknowledgedRows[name] = last
    losses[name].observed = SmallMap()
    losses[name].known = SmallMap()
    losses[name].recorded = 0
    losses[name].due = nil
    losses[name].reverted[index] = nil
  }

  /// A copy or a rewind replaces a server's data without keeping it.
  mutating func checkDiscarded(_ old: DatabaseModel, of name: String, for new: DatabaseModel, on index: Int) {
    guard old.identifier == new.identifier, old.history == new.history,
      !new.wal.begins(with: old.wal.lastMark(in: losses[name].acknowledged))
    else { return }
    violate(
      .acknowledgedDataIsKept,
      "\(machines[index].name) discarded data with acknowledged rows that its primary lacks")
  }
}
