/// All work of one node on volumes. The driver starts missing steps and ends unlisted ones.
public struct VolumePlan: Hashable, Sendable {
  public var steps: [VolumeStep] = []
  /// The runs and moves that the node has a part in, also between its steps. The files of any other are deleted.
  public var tokens: [String] = []
  /// The driver checks these proofs now, after each launch and from time to time, and reports
  /// `Observation.volumeMarks`.
  public var watched: [VolumeProof] = []

  public init() {}
}

/// A node's work in one phase of a run or a move. A process that is killed leaves it to the next, so each step can
/// be repeated.
public struct VolumeStep: Hashable, Sendable {
  public indirect enum Work: Hashable, Sendable {
    case backUp(VolumeJob, BackupPass)
    /// Builds restored data beside the volume. A drill checks and deletes it.
    case restore(VolumeJob)
    /// Gets the images, and accepts the data from that node for as long as the step is listed.
    case receive(from: String, images: [ImageRequest])
    case send(to: String, isLast: Bool)
    /// Puts the restored or received data in the storage's place, and keeps what was there.
    case install
    /// Keeps the storage's data under another name, and leaves it empty.
    case setAside
    /// Looks whether the node sees the repository that another has written in this directory. It has no storage.
    case findRepository(directory: String, volume: String)
    /// Backs the cluster itself up, or checks that backup. It has no storage.
    case export(ExportJob)
    /// Copies the storage into a shared volume's file system. Without storage the shared volume begins empty.
    case fill(FillJob)
  }

  public enum BackupPass: Hashable, Sendable {
    /// A backup that does not stop its services, from beginning to end.
    case whole
    /// Stores most of the data while the services run.
    case first
    case last
    /// Makes the last pass a backup, and applies the retention.
    case finish
  }

  /// The ID differs for each phase.
  public var id: String
  public var token: String
  /// The subject for the log, such as `volume shop/uploads`.
  public var subject: String
  public var storage: [Mount]
  public var work: Work
  /// The step begins when the node has no container of these services any more.
  public var awaitedServices: [ServiceName] = []
  /// `install` marks the new data with these. Any other step checks them first, and fails on a mismatch.
  public var proofs: [VolumeProof] = []
  /// The host paths that the services bind besides their data. The step fails first if the node lacks one.
  public var boundPaths: [String] = []

  public init(id: String, token: String, subject: String, storage: [Mount], work: Work) {
    self.id = id
    self.token = token
    self.subject = subject
    self.storage = storage
    self.work = work
  }
}

/// A volume's backup, drill or restore.
public struct VolumeJob: Hashable, Sendable {
  public var stack: String
  public var run: RunWork<VolumeSpecification>
  /// Runs `before` and `after`; nil if the stack lacks it.
  public var service: ServiceName?
  /// A container of that service for `check`, with only the volume's mounts and without a network.
  public var check: TaskLaunch?
  /// The last good backup. A repository with neither this nor a later one is not the one that was written to.
  public var lastLabel: String?
  /// A backup stores it, and its restore returns it in the outcome.
  public var restorePoint: RestorePoint?
  /// Whether the log knows the node's directory as the volume's data. After a recovery it may hold newer data.
  public var isAtHome = true

  public init(stack: String, run: RunWork<VolumeSpecification>) {
    self.stack = stack
    self.run = run
  }

  /// The name, as `stack/volume`.
  public var name: String { "\(stack)/\(run.specification.name)" }
}

public struct VolumeStepReport: Hashable, Sendable {
  public var id: String
  /// The progress for operators, such as `copying files: 40%`.
  public var progress = ""
  /// The step's outcome, or nil while the step goes on.
  public var outcome: BackupOutcome?

  public init(id: String) { self.id = id }
}

extension VolumeSpecification: BackupSubject {}

extension BackupRun {
  /// The step's ID, for a volume's run.
  public var stepID: String { "\(token)/\(phase)" }
}

extension VolumeMove {
  public var stepID: String { "\(token)/\(phase)" }
  /// The receiver keeps this step until the data is complete, and reports its later failures there.
  public var receiverStepID: String { "\(token)/\(Phase.preparing)" }
  /// The node that runs the step of this phase.
  public var activeNode: String { phase == .copying || phase == .stopping ? from : to }
}

extension VolumeState {
  /// The step by which the other nodes look for the last backup's repository; nil if that is not a directory.
  public var repositoryStepID: String? {
    guard let settings = specification.backup, settings.bucket == nil else { return nil }
    return backups.lastGoodBackup.map { "\($0.id)/repository" }
  }
}

extension StaleCopy {
  public var stepID: String { "\(token)/old-data-on-\(node)" }
}

extension ResourceID {
  public static let volumes = Self(kind: Kind("volumes", failure: .volumeFailed), name: nil)
}

// MARK: A node's plan

extension State {
  public func volumePlan(on node: String) -> VolumePlan {
    var plan = storage.plan(on: node, job: job(for:_:), image: imageRequest(of:))
    plan.addExportSteps(of: self, on: node)
    let fills = fillSteps(on: node)
    plan.steps += fills
    plan.tokens += fills.map(\.token)
    return plan
  }

  private func job(for run: BackupRun, _ volume: VolumeState) -> VolumeJob {
    var job = VolumeJob(
      stack: volume.stack,
      run: volume.backups.work(for: run, of: secrets.effectiveSpecification(of: volume), in: self))
    job.service = storage.commandService(of: volume)
    job.restorePoint = run.restorePoint
    job.isAtHome = !volume.awaitsRestore && storage.holder(of: volume) == run.node
    job.lastLabel = volume.backups.lastGoodBackup?.label
    guard run.request.kind == .drill, let name = job.service, let revision = services[name]?.revision
    else { return job }
    // The entry that began the run placed no task, so the ID is free.
    let id = TaskID(placedAt: run.id, recoveries: recoveries, ordinal: 0)
    job.check = launch(
      of: DesiredTask(id: id, service: name, slot: 0, node: run.node, revision: revision, attempt: 0),
      cluster: cluster)
    job.check?.networks = ["none"]
    job.check?.volumes = []
    job.check?.sharedMounts = []
    job.check?.template.mounts.removeAll { $0.kind != .temporary && $0.source != volume.specification.source }
    return job
  }
}

extension Storage {
  /// Whether any node has had work on volumes, or may get some.
  public var hasVolumeData: Bool {
    !volumes.isEmpty || !volumeMoves.isEmpty || !staleCopies.isEmpty || !localVolumes.isEmpty
      || !sharedVolumes.isEmpty
  }

  /// - Parameters:
  ///   - job: describes a run to the driver.
  ///   - image: a service's present image.
  fileprivate func plan(
    on node: String, job: (BackupRun, VolumeState) -> VolumeJob, image: (ServiceName) -> ImageRequest?
  ) -> VolumePlan {
    var plan = VolumePlan()
    plan.watched = watchedProofs(on: node) + searchProofs + volumes.values.compactMap { $0.search(on: node) }
    for volume in volumes.values {
      guard let run = volume.backups.run, run.node == node else { continue }
      plan.tokens.append(run.token)
      if let step = step(of: run, volume, job: job) { plan.steps.append(step) }
    }
    for (name, move) in volumeMoves where move.isTransferring && [move.from, move.to].contains(node) {
      plan.tokens.append(move.token)
      if let step = step(of: move, name, on: node, image: image) { plan.steps.append(step) }
    }
    for copy in staleCopies.values where copy.node == node {
      let names = copy.storage.map(\.source)
      var step = VolumeStep(
        id: copy.stepID, token: copy.token, subject: "the old data of \(names.joined(separator: ", "))",
        storage: copy.storage, work: .setAside)
      step.awaitedServices = services.users(of: names)
      plan.steps.append(step)
    }
    return plan
  }

  /// A directory that only the volume's node has is lost with it, and no backup or drill there would show that.
  public func repositorySteps(on node: String) -> [VolumeStep] {
    volumes.values.compactMap { volume in
      guard let id = volume.repositoryStepID, let settings = volume.specification.backup,
        volume.backups.lastGoodBackup?.node != node
      else { return nil }
      return VolumeStep(
        id: id, token: "", subject: "volume \(volume.name)", storage: [],
        work: .findRepository(directory: settings.repository, volume: volume.name))
    }
  }

  private func step(of run: BackupRun, _ volume: VolumeState, job: (BackupRun, VolumeState) -> VolumeJob)
    -> VolumeStep?
  {
    let work: VolumeStep.Work
    switch (run.request.kind, run.phase) {
    case (_, .waiting), (_, .marking), (_, .staged), (_, .stopping), (_, .lastMarking): return nil
    case (.backup, .working):
      work = .backUp(job(run, volume), volume.specification.procedure.stops ? .first : .whole)
    case (_, .lastPass): work = .backUp(job(run, volume), .last)
    case (_, .finishing): work = .backUp(job(run, volume), .finish)
    case (_, .working): work = .restore(job(run, volume))
    case (_, .opening): work = .install
    }
    var step = VolumeStep(
      id: run.stepID, token: run.token, subject: "volume \(volume.name)", storage: [mount(of: volume)],
      work: work)
    let source = volume.specification.source
    if run.phase == .opening {
      step.proofs = [pendingProof(ofVolume: source, on: run.node)].compactMap(\.self)
    } else if run.request.kind == .backup, run.phase != .finishing {
      step.proofs = [proof(ofVolume: source, on: run.node)].compactMap(\.self)
    }
    if run.phase == .working, run.request.isInPlace, run.request.node != nil,
      localVolumes[source]?.home(on: run.node) == nil
    {
      step.boundPaths = boundPaths(of: services.users(of: [source], writing: true))
    }
    if run.phase == .lastPass || run.phase == .opening {
      step.awaitedServices = services.users(of: [source], writing: run.phase == .lastPass)
    }
    return step
  }

  /// The paths that the cluster does not bring to the node, and whose names are known before a task has a
  /// place.
  private func boundPaths(of group: [ServiceName]) -> [String] {
    let mounts = group.compactMap { services[$0] }.flatMap(\.liveTemplates).flatMap(\.mounts)
    let written = mounts.filter { !$0.isReadOnly && $0.isLocalStorage }.map(\.storageName)
    let brought = (written + pins.storageNames(of: group, on: nil)).map { $0 + "/" }
    let paths = mounts.filter { $0.kind == .bind && !$0.isEngineSocket }.map(\.storageName).filter { path in
      !path.utf8.contains(UInt8(ascii: "{"))
        && !brought.contains { (path + "/").hasPrefix($0) || $0.hasPrefix(path + "/") }
    }
    return Set(paths).sorted()
  }

  private func step(
    of move: VolumeMove, _ name: ServiceName, on node: String, image: (ServiceName) -> ImageRequest?
  ) -> VolumeStep? {
    var step = VolumeStep(
      id: move.stepID, token: move.token, subject: "the move of \(name)", storage: move.storage,
      work: .install)
    // The last pass marks the data as sent. If the managers lose the rest of the move, its old node knows better.
    step.proofs = move.storage.compactMap {
      pendingProof(ofVolume: $0.source, on: node) ?? proof(ofVolume: $0.source, on: node)
    }
    switch (move.phase, node == move.to) {
    case (.installing, true): step.proofs.removeAll { !$0.isHome }
    case (_, true):
      let images = move.services.compactMap(image)
      step.proofs.removeAll(where: \.isHome)
      step.boundPaths = boundPaths(of: move.services)
      step.id = move.receiverStepID
      step.work = .receive(from: move.from, images: images)
      return step
    case (.copying, false), (.stopping, false):
      step.work = .send(to: move.to, isLast: move.phase == .stopping)
    case (_, false): return nil
    }
    if move.stopsServices { step.awaitedServices = services.users(of: move.storage.map(\.source)) }
    return step
  }
}
