import Cluster
import Timing

/// Lets the backups and drills of a node's databases and volumes work one at a time, in the order of the log. A run that
/// shows no progress goes on, but yields its turn. Restores and the databases' own steps do not take turns.
struct BackupTurns: Sendable {
  static let yieldsAfter = Duration.seconds(30)

  /// A backup or a drill whose next step is this node's.
  private struct Run: Hashable, Sendable {
    enum Subject: Hashable, Sendable {
      case database(String)
      case volume(String)
    }

    var subject: Subject
    var run: BackupRun
    var progress: String

    var description: String {
      switch subject {
      case .database(let name): "the \(run.request.kind) of database \(name)"
      case .volume(let name): "the \(run.request.kind) of volume \(name)"
      }
    }
  }

  private struct Turn: Hashable, Sendable {
    var run: Run
    var progressedAt: Instant
  }

  private let node: String
  /// The turns, by token. A restarted manager has none, and its drivers begin every run again.
  private var turns = SortedMap<String, Turn>()
  private var waiting: [Run] = []
  /// The run that the `waiting` runs wait for.
  private var awaited = ""

  init(node: String) { self.node = node }

  /// Returns the tokens of the runs that must not begin yet.
  mutating func decide(_ state: State, _ facts: LocalFacts, at now: Instant) -> [String] {
    let runs = runs(in: state, facts)
    turns.removeAll { token, _ in !runs.contains { $0.run.token == token } }
    waiting = []
    for run in runs {
      let known = turns[run.run.token]
      // A volume's later phases keep its services stopped.
      if known == nil, run.run.phase == .working {
        waiting.append(run)
      } else if known?.run != run {
        turns[run.run.token] = Turn(run: run, progressedAt: now)
      }
    }
    if let holder = turns.values.first(where: { now - $0.progressedAt < Self.yieldsAfter }) {
      awaited = holder.run.description
    } else if !waiting.isEmpty {
      let next = waiting.removeFirst()
      turns[next.run.token] = Turn(run: next, progressedAt: now)
      awaited = next.description
    }
    return waiting.map(\.run.token)
  }

  /// The runs, oldest first.
  private func runs(in state: State, _ facts: LocalFacts) -> [Run] {
    func takesTurns(_ run: BackupRun) -> Bool {
      // A volume's backup may be waiting for that of its database.
      run.node == node && run.request.kind != .restore && run.phase != .waiting && run.phase != .marking
    }
    var runs: [Run] = []
    for (name, database) in state.databases {
      guard let run = database.backups.run, takesTurns(run) else { continue }
      let progress = facts.databases.first { $0.database == name }?.backup?.progress
      runs.append(Run(subject: .database(name), run: run, progress: progress ?? ""))
    }
    for (name, volume) in state.volumes {
      guard let run = volume.backups.run, takesTurns(run) else { continue }
      let progress = facts.volumeSteps.first { $0.id == run.stepID }?.progress
      runs.append(Run(subject: .volume(name), run: run, progress: progress ?? ""))
    }
    return runs.sorted { $0.run.id < $1.run.id }
  }

  /// Gives the runs that wait a progress, which their drivers cannot know.
  func fill(_ report: inout Report) {
    for waiter in waiting {
      let progress = "waiting for its turn after \(awaited)"
      switch waiter.subject {
      case .database(let name):
        guard let place = report.databases.firstIndex(where: { $0.database == name }) else { continue }
        var seen = report.databases[place].backup ?? BackupObservation()
        seen.token = waiter.run.token
        seen.progress = progress
        // The driver may still show the outcome of the run before.
        seen.outcome = nil
        report.databases[place].backup = seen
      case .volume:
        var step = VolumeStepReport(id: waiter.run.stepID)
        step.progress = progress
        report.volumeSteps.append(step)
      }
    }
  }
}
