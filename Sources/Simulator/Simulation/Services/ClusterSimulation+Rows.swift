import Cluster
import Manager
import Timing

// MARK: Rows and the WAL

extension ClusterSimulation {
  /// A client's insert at a machine's server. When it is acknowledged it is the last of `acknowledgedRows`. Returns
  /// false if the server takes no writes.
  @discardableResult
  public mutating func insert(_ row: UInt64, into database: String, at index: Int) -> Bool {
    guard !machines[index].isFrozen, machines[index].databases[database]?.takesClients == true else {
      return false
    }
    let now = now
    machines[index].databases[database]?.commit(row, at: now)
    beginFlush(of: database, on: index)
    return true
  }

  // MARK: Flush and replay

  /// Begins to flush what a server has written, unless a flush is under way: then the rest goes with the next one.
  mutating func beginFlush(of database: String, on index: Int) {
    guard machines[index].databases[database]?.beginFlush() == true,
      let model = machines[index].databases[database]
    else { return }
    let draw = chance.draw(.walFlush, UInt64(index) ^ fnv1a(database.utf8), model.flushes)
    var time = Duration.microseconds(200 + Int(draw % 1_800))
    // An occasional flush waits for a checkpoint.
    if draw >> 32 % 64 == 0 { time = time + .milliseconds(Int(draw >> 40 % 200)) }
    if model.isSlow { time = time + .milliseconds(500) }
    schedule(.walFlushed(database, on: index, life: model.life), after: time)
  }

  /// A primary sends the flushed records, and acknowledges them if it has no synchronous standby. A standby
  /// reports and replays them.
  mutating func walFlushed(_ database: String, on index: Int, life: UInt64) {
    guard machines[index].databases[database]?.endFlush(life: life) == true,
      let model = machines[index].databases[database]
    else { return }
    if model.server == .primary {
      if model.synchronousStandby == nil { acknowledge(through: model.flushed, of: database, at: index) }
      sendLog(of: database, from: index)
    } else {
      reportFlush(of: database, standby: index)
      beginReplay(of: database, on: index)
    }
    beginFlush(of: database, on: index)
  }

  /// Replay comes after the flush, mostly at once; a query in its way holds it up
  /// (`max_standby_streaming_delay`).
  mutating func beginReplay(of database: String, on index: Int) {
    guard let model = machines[index].databases[database], model.server == .standby,
      model.replayed < model.flushed
    else { return }
    let draw = chance.draw(.walReplay, UInt64(index) ^ fnv1a(database.utf8), UInt64(model.flushed) << 32)
    let isHeldUp = draw >> 32 % 32 == 0
    let time = isHeldUp ? Duration.milliseconds(Int(draw % 2_000)) : .microseconds(Int(draw % 20_000))
    schedule(.walReplayed(database, on: index, life: model.life, model.flushed), after: time)
  }

  /// A server that thaws goes on.
  mutating func resumeLog(of database: String, on index: Int) {
    beginFlush(of: database, on: index)
    beginReplay(of: database, on: index)
  }

  /// The server's processes end without a checkpoint. The first `kept` unflushed records reach the disk
  /// anyway: a random number if only the server crashes, none if the power is lost.
  mutating func crashServer(_ database: String, on index: Int, keeping kept: Int? = nil) {
    guard let model = machines[index].databases[database] else { return }
    let drawn = chance.below(
      UInt64(model.unflushed + 1), .walTear, UInt64(index) ^ fnv1a(database.utf8), model.life)
    let kept = kept ?? Int(drawn)
    counters[.lostRecords] += UInt64(model.unflushed - kept)
    machines[index].databases[database]?.crash(keeping: kept)
  }

  // MARK: Streaming

  /// Sends a primary's flushed WAL to its standbys. Unflushed WAL is not sent (`GetFlushRecPtr`), so a
  /// standby is never ahead of its primary after a crash.
  private mutating func sendLog(of database: String, from index: Int) {
    guard let count = machines[index].databases[database]?.flushed else { return }
    for standby in machines.indices where standby != index && source(of: database, standby: standby) == index
    {
      guard network.connects(index, standby) else { continue }
      schedule(
        .walArrives(database, from: index, to: standby, count), after: network.delay(from: index, to: standby)
      )
    }
  }

  mutating func walArrives(_ database: String, from index: Int, to standby: Int, _ count: Int) {
    guard source(of: database, standby: standby) == index, network.connects(index, standby),
      let primary = machines[index].databases[database],
      checkHistory(of: database, standby: standby, primary: index)
    else { return }
    losses[database].givenUp.remove(standby)
    machines[standby].databases[database]?.receive(primary.wal, upTo: min(count, primary.flushed))
    machines[standby].databases[database]?.timeline = primary.timeline
    machines[standby].databases[database]?.wasPromoted = false
    if machines[standby].databases[database]?.limits.required != primary.limits.running {
      machines[standby].databases[database]?.limits.required = primary.limits.running
      changed(standby)
    }
    beginFlush(of: database, on: standby)
  }

  /// A standby tells its primary how far it has flushed: that is what commits wait for (`synchronous_commit = on`).
  private mutating func reportFlush(of database: String, standby: Int) {
    guard let index = source(of: database, standby: standby), network.connects(index, standby),
      let model = machines[standby].databases[database]
    else { return }
    schedule(
      .flushReported(database, from: standby, to: index, model.flushed),
      after: network.delay(from: standby, to: index))
  }

  mutating func flushReported(_ database: String, from standby: Int, to index: Int, _ count: Int) {
    guard source(of: database, standby: standby) == index, network.connects(index, standby),
      let primary = machines[index].databases[database],
      primary.synchronousStandby == machines[standby].databases[database]?.standbyName
    else { return }
    acknowledge(through: min(count, primary.flushed), of: database, at: index)
  }

  /// Sends the WAL that was committed while there was no connection.
  mutating func resumeStreaming(of database: String, standby: Int) {
    guard let index = source(of: database, standby: standby), network.connects(index, standby),
      let primary = machines[index].databases[database], let model = machines[standby].databases[database],
      checkHistory(of: database, standby: standby, primary: index)
    else { return }
    losses[database].givenUp.remove(standby)
    if model.wal.count < primary.flushed {
      schedule(
        .walArrives(database, from: index, to: standby, primary.flushed),
        after: network.delay(from: index, to: standby))
    } else if !primary.waiting.isEmpty {
      reportFlush(of: database, standby: standby)
    }
  }

  // MARK: Acknowledgements

  /// Acknowledges the rows in the first `count` WAL records to their clients.
  mutating func acknowledge(through count: Int, of database: String, at index: Int) {
    guard let model = machines[index].databases[database] else { return }
    let done = model.waiting.prefix { $0.count <= count }
    guard let last = done.last else { return }
    machines[index].databases[database]?.waiting.removeFirst(done.count)
    let rows = acknowledgeFiles(among: done)
    guard !isExcused(.oneWriter, by: [.replacedData: isRolledBack(model)]) else { return }
    for commit in done { losses[database].acknowledged.insert(model.wal.mark(at: commit.count)) }
    noteRecoveredPrimary(of: database, on: index)
    // The operator has accepted the loss of these rows too.
    guard !losses[database].givenUp.contains(index) else { return }
    checkAcknowledged(of: database, before: model.wal, at: index)
    acknowledgedRows[database] = Acknowledged(mark: model.wal.mark(at: last.count), machine: index)
    let longest = UInt64((now - done[done.startIndex].since).milliseconds)
    counters[.longestCommit] = max(counters[.longestCommit], longest)
    counters[.rows] += UInt64(rows.count)
    lastAcknowledgedRow = rows.last?.row ?? lastAcknowledgedRow
    availability?.writes.append(now)
  }

  private mutating func checkAcknowledged(of database: String, before wal: WriteAheadLog, at index: Int) {
    guard let acknowledged = acknowledgedRows[database], !wal.begins(with: acknowledged.mark) else { return }
    let name = machines[index].name
    if acknowledged.machine == index {
      violate(.noLostRow, "\(name) goes on without rows of \(database) that it had acknowledged itself")
    } else {
      violate(
        .oneWriter,
        "\(name) acknowledged a row of \(database) though another server had acknowledged rows it lacks")
    }
  }

  /// The WAL up to a database's last acknowledged row, and the machine that acknowledged it.
  struct Acknowledged: Sendable {
    var mark: WriteAheadLog.Mark
    var machine: Int
  }
}
