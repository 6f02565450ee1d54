import Cluster
import Raft

/// Runs the services' controller on a copy of the state. Every node has every image from the second pass on, every task
/// serves from the pass after its assignment, and every removed container ends at once. No time passes, so no timeout
/// ends a wait.
struct DryRun {
  /// Updates keep their own parallelism for this many passes, which shows their downtime. Then they replace all
  /// remaining tasks at once, so that the number of passes does not grow with the replicas.
  private static let exactPasses = 24
  /// Enough passes to start `Service.maximumReplicas`, with room to spare.
  private static let maximumPasses = 100
  /// A task's ID has 14 bits for its position in the entry.
  private static let maximumAssignments = 1 << 14

  private(set) var state: State
  /// The tasks for which the last pass has found no node.
  private(set) var unplaceable: [Unplaceable] = []
  private(set) var hasChangedTasks = false
  /// The parts of each node's real report that the scheduler reads, by node.
  private var conditions = SortedMap<String, Report>()
  /// The services that have a task which listens on a port. Looked up only.
  private var listening: Set<ServiceName> = []
  /// The nodes report an update's image only after the leader's first pass. That pass therefore places new services
  /// while the tasks that the update stops still count.
  private var awaitsImages: Bool

  /// - Parameter reports: the nodes' present reports. A node without one counts as sound.
  init(_ state: State, reports: [Report]) {
    self.state = state
    awaitsImages = state.services.values.contains { $0.rollout?.isMoving ?? false }
    self.state.assumeSearchesEnded()
    self.state.assumeVolumesFilled()
    self.state.assumeNoUpdateDelays()
    for real in reports {
      var report = Report(description: real.description, process: 1, sequence: 1, appliedIndex: 0)
      report.lacksEngine = real.lacksEngine
      report.refusedImages = real.refusedImages
      report.anonymousVolumes = real.anonymousVolumes
      report.network = real.network
      report.network?.reached = []
      conditions[real.description.name] = report
      listening.formUnion(real.tasks.filter(\.mayListen).compactMap { state.tasks[$0.task]?.service })
    }
  }

  /// Runs passes until none changes anything.
  ///
  /// - Parameter observe: gets the state after a pass, and the last entry whose tasks serve in that state.
  mutating func settle(observing observe: (State, Index) -> Void = { _, _ in }) {
    for number in 0..<Self.maximumPasses {
      if number == Self.exactPasses { state.assumeUnlimitedParallelism() }
      let served = state.appliedIndex
      let goesOn = runPass() || awaitsImages
      awaitsImages = false
      // The controller also works while an update waits for its command, as when it moves a task.
      guard goesOn || state.assumeUpdateCommandsSucceeded() else { return }
      if number < Self.exactPasses { observe(state, served) }
    }
  }

  mutating func lose(zone: String) {
    for node in state.nodes.values where node.zone == zone { _ = apply(.health(node: node.name, .lost)) }
  }

  /// Gives the volumes of a job the home that its first run would give them.
  mutating func placeVolumes(ofJob name: ServiceName) {
    guard let task = firstTasks(ofJobs: [name])[0].assignments.first else { return }
    state.assumeEnded(task)
  }

  /// For each job, the tasks with which a run would begin if no other run were active.
  func firstTasks(ofJobs names: [ServiceName]) -> [(assignments: [Assignment], obstacle: JobRun.Reason?)] {
    guard !names.isEmpty else { return [] }
    var controllers = Controllers()
    let input = makeInput(for: &controllers)
    let settings = controllers.settings
    return names.map { name in
      guard let service = input.service(ofJob: name), let job = service.specification.job,
        let runs = state.jobs[name]
      else { return ([], nil) }
      var scheduler = Scheduler(input, settings: settings, setbacks: Setbacks())
      for task in input.index.tasks(of: name) { scheduler.release(task) }
      let plan = JobPlan(
        name: name, service: service, job: job, state: runs, input: input, settings: settings)
      return plan.firstTasks(onlyOnNewNodes: false, &scheduler)
    }
  }

  /// The controllers' input for the present state.
  var input: ControllerInput {
    var controllers = Controllers()
    return makeInput(for: &controllers)
  }

  /// Runs one pass, and returns whether it has changed the state.
  private mutating func runPass() -> Bool {
    releaseAddresses()
    var controllers = Controllers()
    let input = makeInput(for: &controllers)
    var pass = ControllerPass(nextPass: .origin)
    controllers.decideServices(input, &pass)
    unplaceable = pass.unplaceable
    var changes: [(remove: [TaskID], add: [Assignment])] = []
    var completed: [ServiceName] = []
    for intent in pass.intents {
      if case .assign(let remove, let add) = intent { changes.append((remove, add)) }
      if case .rollout(let name, _, .completed) = intent { completed.append(name) }
    }
    let isAssigned = assign(changes)
    if isAssigned { hasChangedTasks = true }
    if !completed.isEmpty { state.assumeRolloutsCompleted(of: completed) }
    return isAssigned || !completed.isEmpty
  }

  /// An entry takes time in proportion to all services, so the services share one unless it is refused.
  private mutating func assign(_ changes: [(remove: [TaskID], add: [Assignment])]) -> Bool {
    guard !changes.isEmpty else { return false }
    let add = changes.flatMap(\.add)
    if add.count <= Self.maximumAssignments, apply(.assign(remove: changes.flatMap(\.remove), add: add)) {
      return true
    }
    return changes.count { apply(.assign(remove: $0.remove, add: $0.add)) } > 0
  }

  private mutating func releaseAddresses() {
    let ended =
      state.network?.attachments.keys.filter { !state.tasks.has($0) && !state.oneOffs.has($0) } ?? []
    if !ended.isEmpty { _ = apply(.network(.release(ended))) }
  }

  /// Applies the intent, and returns whether it was accepted.
  private mutating func apply(_ intent: Intent) -> Bool {
    let proposal = Proposal(request: nil, origin: "controller/plan", wallClockMilliseconds: 0, intent: intent)
    return state.apply(proposal, at: state.appliedIndex + 1).outcome == .accepted
  }

  private func makeInput(for controllers: inout Controllers) -> ControllerInput {
    var input = ControllerInput(
      state: state, reports: reports, heard: SortedMap(), listeningSince: .origin, leadingSince: .origin,
      now: .origin)
    input.index = controllers.taskCache.index(for: input, engineless: [])
    return input
  }

  private var reports: SortedMap<String, Report> {
    let updated = state.services.values.filter { $0.rollout != nil }.map(\.specification.template.imageKey)
    let images = Set(updated).sorted().map { ImageReport(image: $0, failure: nil) }
    var reports = SortedMap<String, Report>()
    for (name, node) in state.nodes where node.health == .ready {
      var report =
        conditions[name] ?? Report(description: node.description, process: 1, sequence: 1, appliedIndex: 0)
      report.appliedIndex = state.appliedIndex
      report.images = awaitsImages ? [] : images
      reports[name] = report
    }
    for task in state.tasks.values where !task.isDone {
      var seen = TaskReport(task: task.id, name: "", phase: .serving)
      seen.identity = task.identity
      seen.listensOnPort = listening.contains(task.service)
      reports.update(task.node) { $0.tasks.append(seen) }
    }
    return reports
  }
}
