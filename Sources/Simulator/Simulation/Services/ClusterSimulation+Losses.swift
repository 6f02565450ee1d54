import Cluster
import Manager
import Raft

// MARK: `Invariant.noLostRow` and `Invariant.acknowledgedDataIsKept`

/// The facts that decide whether the example's database may lose acknowledged rows. They come from the models and from
/// the drivers' observations in reports, never from the positions that the managers have concluded.
///
/// A row is named by the length of the WAL up to it, in the history that is acknowledged now.
struct LossLedger: Sendable {
  /// Whether the scenario has reverts or takeovers. Without them no loss is ever excused.
  var isActive = false
  var hasReverted = false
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

  struct RevertedCopy: Sendable {
    /// The WAL that it had before.
    var former: WriteAheadLog
    /// Since when the leader has heard it and could not have known better.
    var blindSince: Instant?
    var isUndetectable = false
  }
}

extension ClusterSimulation {
  /// Time for a manager to pass a position on to the leader, and for the leader to commit it.
  private static let positionTravelsWithin = Duration.seconds(1)
  private static let positionRecordedWithin = Duration.seconds(3)
  /// So little WAL may be the health probe's, and is recorded later.
  private static let idleRecords = 5

  private func wal(on index: Int) -> WriteAheadLog {
    machines[index].databases[ExampleStack.database]?.wal ?? WriteAheadLog()
  }

  // MARK: The managers' knowledge

  mutating func noteObserved(_ seen: DatabaseObservation, on index: Int) {
    // A report shows nothing of commits that wait for a standby which it does not list, and a position at the end of a
    // page may lie inside a record.
    guard let server = seen.primary else { return }
    let shown =
      server.synchronousStandby == nil
      ? server.position : server.standbys.first(where: \.isSynchronous)?.flushed
    let position = server.position
    guard let shown, shown.endsRecord, let last = acknowledgedRows[seen.database], last.machine == index,
      losses.observed[index]?[position] == nil
    else { return }
    // A standby that was reverted shows less than it had confirmed.
    guard shown >= wal(on: index).position(at: last.mark.count) else { return }
    if !losses.observed.has(index) { losses.observed[index] = SortedMap() }
    losses.observed[index]?[position] = last.mark.count
  }

  /// Runs after each step of a manager.
  mutating func noteKnowledge(of index: Int) {
    guard machines[index].process?.read({ $0.state.databases.has(ExampleStack.database) }) == true,
      let reports = machines[index].process?.read({ $0.reporting.reports })
    else { return }
    let before = losses.known[index]?.last?.row ?? 0
    var row = before
    for source in losses.observed.keys {
      let position = reports[machines[source].name]?.databases.first?.primary?.position
      row = max(row, position.flatMap { losses.observed[source]?[$0] } ?? 0)
    }
    if row > before {
      if !losses.known.has(index) { losses.known[index] = [] }
      losses.known[index]?.append((row, now))
    }
    guard index == leader else { return }
    noteRecorded(by: index)
    if !losses.reverted.isEmpty { noteUndetectable(seenBy: index) }
  }

  private mutating func noteRecorded(by leader: Int) {
    let term = machines[leader].status.term
    guard hasQuorum(leader),
      !machines.indices.contains(where: { machines[$0].disk.isStalled || machines[$0].disk.isFull })
    else {
      losses.due = nil
      return
    }
    if let due = losses.due, due.term == term {
      guard now - due.since >= Self.positionRecordedWithin else { return }
      losses.recorded = max(losses.recorded, due.row - Self.idleRecords)
    }
    losses.due = (losses.known[leader]?.last?.row ?? 0, term, now)
  }

  // MARK: Reverts

  mutating func noteRevert(from former: WriteAheadLog, on index: Int) {
    losses.hasReverted = true
    losses.observed[index] = nil
    let earlier = losses.reverted[index]?.former
    losses.reverted[index] = .init(former: earlier.flatMap { $0.count > former.count ? $0 : nil } ?? former)
  }

  /// The one loss that cannot be detected: a revert took rows that no surviving manager knows of, and no other copy has
  /// them, or none could be compared although the cluster waited for it.
  private mutating func noteUndetectable(seenBy leader: Int) {
    let local = machines[leader].clock.local(at: now)
    guard let last = acknowledgedRows[ExampleStack.database]?.mark,
      let manager = machines[leader].manager, let database = manager.state.databases[ExampleStack.database]
    else { return }
    func report(of index: Int) -> [DatabaseObservation]? {
      let node = machines[index].name
      let isRecent =
        machines[index].process != nil && manager.reportAge(of: node, at: local) < .milliseconds(500)
      return isRecent ? manager.reporting.reports[node]?.databases : nil
    }
    let known = machines.indices.filter { report(of: $0) != nil }.reduce(losses.recorded) { known, index in
      let delay = index == leader ? .zero : Self.positionTravelsWithin
      return max(known, losses.known[index]?.last { now - $0.at >= delay }?.row ?? 0)
    }
    let wait = min(database.specification.relaxAfter ?? .seconds(5), .seconds(5))
    for (index, copy) in losses.reverted.sorted(by: { $0.key < $1.key }) {
      let own = wal(on: index)
      guard !own.begins(with: last) else {
        losses.reverted[index] = nil
        continue
      }
      let kept = own.lastMark(in: losses.acknowledged).count
      let holders = machines.indices.filter {
        $0 != index && wal(on: $0).count > own.count
          && wal(on: $0).lastMark(in: losses.acknowledged).count > kept
          && !losses.givenUp.contains($0)
      }
      let isComparable = holders.contains { report(of: $0)?.first?.position != nil }
      let isBlind =
        copy.former.begins(with: last) && own.count >= known && report(of: index) != nil && !isComparable
      let since = isBlind ? copy.blindSince ?? now : nil
      losses.reverted[index]?.blindSince = since
      if isBlind, holders.isEmpty { return goOn(with: own, on: index, counting: .undetectedLosses) }
      // Half of the wait allows for clocks and links.
      if let since, (now - since) * 2 >= wait { losses.reverted[index]?.isUndetectable = true }
    }
  }

  // MARK: Takeovers

  /// Runs when the log has grown.
  mutating func noteTakeovers(in state: State) {
    for change in state.databases[ExampleStack.database]?.transitions ?? []
    where change.epoch > losses.takeoverEpoch && change.reason == .requested {
      guard case .solo(let node) = change.mode, let index = machine(named: node)
      else { continue }
      losses.takeoverEpoch = change.epoch
      losses.givenUp = Set(machines.indices).subtracting([index])
      promotions[ExampleStack.database] = machines[index].databases[ExampleStack.database]?.timeline
      goOn(with: wal(on: index), on: index, counting: .acceptedLosses)
    }
  }

  // MARK: Checks

  /// Whether a server that begins to serve on this WAL lacks acknowledged rows, and has no excuse.
  mutating func losesRows(of database: String, with wal: WriteAheadLog, on index: Int) -> Bool {
    guard let last = acknowledgedRows[database], !wal.begins(with: last.mark), !losses.givenUp.contains(index)
    else { return false }
    guard losses.reverted[index]?.isUndetectable == true else { return true }
    goOn(with: wal, on: index, counting: .undetectedLosses)
    return false
  }

  /// The acknowledged history is this one from now on.
  private mutating func goOn(
    with wal: WriteAheadLog, on index: Int, counting counter: Scenario.Measure.Counter
  ) {
    let last = Acknowledged(mark: wal.lastMark(in: losses.acknowledged), machine: index)
    if acknowledgedRows[ExampleStack.database]?.mark != last.mark { counters[counter] += 1 }
    acknowledgedRows[ExampleStack.database] = last
    (losses.observed, losses.known, losses.recorded, losses.due) = (SmallMap(), SmallMap(), 0, nil)
    losses.reverted[index] = nil
  }

  /// A copy or a rewind replaces a server's data without keeping it.
  mutating func checkDiscarded(_ old: DatabaseModel, for new: DatabaseModel, on index: Int) {
    guard old.identifier == new.identifier, old.history == new.history,
      !new.wal.begins(with: old.wal.lastMark(in: losses.acknowledged))
    else { return }
    violate(
      .acknowledgedDataIsKept,
      "\(machines[index].name) discarded data with acknowledged rows that its primary lacks")
  }
}
