import Cluster
import Simulation

/// A backup, drill, restore, copy or move, as the cluster's history shows it.
struct DataRun: Codable, Sendable {
  enum Kind: String, Codable { case backup, drill, restore, jointRestore, restoreBeside, copy, move }

  /// The steps of volumes have these names in the history. A database's run has `working` and `stopping`.
  enum Step: String, Codable, CodingKeyRepresentable {
    case working, staged, stopping, lastPass, finishing, opening
    case preparing, copying, installing, starting
  }

  /// The index of the entry that began it.
  var id: UInt64
  var kind: Kind
  /// A database or `stack/volume`. Empty for a move, and until the status has named the subject of a batch's step.
  var subject = ""
  /// The source of a copy, or the new database or directory of a restore beside its subject.
  var other = ""
  var began: Double
  /// When each step had succeeded.
  var done: [Step: Double] = [:]
  var succeeded: Double?
  /// When a step on a volume failed.
  var failed: Double?
  /// Its result says that it may lack the newest commits.
  var mayEndEarly = false
}

/// The entries of the cluster's history that concern data. Times are those of the proposals: after the work that an
/// entry reports, and before any that it causes.
struct DataLog: Codable, Sendable {
  struct Mode: Codable, Sendable {
    var database: String
    /// A `Scenario.ModeName`.
    var name: String
    var time: Double
  }

  /// A `release`, or without a service a `forget`.
  struct Release: Codable, Sendable {
    var service: String?
    var time: Double
  }

  private(set) var runs: [DataRun] = []
  private(set) var releases: [Release] = []
  var modes: [Mode] = []
  /// Of all entries, by index. They rise with it.
  private var times: [Int: Double] = [:]
  private(set) var lastTime = 0.0

  /// An entry from before the scenario counts as an hour old.
  func time(of index: UInt64) -> Double { times[Int(index)] ?? -3_600 }

  /// Takes the accepted entries in their order.
  mutating func take(_ summary: String, index: UInt64, proposed: Double) {
    lastTime = max(proposed, lastTime + 1e-6)
    times[Int(index)] = lastTime
    let words = summary.split(separator: " ").map(String.init)
    guard words.count >= 3 else { return }
    switch (words[0], words[1]) {
    case ("release", let service): releases.append(Release(service: service, time: lastTime))
    case ("forget", "node"): releases.append(Release(time: lastTime))
    case ("volume", "step") where words.count > 3 && words[3].hasPrefix("done"):
      takeVolumeStep(words[2], message: words.dropFirst(4))
    case ("volume", "step"):
      if let place = runs.firstIndex(where: { words[2].hasPrefix("\($0.id)-") }) {
        runs[place].failed = lastTime
      }
    case ("volume", let subject), ("database", let subject):
      take(Array(words.dropFirst(2)), about: String(subject.dropLast()), index: index)
    default: break
    }
  }

  /// The entry that begins a batch's step does not name its volume.
  mutating func name(_ volume: String, asSubjectOf id: UInt64) {
    if let place = runs.firstIndex(where: { $0.id == id && $0.subject.isEmpty }) {
      runs[place].subject = volume
    }
  }

  private mutating func take(_ words: [String], about subject: String, index: UInt64) {
    let text = words.joined(separator: " ")
    let last = words[words.count - 1]
    let beginnings: [String: DataRun.Kind] = [
      "begin a backup": .backup, "begin a drill": .drill, "restore in place": .restore,
      "restore in place, so that rows and files match": .jointRestore, "restore beside it": .restoreBeside,
      "restore into \(last)": .restoreBeside, "replace its data with a copy of \(last)": .copy,
    ]
    if let kind = beginnings[text] {
      let other = kind == .copy || words[1] == "into" ? last : ""
      return runs.append(DataRun(id: index, kind: kind, subject: subject, other: other, began: lastTime))
    }
    guard let id = words.lazy.compactMap({ UInt64($0) }).first,
      let place = runs.firstIndex(where: { $0.id == id })
    else { return }
    if text.hasPrefix("run \(id) succeeded") {
      runs[place].done[runs[place].kind == .jointRestore ? .staged : .working] = lastTime
      runs[place].mayEndEarly = text.contains("later commits may be missing")
      if [.backup, .drill].contains(runs[place].kind) { runs[place].succeeded = lastTime }
    } else if text == "the restored data of run \(id) replaces its data" {
      runs[place].done[.stopping] = lastTime
    }
  }

  /// - Parameter name: such as `812-5e0a91c4/lastPass`.
  private mutating func takeVolumeStep(_ name: String, message: ArraySlice<String>) {
    let parts = name.split(separator: "/")
    guard parts.count == 2, let id = UInt64(name.prefix { $0 != "-" }),
      let step = DataRun.Step(rawValue: String(parts[1]))
    else { return }
    let place = runs.firstIndex { $0.id == id } ?? runs.count
    if place == runs.count {
      runs.append(DataRun(id: id, kind: step == .preparing ? .move : .restore, began: time(of: id)))
    }
    runs[place].done[step] = lastTime
    switch (runs[place].kind, step) {
    case (.restoreBeside, .working):
      runs[place].succeeded = lastTime
      runs[place].other = "restored-\(parts[0])"
    case (.backup, .working) where !message.isEmpty, (.drill, .working), (_, .finishing), (_, .opening),
      (_, .starting):
      runs[place].succeeded = lastTime
    default: break
    }
  }

  // MARK: Reading

  /// The database that the run has given restored data, and the time from the decision until that data served.
  func opening(by run: DataRun) -> (database: String, time: ClosedRange<Double>)? {
    let isBeside = run.kind == .restoreBeside
    let database = run.kind == .jointRestore ? ExampleStack.database : isBeside ? run.other : run.subject
    guard let decided = run.done[isBeside ? .working : .stopping] else { return nil }
    let later = modes.filter { $0.database == database && $0.time > decided }
    // The entry fails the run if the primary has changed meanwhile.
    guard later.first?.name == Scenario.ModeName.initializing.rawValue else { return nil }
    return (
      database, decided...(later.first { $0.name == Scenario.ModeName.solo.rawValue }?.time ?? .infinity)
    )
  }

  /// The counters of runs, with the simulator's meanings.
  var counters: [Scenario.Measure.Counter: Int] {
    let moves = runs.filter { $0.kind == .move }
    let opened = runs.filter { opening(by: $0)?.time.upperBound.isFinite == true }
    let succeeded = runs.filter { $0.succeeded != nil }
    func isOfVolume(_ run: DataRun) -> Bool { run.subject.isEmpty || run.subject.contains("/") }
    func stopsVolume(_ run: DataRun) -> Bool {
      let stop = run.done[run.kind == .jointRestore ? .staged : .working]
      return isOfVolume(run) && stop != nil && stop != run.succeeded
    }
    return [
      .backups: succeeded.count { $0.kind == .backup && !isOfVolume($0) },
      .drills: succeeded.count { $0.kind == .drill },
      .restores: opened.count,
      .copies: opened.count { $0.kind == .copy },
      .jointRestores: opened.count { $0.kind == .jointRestore && $0.succeeded != nil },
      .volumeStops: runs.count(where: stopsVolume),
      .volumeBackups: succeeded.count { $0.kind == .backup && isOfVolume($0) },
      .volumeRestores: succeeded.count { $0.done[.opening] != nil },
      .movesCopying: moves.count,
      .movesStopping: moves.count { $0.done[.copying] != nil },
      .movesInstalling: moves.count { $0.done[.stopping] != nil },
      .moves: moves.count { $0.succeeded != nil },
    ]
  }
}
