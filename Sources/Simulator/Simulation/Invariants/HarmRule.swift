import Cluster
import Manager
import Timing

/// Checks `Invariant.shortFaultsDoNoHarm` and `Invariant.tasksStayUntilReplaced`.
///
/// A fault that meets a calm cluster puts them in force. They stay in force until something happens that may rightly
/// stop a container or a server: `Incident.severity`, `excused(by:)` and `interruptions` list all of that.
struct HarmRule: Sendable {
  enum Subject: CaseIterable, Sendable {
    /// No primary moves, and no session with a database is closed.
    case databases
    /// No healthy container stops, no session between services is closed, and the ingress stays.
    case services
    /// `web` keeps its number of tasks and its traffic, however long a fault lasts.
    case capacity
  }

  /// A fault has to end this long before the tolerance.
  static let margin = Duration.seconds(1)
  /// Faults with less time between them count as one fault.
  static let gap = Duration.seconds(2)
  /// An excuse lasts this long, as a request may take 5 s to reach the log.
  static let excusedFor = Duration.seconds(6)
  static let sampleInterval = Duration.milliseconds(250)
  /// An original that is back so long before its replacement is healthy must win.
  static let clearLead = Duration.seconds(3)
  /// These operations stop a stack or move its database.
  static let interruptions: [ClusterOperation.Kind] = [
    .databaseRestore, .databaseCopy, .volumeRestore, .jointRestore, .restoreBatch, .recovery, .evacuation,
    .stackHold,
  ]

  var protected: [Subject] = []
  /// The map is looked up only.
  var excuses: [Subject: (excuse: Excuse, at: Instant)] = [:]
  /// The present fault, until `gap` after its end.
  var fault: (began: Instant, ended: Instant?)?
  var healedAt = Instant.origin
  /// A spike has made tasks of `web` unhealthy. They may be replaced, and the ingress may leave their node.
  var wasOverloaded = false
  /// The shortest tolerance that any node may have used since the fault began.
  var tolerance = Tolerance.shortest
  /// The shortest tolerance before and after the recent requests to change it.
  var changing: (tolerance: Tolerance, at: Instant)?
  /// Since when `web` has tasks that work, and none of them gets traffic.
  var starvedSince: Instant?
  var nextSample = Instant.origin
  var samples = 0
  /// The scenario's time zero.
  var origin = Instant.origin

  func excuse(for subject: Subject) -> Excuse? {
    protected.contains(subject) ? nil : excuses[subject]?.excuse ?? .unsettledCluster
  }
}

extension ClusterSimulation {
  // MARK: When the rule is in force

  mutating func noteForHarmRule(before incident: Incident) {
    closeBrokenSessions()
    followFault()
    switch incident.severity {
    case .harmless: break
    case .destructive(let subjects): excuse(subjects, .destructiveFault)
    case .passing, .slowness: if harm.fault == nil { protectIfCalm() }
    }
  }

  mutating func noteForHarmRule(after incident: Incident) {
    if incident.severity != .harmless, hasPassingFault { harm.fault = (harm.fault?.began ?? now, nil) }
    followFault()
    closeBrokenSessions()
  }

  mutating func noteForHarmRule(_ intent: Intent) {
    noteForLifecycle(intent)
    guard case .settings(.tolerance(let new)) = intent else {
      return excuse(excused(by: intent), .requestedChange)
    }
    harm.changing = (min(new, shortestTolerance), now)
    harm.tolerance = min(new, harm.tolerance)
  }

  private func excused(by intent: Intent) -> [HarmRule.Subject] {
    switch intent {
    case .deploy(let stack) where stack.databases.allSatisfy(differsOnlyInParameters): [.services, .capacity]
    // A node without data is drained in the same entry, so no evacuation is ever seen to run.
    case .volume(.beginBatch(.evacuate)): HarmRule.Subject.allCases
    case .scale, .restart, .rollBack, .rollBackStack, .remove, .release, .volume, .network, .ingress, .label:
      [.services, .capacity]
    case .databaseChange(_, .pause): []
    case .deploy, .promote, .takeOver, .databaseChange, .drain, .forget, .managers: HarmRule.Subject.allCases
    default: []
    }
  }

  private func differsOnlyInParameters(_ specification: DatabaseSpecification) -> Bool {
    var present = newestDatabases?[specification.name]?.specification
    present?.parameters = specification.parameters
    present?.fileStores = specification.fileStores
    return present == specification
  }

  mutating func excuse(_ subjects: [HarmRule.Subject], _ excuse: Excuse) {
    harm.protected.removeAll(where: subjects.contains)
    for subject in subjects { harm.excuses[subject] = (excuse, now) }
  }

  private var shortestTolerance: Tolerance {
    let chosen = machines.indices.compactMap { machines[$0].process?.read { $0.state.settings.tolerance } }
    let requested = harm.changing.flatMap { now - $0.at < HarmRule.excusedFor ? $0.tolerance : nil }
    return min(chosen.min() ?? .shortest, requested ?? .longest)
  }

  private mutating func protectIfCalm() {
    harm.tolerance = shortestTolerance
    openSessions()
    let candidates = HarmRule.Subject.allCases.filter { subject in
      !harm.protected.contains(subject)
        && harm.excuses[subject].map { now - $0.at >= HarmRule.excusedFor } ?? true
    }
    let background: [ClusterOperation.Kind] = [
      .rollout, .jobRun, .parameterCheck, .vacuum, .certificateOrder,
    ]
    guard !candidates.isEmpty, !hasPassingFault, !checksDrains, taken.count == machines.count,
      meets(.oneLeader),
      meets(.onePrimary), operations.running.allSatisfy({ $0.kind.isRoutine || background.contains($0.kind) })
    else { return }
    let servicesAreCalm = hasCalmServices
    if servicesAreCalm { harm.wasOverloaded = false }
    harm.protected += candidates.filter { $0 == .databases || servicesAreCalm }
  }

  /// Every service that runs all the time has its tasks, all of them healthy and spread over the zones.
  private var hasCalmServices: Bool {
    guard let state = newestState, ingressShortfall(state) == nil,
      ExampleStack.excludedNodes(in: state).isEmpty
    else { return false }
    return state.services.allSatisfy { name, service in
      guard runsAllTheTime(name, in: state) else { return true }
      var zones = dataZones.map { (name: $0, tasks: 0) }
      var isHealthy = true
      for machine in machines {
        for container in machine.containers.running {
          guard let application = machine.containers.applications[container.task], application.service == name
          else { continue }
          isHealthy =
            isHealthy && container.isHealthy && !container.hasPassedEarly && application.busy == nil
            && state.tasks.has(container.task)
          for place in zones.indices where zones[place].name == machine.zone { zones[place].tasks += 1 }
        }
      }
      let counts = zones.map(\.tasks)
      let desired = state.desiredTasks(of: service)
      return isHealthy && counts.reduce(0, +) == desired && state.tasks(of: name).count == desired
        && (counts.max() ?? 0) - (counts.min() ?? 0) <= 1 && service.rollout?.isMoving != true
    }
  }

  /// Jobs end, and each renewal of a certificate replaces the tasks that have it.
  private func runsAllTheTime(_ service: ServiceName, in state: State) -> Bool {
    service != ExampleStack.work && !state.isJob(service)
      && service.stack != ExampleStack.certificateStack.name
  }

  /// Whether a passing fault lasts, judged by the models, so that it does not matter which incident ends a
  /// fault.
  private var hasPassingFault: Bool {
    !flapping.isEmpty || network.hasFault(usual: usualQualities, at: now)
      || machines.indices.contains {
        !isAwake($0) || machines[$0].disk.hasFault || machines[$0].hasServiceFault
      }
  }

  private mutating func followFault() {
    if operations.running.contains(where: { HarmRule.interruptions.contains($0.kind) }) {
      excuse(HarmRule.Subject.allCases, .requestedChange)
    }
    guard let fault = harm.fault else { return }
    if (fault.ended ?? now) - fault.began + HarmRule.margin > harm.tolerance.duration {
      excuse([.databases, .services], .longFault)
    }
    guard let ended = fault.ended else {
      // An election on slow disks takes seconds, so they prolong another fault.
      if !hasPassingFault, machines.allSatisfy({ $0.disk.latency == .zero }) {
        harm.fault = (fault.began, now)
        harm.healedAt = now
      }
      return
    }
    guard now - ended >= HarmRule.gap else { return }
    harm.fault = nil
    if harm.protected.count == HarmRule.Subject.allCases.count { counters[.toleratedFaults] += 1 }
  }

  mutating func sampleHarm() {
    harm.nextSample = now + HarmRule.sampleInterval
    harm.samples += 1
    // Without a silence, only incidents and actions close sessions.
    if harm.fault != nil { closeBrokenSessions() }
    followFault()
    guard harm.samples.isMultiple(of: 4) else { return }
    openSessions()
    checkTraffic()
  }

  // MARK: Checks

  /// The cluster cannot know how long a fault will last, so harm that comes too early counts during a long fault too.
  mutating func noteHarm(to subject: HarmRule.Subject, concernsWeb: Bool = true, _ text: String) {
    followFault()
    guard harm.protected.contains(subject) else { return }
    violate(
      .shortFaultsDoNoHarm, "\(text), although no fault came within a second of the tolerance",
      unless: [.overloadedTasks: subject == .services && concernsWeb && harm.wasOverloaded])
  }

  /// An engine is about to remove a container.
  mutating func noteStop(of task: TaskID, on index: Int) {
    guard let container = machines[index].containers.running.first(where: { $0.task == task }),
      machines[index].containers.answers(container),
      let application = machines[index].containers.applications[task],
      let state = newestState, runsAllTheTime(application.service, in: state)
    else { return }
    counters[.stops] += 1
    if container.startedMilliseconds <= harm.origin.milliseconds { counters[.originalStops] += 1 }
    // A volume's scheduled backup stops its services.
    if isStoppedOnPurpose(application.service, in: state) { excuse([.services], .requestedChange) }
    let name = machines[index].name
    noteHarm(
      to: .services, concernsWeb: container.isOfWeb, "\(name) stops the healthy container \(container.name)")
    guard container.isOfWeb, harm.protected.contains(.capacity) else { return }
    if container.isHealthy { checkReplacement(of: container, on: index) }
    let left = workingWebTasks - 1
    let required = invariants.fewestRequired(since: now)
    if left < required {
      violate(
        .tasksStayUntilReplaced,
        "\(name) stops \(container.name) before a replacement serves, which leaves \(left) of \(required) tasks"
      )
    }
  }

  /// A healthy task is being stopped. Its replacement must not have been the slower of the two.
  private mutating func checkReplacement(of original: ContainerObservation, on index: Int) {
    guard harm.fault == nil, let since = machines[index].containers.applications[original.task]?.healthyAt
    else { return }
    let back = max(since, harm.healedAt)
    func tasks(inZoneOf host: Int) -> Int {
      machines.filter { $0.zone == machines[host].zone }.flatMap(\.containers.running).count(where: \.isOfWeb)
    }
    // Otherwise it may be a move that spreads the tasks.
    for host in machines.indices where tasks(inZoneOf: host) >= tasks(inZoneOf: index) {
      for other in machines[host].containers.running
      where other.sharesSlot(with: original) && other.task > original.task
        && other.startedMilliseconds < back.milliseconds
      {
        guard let application = machines[host].containers.applications[other.task],
          let ready = application.passedEarlyAt ?? application.healthyAt,
          ready - back > HarmRule.clearLead
        else { continue }
        violate(
          .tasksStayUntilReplaced,
          "\(original.name) is stopped, although it was back \((ready - back).milliseconds) ms before \(other.name) served"
        )
      }
    }
  }

  /// An engine is about to start a task of `web`. A second start would feed a spike.
  mutating func noteStart(ofWeb task: DesiredTask) {
    guard harm.wasOverloaded, harm.protected.contains(.services), isInForce(.tasksStayUntilReplaced),
      let state = newestState
    else { return }
    let others = machines.flatMap(\.containers.running).filter {
      $0.isOfWeb && $0.isRunning && $0.task != task.id && state.tasks.has($0.task)
    }
    guard !others.contains(where: \.isHealthy), let first = others.first(where: { $0.health == .starting })
    else { return }
    violate(
      .tasksStayUntilReplaced,
      "all tasks are unhealthy, and \(task.containerName) starts beside \(first.name)")
  }

  var workingWebTasks: Int {
    machines.indices.reduce(0) { sum, index in
      sum + machines[index].containers.running.count { $0.isOfWeb && machines[index].containers.answers($0) }
    }
  }

  private mutating func checkTraffic() {
    guard harm.protected.contains(.capacity), harm.fault == nil,
      webTasksWithTraffic(on: machines.indices).isEmpty, workingWebTasks > 0
    else {
      harm.starvedSince = nil
      return
    }
    let since = harm.starvedSince ?? now
    harm.starvedSince = since
    if now > since {
      violate(.tasksStayUntilReplaced, "web has tasks that work, and none of them gets traffic")
    }
  }
}
