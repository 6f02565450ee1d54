import Cluster
import Timing

/// Tells the driver of the node's work on volumes, and reports how far that has come.
struct VolumeReconciler: ResourceReconciler {
  let node: String
  var attempts = Attempts()
  /// The plan that the driver has; nil until it has one.
  private var applied: VolumePlan?
  private var steps: [VolumeStepReport] = []
  private var sightings: [VolumeSighting] = []

  init(node: String) { self.node = node }

  func share(_ facts: inout LocalFacts) { facts.volumeSteps = steps }

  mutating func take(_ observation: Observation, at now: Instant) -> Bool {
    if case .volumeMarks(let seen) = observation {
      defer { sightings = seen }
      return sightings != seen
    }
    guard case .volumes(let seen) = observation else { return false }
    defer { steps = seen }
    return steps != seen
  }

  mutating func plan(_ pass: Pass, _ state: State, _ desired: inout [Action]) {
    guard state.storage.hasVolumeData || state.clusterBackup.isActive || applied != nil,
      state.nodes.runsContainers(node)
    else {
      return
    }
    var plan = state.volumePlan(on: node)
    plan.steps.removeAll {
      pass.facts.waitingRuns.contains($0.token) || !hasEnded($0.awaitedServices, state, pass.facts)
    }
    plan.steps = plan.steps.compactMap { withMount($0, pass.facts) }
    plan.steps += state.storage.repositorySteps(on: node)
    if plan != applied { desired.append(.volumes(plan)) }
  }

  /// A fill begins once its mount answers, and goes on while the mount waits for the database. Other steps need no mount.
  private func withMount(_ step: VolumeStep, _ facts: LocalFacts) -> VolumeStep? {
    guard case .fill(var job) = step.work else { return step }
    guard let mount = facts.sharedMounts?.first(where: { $0.id == job.mount }),
      mount.answers || mount.condition == .waiting
    else { return nil }
    job.root = mount.root
    var located = step
    located.work = .fill(job)
    return located
  }

  /// Whether no container of these services runs here, or is about to.
  private func hasEnded(_ services: [ServiceName], _ state: State, _ facts: LocalFacts) -> Bool {
    guard !services.isEmpty else { return true }
    guard let containers = facts.containers else { return false }
    let isLaunching = facts.launching.contains { id in
      // The service of a removed task is not known any more, so the task may belong to one of these services.
      guard let task = state.tasks[id] else { return true }
      return services.contains(task.service)
    }
    return !isLaunching
      && !containers.contains { container in
        !container.hasExited && services.contains(container.identity.service)
      }
  }

  mutating func didEnd(_ action: Action, _ result: ActionResult, at now: Instant) {
    if case .volumes(let plan) = action, result.failure == nil { applied = plan }
  }

  var problems: [Problem] { mismatches + failuresToSetAside }

  private var mismatches: [Problem] {
    // The set is looked up only, never iterated.
    let watched = Set(applied?.watched ?? [])
    return sightings.compactMap { sighting in
      guard case .mismatch(let reason) = sighting.proof.verdict(on: sighting.mark),
        watched.contains(sighting.proof)
      else { return nil }
      return Problem(.volumeMismatch, FailureText(reason), subject: sighting.proof.source)
    }
  }

  /// The leader ends any other step that fails.
  private var failuresToSetAside: [Problem] {
    (applied?.steps ?? []).compactMap { step in
      guard step.work == .setAside, let outcome = steps.first(where: { $0.id == step.id })?.outcome,
        outcome.verdict != .succeeded
      else { return nil }
      return Problem(.volumeFailed, "\(step.subject) cannot be set aside: \(outcome.message)")
    }
  }

  func fill(_ report: inout Report, _ state: State, _ facts: LocalFacts) {
    report.volumeSteps = steps
    for volume in state.volumes.values {
      guard let proof = volume.search(on: node), let seen = sightings.first(where: { $0.proof == proof })
      else { continue }
      var search = VolumeStepReport(id: volume.searchID)
      if let expected = volume.expected, expected.accepts(seen) {
        search.outcome = BackupOutcome(.succeeded, "")
      } else {
        search.outcome = BackupOutcome(.failed, "")
      }
      report.volumeSteps.append(search)
    }
    for seen in sightings where state.localVolumes[seen.proof.source]?.searchProof == seen.proof {
      var answer = VolumeStepReport(id: seen.proof.searchID)
      answer.outcome = BackupOutcome(seen.searchAnswer.reported, "")
      report.volumeSteps.append(answer)
    }
    report.markedVolumes = sightings.compactMap(\.confirmation)
  }
}
