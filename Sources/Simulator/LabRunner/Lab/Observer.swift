import APIDocuments
import Cluster
import Foundation
import Simulation
import Synchronization
import Timing

/// Follows the managers' log files and the cluster's history during one scenario.
///
/// Neither misses a short state, as polling the status would, and both cost the managers next to nothing.
final class Observer: Sendable {
  struct Manager {
    var isRunning = true
    var isPaused = false
    var hasHalted = false
    var mayHalt = false
    var hasPower = true
    var term: UInt64 = 0
    var leader: Zone?
  }

  /// A database, as the log has it.
  struct Roles {
    var mode: Scenario.ModeName?
    var primary: Zone?
    /// The modes since the last step, the one at that time included.
    var recentModes: Set<Scenario.ModeName> = []
    fileprivate var isHandedOver = false
  }

  struct State {
    var managers = [Manager](repeating: Manager(), count: 3)
    var counters = Counters()
    var lines: [Trace.Line] = []
    var availability = Availability()
    var findings: [Finding] = []
    var databases: [String: Roles] = [:]
    var log = DataLog()
    fileprivate var index: UInt64 = 0
    fileprivate var lastElectedTerm: UInt64 = 0
    fileprivate var offsets: [UInt64] = [0, 0, 0]
    fileprivate var fenced: Set<Zone> = []
  }

  private let timeZero = Mutex(uptime)
  private let layout: LabLayout
  private let database: String
  private let state = Mutex(State())
  private let crew = Crew()

  init(layout: LabLayout, database: String) {
    self.layout = layout
    self.database = database
  }

  /// The scenario's time zero, as `uptime`.
  var origin: Double { timeZero.withLock { $0 } }

  /// Begins the scenario's time.
  ///
  /// - Parameter status: of the settled cluster; nil if it has just been started.
  func start(from status: Status?) {
    timeZero.withLock { $0 = uptime }
    readLogs()
    state.withLock { state in
      guard let status else { return }
      state.counters = Counters()
      state.lines = []
      state.findings = []
      state.managers = state.managers.map { Manager(term: $0.term, leader: $0.leader) }
      state.index = status.appliedIndex
      for database in status.databases {
        guard let mode = Scenario.ModeName(rawValue: database.mode) else { continue }
        state.enter(mode, of: database.name, first: database.primary)
      }
      if let leader = status.leader?.name {
        state.lines = [.init(time: .origin, machine: leader.index, kind: .leads(term: state.lastElectedTerm))]
      }
    }
    crew.start { self.watchFiles() }
    for zone in Zone.allCases { crew.start { self.followHistory(at: zone) } }
  }

  func stop() { crew.stop() }

  /// The seconds since the scenario's time zero.
  var now: Double { uptime - origin }

  func read<Value: Sendable>(_ body: (State) -> Value) -> Value { state.withLock { body($0) } }

  func manager(_ zone: Zone) -> Manager { read { $0.managers[zone.index] } }

  /// The running manager that leads in the highest term.
  var leader: Zone? { read { $0.leader } }

  /// The scenario's time at these milliseconds since 1970.
  func time(milliseconds: Int64) -> Double {
    now + Double(milliseconds) / 1_000 - Date().timeIntervalSince1970
  }

  /// A scenario's `shop` is the workload's own database.
  func database(named name: String?) -> String { name == ExampleStack.database ? database : name ?? database }

  func roles(of database: String) -> Roles { read { $0.databases[database] ?? Roles() } }

  /// The primary first, as the log has them.
  func members(of database: String) -> [Zone] {
    let roles = roles(of: database)
    guard let primary = roles.primary else { return [] }
    return [primary]
      + ([.solo, .initializing].contains(roles.mode) ? [] : Zone.data.filter { $0 != primary })
  }

  var databaseMembers: [Zone] { members(of: database) }

  // MARK: Reports from the runner and its clients

  func note(_ kind: Trace.Kind, in zone: Zone?) {
    // Lines of a manager that has ended must not count for its successor.
    if case .started = kind { readLogs() }
    state.withLock { state in
      state.lines.append(.init(time: Instant(seconds: now), machine: zone?.index, kind: kind))
      guard let index = zone?.index else { return }
      switch kind {
      case .started:
        state.managers[index] = Manager(mayHalt: state.managers[index].mayHalt)
        state.counters[.restarts] += 1
      case .ended:
        state.managers[index].isRunning = false
        state.managers[index].isPaused = false
      case .paused: state.managers[index].isPaused = true
      case .resumed: state.managers[index].isPaused = false
      default: break
      }
    }
  }

  func setPower(_ hasPower: Bool, of zone: Zone) {
    state.withLock { $0.managers[zone.index].hasPower = hasPower }
  }

  func expectHalt(of zone: Zone) { state.withLock { $0.managers[zone.index].mayHalt = true } }

  func count(_ counter: Scenario.Measure.Counter, _ amount: Int = 1) {
    state.withLock { $0.counters[counter] += UInt64(amount) }
  }

  func noteCommit(seconds: Double) {
    state.withLock { state in
      state.counters[.longestCommit] = max(state.counters[.longestCommit], UInt64(seconds * 1_000))
      state.availability.writes.append(Instant(seconds: now))
    }
  }

  func noteStep() {
    state.withLock { state in
      for (name, roles) in state.databases {
        state.databases[name]?.recentModes = Set([roles.mode].compactMap { $0 })
      }
      state.availability.steps.append(Instant(seconds: now))
    }
  }

  func nameRuns(in status: Status) {
    for volume in status.volumes ?? [] {
      for case let id? in [volume.backup?.running?.id, volume.backup?.lastRestore?.id] {
        state.withLock { $0.log.name(volume.name, asSubjectOf: id) }
      }
    }
  }

  // MARK: Files

  private func watchFiles() {
    var nextSample = uptime
    repeat {
      readLogs()
      guard uptime >= nextSample else { continue }
      nextSample = uptime + Availability.interval.inSeconds
      let fenced = Zone.data.filter { zone in
        let path = layout.path(zone, "postgres/\(database)/data/tercet.fence")
        return FileManager.default.contents(atPath: path)?.starts(with: "all".utf8) == true
      }
      state.withLock { state in
        state.counters[.fences] += UInt64(Set(fenced).subtracting(state.fenced).count)
        state.fenced = Set(fenced)
        state.availability.samples.append(
          .init(
            time: Instant(seconds: now), hasLeader: state.hasFollowedLeader,
            isReplicated: state.databases[database]?.mode == .sync
          ))
      }
    } while crew.sleep(0.025)
  }

  private func readLogs() {
    state.withLock { state in
      for zone in Zone.allCases {
        guard let file = FileHandle(forReadingAtPath: layout.path(zone, "log/tercetd.log")),
          (try? file.seek(toOffset: state.offsets[zone.index])) != nil, let data = try? file.readToEnd(),
          let end = data.lastIndex(of: UInt8(ascii: "\n"))
        else { continue }
        state.offsets[zone.index] += UInt64(end + 1)
        for line in String(decoding: data[..<end], as: UTF8.self).split(separator: "\n") {
          state.take(String(line), from: zone, at: Instant(seconds: now))
        }
      }
    }
  }

  // MARK: The history

  /// The texts of the history for each mode, with the mode's first member.
  fileprivate static let modesBySummary = {
    var modes: [String: (Scenario.ModeName, Zone)] = [:]
    for (first, second) in [(Zone.a, Zone.b), (.b, .a)] {
      let one = first.rawValue
      let other = second.rawValue
      for mode: Database.Mode in [
        .initializing(primary: one), .solo(primary: one), .syncing(primary: one, secondary: other),
        .sync(primary: one, secondary: other), .switching(from: one, to: other),
        .stopped(from: one, to: other, at: LSN(0)), .promoting(primary: one, from: other),
      ] { modes[mode.summary] = (Scenario.ModeName(mode), first) }
    }
    return modes
  }()

  private func followHistory(at zone: Zone) {
    let api = OperatorAPI(layout, isCancelled: { self.crew.isStopping })
    repeat {
      api.stream("/v1/history?follow=1&after=\(read { $0.index })", at: zone) {
        (record: HistoryPage.Record) in
        self.state.withLock { state in
          guard record.index > state.index else { return }
          state.index = record.index
          if record.outcome == .accepted {
            state.take(record, proposed: self.time(milliseconds: record.wallClockMilliseconds))
          }
          guard !record.summary.hasPrefix("purge "), !record.summary.hasPrefix("caches:"),
            !record.summary.contains(CounterStack.service.description)
          else { return }
          let text = "entry \(record.index), \(record.origin): \(record.summary)"
          state.lines.append(.init(time: Instant(seconds: self.now), machine: zone.index, kind: .said(text)))
        }
      }
    } while crew.sleep(0.2)
  }
}

extension Observer.State {
  var leader: Zone? {
    Zone.allCases.filter { managers[$0.index].isRunning && managers[$0.index].leader == $0 }
      .max { managers[$0.index].term < managers[$1.index].term }
  }

  fileprivate var hasFollowedLeader: Bool {
    guard let leader, !managers[leader.index].isPaused else { return false }
    return managers.count { $0.isRunning && !$0.isPaused && $0.leader == leader } >= 2
  }

  fileprivate mutating func take(_ record: HistoryPage.Record, proposed: Double) {
    log.take(record.summary, index: record.index, proposed: proposed)
    // The modes `switching` and `waiting` have no entries of their own.
    for (name, roles) in databases where record.summary == Intent.promote(database: name).summary {
      enter(.switching, of: name, first: roles.primary)
    }
    let words = record.summary.split(separator: " ", maxSplits: 2).map(String.init)
    guard words.count == 3, words[0] == "database" else { return }
    let name = String(words[1].dropLast())
    if let (mode, first) = Observer.modesBySummary[words[2]] { enter(mode, of: name, first: first) }
    if words[2].hasSuffix("replaces its data") { databases[name]?.recentModes.insert(.waiting) }
  }

  fileprivate mutating func enter(_ next: Scenario.ModeName, of database: String, first: Zone?) {
    var roles = databases[database] ?? Observer.Roles()
    if roles.mode == .promoting, next != .promoting, first == roles.primary {
      counters[roles.isHandedOver ? .switchovers : .failovers] += 1
    }
    if next == .promoting, roles.mode != .promoting { roles.isHandedOver = roles.mode == .stopped }
    roles.mode = next
    roles.primary = first
    roles.recentModes.insert(next)
    databases[database] = roles
    log.modes.append(.init(database: database, name: next.rawValue, time: log.lastTime))
  }

  fileprivate mutating func take(_ line: String, from zone: Zone, at time: Instant) {
    guard let start = line.firstRange(of: " message=") else { return }
    let message = String(line[start.upperBound...].filter { $0 != "\"" })
    let words = message.split(separator: " ")
    func note(_ kind: Trace.Kind) { lines.append(.init(time: time, machine: zone.index, kind: kind)) }
    if words.count >= 4, words[0] == "term", words[3] == "leads", let term = UInt64(words[1].dropLast()) {
      let leader = Zone(rawValue: String(words[2]))
      managers[zone.index].term = term
      managers[zone.index].leader = leader
      counters[.terms] = max(counters[.terms], term)
      guard leader == zone else { return note(.said(message)) }
      if term > lastElectedTerm { counters[.elections] += 1 }
      lastElectedTerm = max(lastElectedTerm, term)
      note(.leads(term: term))
    } else if line.contains(" level=critical "), !managers[zone.index].hasHalted {
      counters[.halts] += 1
      managers[zone.index].isRunning = false
      managers[zone.index].hasHalted = true
      note(.halted(message))
      if !managers[zone.index].mayHalt { findings.append(Finding(.noHalt, "\(zone) halted: \(message)")) }
    } else if message.hasPrefix("database ") || !line.contains(" level=info ") {
      if message.contains(": cloned from ") || message.contains(": rewound to ") { counters[.clones] += 1 }
      note(.said(String(message.prefix(300))))
    }
  }
}
