import Cluster
import Foundation
import Raft
import Simulation

/// The checks of a finished run, from its clients' history alone.
struct ClientChecks {
  struct Limits: Sendable {
    /// The longest that requests may fail after a fault's end, while the cluster has not recovered.
    var recovery: Double
    /// The seconds that it takes to replace the service's tasks, if all were in the zone that has failed.
    var taskStart: Double
    /// Whether a visitor's request needs the database, so that every fault can fail it.
    var needsDatabase: Bool
    /// The seconds that commits wait for a lost secondary; infinite for `never`.
    var relaxAfter = 5.0
    /// The seconds by which the run's longest tolerance exceeds the shortest one.
    var extraTolerance = 0.0
  }

  /// The lab's `purge.maximumStalenessSeconds`, and two seconds for the reports that carry it.
  static let stalenessLimit = 12.0

  /// For this many seconds after a rollout's end, the balancers may not have noticed its last task.
  static let rolloutGrace = 5.0

  /// The controller's `doneAfter`, and two seconds for the report and the commit.
  static let doneLimit = 12.0

  let history: ClientHistory
  let limits: Limits

  var findings: [Finding] {
    Set(history.writes.map(\.database)).sorted().compactMap(twoWriters) + wrongReads
      + [stalePage, failedRequest, longOutage, longWriteGap, repeatedWork].compactMap { $0 }
      + nonlinearRegisters
  }

  // MARK: Rows and files

  var acknowledgedRows: Int { history.writes.reduce(0) { $0 + ($1.timeline == nil ? 0 : $1.rows.count) } }

  /// In the workload's own database.
  var acknowledged: [ClientHistory.Write] { acknowledged(in: history.database) }

  private func acknowledged(in database: String) -> [ClientHistory.Write] {
    history.writes.filter { $0.database == database && $0.timeline != nil }
  }

  /// For a read after the last write.
  func lostRows(stored: Set<Int>, of database: String = ExampleStack.database, on zone: Zone) -> Finding? {
    let end = max(history.writes.map(\.answered).max() ?? 0, history.log.lastTime)
    return history.dataChecks.finding(
      in: .init(store: database, reader: zone.rawValue, time: end...end, items: IndexSet(stored)))
  }

  /// The first of each store.
  private var wrongReads: [Finding] {
    let checks = history.dataChecks
    return Dictionary(grouping: history.reads, by: \.store).sorted { $0.key < $1.key }.compactMap {
      _, reads in
      reads.sorted { $0.time.upperBound < $1.time.upperBound }.lazy.compactMap(checks.finding).first
    }
  }

  /// A promotion starts a timeline. No write may begin on an older one after the new one has acknowledged, and succeed.
  private func twoWriters(in database: String) -> Finding? {
    var firsts: [Int: ClientHistory.Write] = [:]
    let restores = history.restoredDatabases.filter { $0.store == database }.map(\.time)
    let takeovers = database == history.database ? history.acceptedLosses : []
    var choices = (takeovers + restores).map(\.upperBound).sorted()[...]
    for write in acknowledged(in: database).sorted(by: { $0.answered < $1.answered }) {
      guard let timeline = write.timeline, !restores.contains(where: { $0.contains(write.answered) }) else {
        continue
      }
      // An operator may choose a copy or a backup on an older timeline.
      while let choice = choices.first, choice <= write.answered {
        firsts = [:]
        choices = choices.dropFirst()
      }
      let rival = firsts.first { other, first in
        other == timeline ? first.zone != write.zone : other > timeline && first.answered < write.sent
      }
      if let (other, first) = rival {
        return Finding(
          .oneWriter,
          "\(write.zone) acknowledged a row of \(database) on timeline \(timeline) at \(write.answered.tenths) s, though "
            + "\(first.zone) had done so on timeline \(other) at \(first.answered.tenths) s")
      }
      if firsts[timeline] == nil { firsts[timeline] = write }
    }
    return nil
  }

  // MARK: Pages

  private var stalePage: Finding? {
    history.staleReads.first(where: \.claimsFresh).map { read in
      Finding(
        .noStalePage,
        "\(read.zone) served the old \(read.path) \(read.age.tenths) s after its purge was acknowledged, "
          + "while its /cache answered 200")
    }
  }

  /// Of the pages that were purged by then.
  func pageNotSeenFresh(purgedBy time: Double) -> Finding? {
    let missing = history.pages.filter {
      $0.isPurged && $0.changed <= time && $0.freshIn.count < Zone.data.count
    }
    guard let page = missing.first, let zone = Zone.data.first(where: { !page.freshIn.contains($0) }) else {
      return nil
    }
    let isStale = history.staleReads.contains { $0.path == page.path && $0.zone == zone }
    return Finding(
      isStale ? .noStalePage : .convergence,
      "\(zone) \(isStale ? "still serves the old" : "does not serve") \(page.path), whose purge was acknowledged at "
        + "\(page.changed.tenths) s (\(missing.count) such pages)")
  }

  // MARK: Tasks that end

  /// A node that has completed a slot's work must not start it again, until the next deployment.
  private var repeatedWork: Finding? {
    let work = history.tasks.filter { $0.service == ExampleStack.work.service }
    let deployments = history.calls.filter { $0.summary == "deploy \(ExampleStack.work.stack)" }
    let completions = work.filter { $0.event == "success" && !losesPower(soonAfter: $0) }
    for done in completions {
      let again = work.first {
        $0.event == "start" && $0.zone == done.zone && $0.slot == done.slot && $0.time > done.time
      }
      guard let again else { continue }
      // A node may learn of a deployment long after it, but each deployment explains only one more success.
      let successes = completions.count {
        $0.zone == done.zone && $0.slot == done.slot && $0.time <= done.time
      }
      guard successes > deployments.count(where: { $0.called < again.time }) else { continue }
      return Finding(
        .jobRuns,
        "\(done.zone) started slot \(done.slot) of the work at \(again.time.tenths) s, after completing it at "
          + "\(done.time.tenths) s")
    }
    return nil
  }

  /// A shutdown can cause a successful exit too, so one that comes shortly before it does not count.
  private func losesPower(soonAfter end: ClientHistory.TaskEvent) -> Bool {
    history.disturbances.contains {
      $0.cause == .power && $0.zones.contains(end.zone)
        && (end.time...end.time + Self.doneLimit).contains($0.began)
    }
  }

  // MARK: Intents

  private var nonlinearRegisters: [Finding] {
    history.initialRegisters.sorted { $0.key < $1.key }.compactMap { register, initial in
      guard !history.calls.contains(where: { $0.writes?[register] == ClientHistory.unknownValue }) else {
        return nil
      }
      let operations = history.calls.compactMap { Self.operation($0, on: register) }
      switch RegisterHistory(initial: initial, operations: operations).verdict() {
      case .linearizable: return nil
      case .impossible(let time):
        return Finding(
          .linearizable,
          "no order of the requests about \(register) explains the answers that clients had by "
            + "\(time.inSeconds.tenths) s")
      case .unknown:
        return Finding(
          .linearizable, "the history of \(register) is too large to check: make the load smaller")
      }
    }
  }

  private static func operation(_ call: ClientHistory.Call, on register: String) -> RegisterHistory.Operation?
  {
    let called = Instant(seconds: call.called)
    let returned = Instant(seconds: call.returned)
    if let value = call.reads?[register] { return .init(.read(value), called: called, returned: returned) }
    guard let value = call.writes?[register], call.result != .refused else { return nil }
    return .init(.write(value), called: called, returned: call.result == .done ? returned : .never)
  }
}
