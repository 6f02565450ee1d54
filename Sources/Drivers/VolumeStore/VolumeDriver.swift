/// VolumeStore: backs volumes up with restic, restores them, and copies them between nodes with rsync. It also
/// stores the cluster's own exports.

public import Cluster
internal import Foundation
public import Logging
internal import ProgramRunner
internal import Support

/// Carries out a node's `VolumePlan`. Steps on the same storage run one after the other, and a step that was cancelled
/// has ended before the next begins.
public actor VolumeDriver {
  private struct Running {
    let step: VolumeStep
    let task: Task<Void, Never>
    var report: VolumeStepReport
    /// The serial number tells a step from an earlier one with the same ID.
    let serial: Int
  }

  private let directory: String
  private let host: any VolumeHost
  private let stallLimit: Swift.Duration
  private let logger: Logger
  private var connector: VolumeConnector?
  private var exportSource: (any ExportSource)?
  private var databaseDisks: DatabaseDisk.Lookup?
  private var plan: VolumePlan?
  /// The running steps, by ID.
  private var running: [String: Running] = [:]
  private var serials = 0
  /// The last work that was queued on each storage.
  private var queues: [String: Task<Void, Never>] = [:]
  /// The sessions that receive data, by storage.
  private var sessions: [String: (step: String, task: Task<Void, any Error>)] = [:]
  /// Ends when earlier processes' programs and the files of ended runs are gone.
  private var tidying: Task<Void, Never>?
  /// The pause between two looks at the marks.
  private let surveyPause = Pause()
  /// The sources whose marks are being read.
  private var surveying = Set<String>()
  private var sightings: [VolumeProof: VolumeSighting] = [:]
  private var observer: (@Sendable (Observation) -> Void)?

  /// - Parameters:
  ///   - directory: for restic's cache and the notes of running work.
  ///   - stallLimit: a restic that makes no progress for this long is ended.
  public init(
    directory: String, host: any VolumeHost, stallLimit: Swift.Duration = .seconds(1_800), logger: Logger
  ) {
    self.stallLimit = stallLimit
    self.directory = directory
    self.host = host
    self.logger = logger
  }

  public func connect(by connector: @escaping VolumeConnector) { self.connector = connector }

  public func takeExports(from source: any ExportSource) { exportSource = source }

  public func measureDatabases(by lookup: @escaping DatabaseDisk.Lookup) { databaseDisks = lookup }

  /// Reports the steps and the marks until it is cancelled, and then ends them without a result: the next process does them again.
  public func run(_ report: @escaping @Sendable (Observation) -> Void) async {
    observer = report
    // This does not wait for a plan, which takes a quorum.
    for workspace in await workspaces() { await Freezer.thawOrphans(of: workspace) }
    if !running.isEmpty { publish() }
    var last: [VolumeSighting] = []
    while !Task.isCancelled {
      let watched = plan?.watched ?? []
      for proof in watched where !Task.isCancelled { await survey(proof) }
      let seen = watched.compactMap { sightings[$0] }
      sightings = Dictionary(seen.map { ($0.proof, $0) }) { first, _ in first }
      if seen != last { report(.volumeMarks(seen)) }
      last = seen
      await surveyPause.sleep(for: .seconds(seen.count < watched.count ? 5 : 30))
    }
    observer = nil
    for step in running.values { step.task.cancel() }
    for session in sessions.values { session.task.cancel() }
  }

  /// A call into a hung file system cannot be cancelled, so it is left behind, and its source waits for it.
  private func survey(_ proof: VolumeProof) async {
    guard surveying.insert(proof.source).inserted else { return }
    let waiting = Pause()
    Task {
      // An engine that does not answer has a problem of its own.
      let sighting = try? await VolumeMarks(host: host).look(at: proof)
      sightings[proof] = sighting
      surveying.remove(proof.source)
      waiting.end()
    }
    await waiting.sleep(for: .seconds(2))
  }

  /// Applies the plan and returns at once.
  public func apply(_ new: VolumePlan) {
    if plan == nil { Program.killOrphans(of: directory) }
    if plan?.watched != new.watched { surveyPause.end() }
    plan = new
    var ending: [Task<Void, Never>] = []
    for (id, known) in running where !new.steps.contains(where: { $0.id == id }) {
      known.task.cancel()
      running[id] = nil
      for (source, session) in sessions where session.step == id {
        session.task.cancel()
        sessions[source] = nil
      }
      ending.append(known.task)
      if case .receive = known.step.work { ending += known.step.storage.compactMap { queues[$0.source] } }
    }
    for step in new.steps where running[step.id] == nil {
      serials += 1
      let serial = serials
      let task = enqueue(on: step.queues) { await self.perform(step, serial) }
      running[step.id] = Running(
        step: step, task: task, report: VolumeStepReport(id: step.id), serial: serial)
    }
    tidying = Task { [earlier = tidying, ending] in
      for task in ending + [earlier].compactMap(\.self) { await task.value }
      await self.tidy()
    }
    publish()
  }

  private func enqueue(on sources: [String], _ work: @escaping @Sendable () async -> Void)
    -> Task<Void, Never>
  {
    let earlier = sources.compactMap { queues[$0] }
    let task = Task {
      for task in earlier { await task.value }
      await work()
    }
    for source in sources { queues[source] = task }
    return task
  }

  private func publish() { observer?(.volumes(running.values.map(\.report).sorted { $0.id < $1.id })) }

  private func note(_ id: String, _ serial: Int, progress: String? = nil, outcome: BackupOutcome? = nil) {
    guard var known = running[id], known.serial == serial else { return }
    known.report.progress = progress ?? known.report.progress
    known.report.outcome = outcome ?? known.report.outcome
    guard known.report != running[id]?.report else { return }
    running[id] = known
    publish()
  }

  private func workspace(for step: VolumeStep, _ serial: Int) -> Workspace {
    Workspace(root: directory, token: step.token, host: host, stallLimit: stallLimit) { text in
      Task { await self.note(step.id, serial, progress: text) }
    }
  }

  // MARK: Steps

  private func perform(_ step: VolumeStep, _ serial: Int) async {
    repeat {
      let outcome: BackupOutcome
      do {
        outcome = try await Self.carryOut(
          step, in: workspace(for: step, serial), connector, exportSource, databaseDisks)
      } catch {
        outcome = BackupOutcome((error as? VolumeError)?.verdict ?? .failed, "\(error)")
      }
      guard !Task.isCancelled else { return }
      let hasSucceeded = outcome.verdict == .succeeded
      if outcome != running[step.id]?.report.outcome {
        logger.log(
          level: hasSucceeded ? .info : .error,
          "\(step.subject): step \(step.id) \(hasSucceeded ? "done" : "failed")",
          metadata: outcome.message.isEmpty ? nil : ["result": "\(outcome.message.encoded)"])
      }
      if !hasSucceeded, step.work == .install, await workspace(for: step, serial).isInstalling {
        // A failure would start the services on a volume that is missing or replaced.
        note(step.id, serial, progress: "trying again, because \(outcome.message.encoded)")
        continue
      }
      note(step.id, serial, outcome: outcome)
      // The leader ends any other step that has failed.
      guard !hasSucceeded, step.isRetried else { return }
    } while await pause(for: .seconds(10))
  }

  private static func carryOut(
    _ step: VolumeStep, in workspace: Workspace, _ connector: VolumeConnector?,
    _ exportSource: (any ExportSource)?, _ databaseDisks: DatabaseDisk.Lookup?
  )
    async throws -> BackupOutcome
  {
    try Task.checkCancellation()
    guard !step.token.contains("/") else { throw VolumeError("the step is invalid") }
    guard geteuid() == 0 else { throw VolumeError("tercetd must run as root to read and write volumes") }
    for path in step.boundPaths where try await blocking({ !FileManager.default.fileExists(atPath: path) }) {
      throw VolumeError("\(path), which a service binds, does not exist; copy it to this node first")
    }
    if step.work != .setAside, !step.storage.isEmpty { try await workspace.create() }
    if step.work != .install { try await VolumeMarks(host: workspace.host).verify(step.proofs) }
    func onlyStorage() throws -> Mount {
      guard let first = step.storage.first else { throw VolumeError("the step is invalid") }
      return first
    }
    switch step.work {
    case .findRepository(let directory, let volume):
      let path = directory + Restic.place(of: volume)
      guard try await workspace.program("test", "-e", path + "/config").stream().code == 0 else {
        throw VolumeError("has no repository in \(path)")
      }
    case .export(let job):
      guard let exportSource else { throw VolumeError("the manager is still starting") }
      return try await ExportRun(job, exportSource, workspace).perform()
    case .backUp(let job, let pass):
      return try await VolumeBackup(job, onlyStorage(), workspace).perform(pass)
    case .restore(let job):
      return try await VolumeRestore(job, onlyStorage(), workspace).perform()
    case .receive(_, let images):
      try await VolumeReceiver(workspace: workspace).prepare(step.storage, images: images)
    case .send(let node, let isLast):
      guard let connector else { throw VolumeError("this node cannot reach others") }
      try await VolumeSender(workspace: workspace, node: node, connector: connector).send(
        step.storage, isLast: isLast)
    case .fill(let job):
      let room = DatabaseRoom(source: job.mount.source, disks: databaseDisks)
      return try await VolumeFill(job: job, storage: step.storage.first, room: room, workspace: workspace)
        .perform()
    case .install:
      var kept: [String] = []
      for storage in step.storage {
        let directory = try await workspace.directory(of: storage, creating: true)
        try await workspace.waitUntilUnused(storage, directory, writing: false)
        for proof in step.proofs where proof.source == storage.source {
          try await blocking { try VolumeMarks.write(proof, at: directory.staged) }
        }
        try await workspace.install(directory)
        kept.append(directory.kept)
      }
      return BackupOutcome(.succeeded, "what it replaced is kept in \(kept.joined(separator: ", "))")
    case .setAside:
      for storage in step.storage where storage.isPlainDirectory {
        guard let directory = try await workspace.existingDirectory(of: storage) else { continue }
        try await workspace.waitUntilUnused(storage, directory, writing: false)
        try await blocking { try directory.setAside() }
      }
    }
    return BackupOutcome(.succeeded, "")
  }

  /// All workspaces, including those of earlier processes.
  private func workspaces() async -> [Workspace] {
    let names = try? await blocking { [directory] in
      try FileManager.default.contentsOfDirectory(atPath: directory + "/work")
    }
    return (names ?? []).map { Workspace(root: directory, token: $0, host: host, stallLimit: stallLimit) }
  }

  private func tidy() async {
    for workspace in await workspaces() where plan?.tokens.contains(workspace.token) == false {
      do {
        try await workspace.delete()
      } catch {
        logger.warning("cannot clean up after the run or move \(workspace.token): \(error)")
      }
    }
  }

  // MARK: Requests

  /// Throws if the container would mount other data than its volumes'.
  public nonisolated func verify(_ launch: TaskLaunch) async throws {
    try await VolumeMarks(host: host).verify(launch.volumes)
  }

  /// Marks a volume that Docker has created with the container, or reports why there is no container.
  public nonisolated func didLaunch(_ launch: TaskLaunch) {
    if !launch.volumes.isEmpty { surveyPause.end() }
  }

  /// Takes one session of a move from the node that the plan names.
  public func receive(_ transfer: VolumeTransfer, from sender: String, over link: ByteLink) async throws {
    let found = running.values.first {
      guard case .receive(sender, _) = $0.step.work else { return false }
      return $0.step.token == transfer.token && $0.report.outcome?.verdict == .succeeded
    }
    guard let found, let storage = found.step.storage.first(where: { $0.source == transfer.source }) else {
      throw VolumeError("this node expects no such data from \(sender)")
    }
    // The sender has given the earlier one up.
    sessions[transfer.source]?.task.cancel()
    let receiver = VolumeReceiver(workspace: workspace(for: found.step, found.serial))
    let session = Task { [earlier = queues[transfer.source]] in
      await earlier?.value
      try await receiver.receive(storage, isLast: transfer.isLast, over: link)
    }
    sessions[transfer.source] = (found.step.id, session)
    queues[transfer.source] = Task { _ = await session.result }
    do {
      try await withTaskCancellationHandler {
        try await session.value
      } onCancel: {
        session.cancel()
      }
    } catch let error as VolumeError {
      note(found.step.id, found.serial, outcome: BackupOutcome(.failed, error.text))
      throw error
    }
  }

  /// The version, in restic's own words.
  public nonisolated func resticVersion() async throws -> String {
    let program = Program([try Program.installed("restic"), "version"], owner: directory)
    return String(decoding: try await program.output(toDo: "run restic"), as: UTF8.self)
  }

  public nonisolated func exportRepository(_ settings: BackupSettings) throws -> ExportRepository {
    try ExportRepository(settings, root: directory)
  }

  /// Reads a volume's repository now.
  ///
  /// - Parameter volume: with the values of its secrets.
  public nonisolated func backups(
    of volume: VolumeSpecification, inStack stack: String, within limit: Swift.Duration
  ) async throws
    -> [VolumeCatalog.Backup]
  {
    try await Restic(volume, stack: stack, root: directory, stallLimit: stallLimit).catalog(
      within: limit)?.backups ?? []
  }
}

extension VolumeStep {
  fileprivate var queues: [String] {
    switch work {
    case .export: [ClusterBackup.name]
    case .fill(let job): Set(storage.map(\.source) + [job.mount.source]).sorted()
    default: storage.map(\.source)
    }
  }

  fileprivate var isRetried: Bool {
    if case .findRepository = work { true } else { work == .setAside }
  }
}
