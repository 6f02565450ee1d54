import Cluster
import PlantedBugs
import Raft

extension Controllers {
  /// Brings each service's tasks to their number, place, revision and health.
  mutating func decideServices(_ situation: Situation, _ look: inout Look) {
    // One for all services: what one of them takes of a node in this look, the next does not have.
    var scheduler = Scheduler(situation, settings: settings, setbacks: setbacks)
    for (name, service) in situation.state.services where service.specification.job == nil {
      if situation.state.isStoppedForRestore(stack: name.stack), !planted(.restoredUnderTasks) { continue }
      var plan = ServicePlan(
        name: name, service: service, situation: situation, settings: settings, scheduler: scheduler)
      plan.assess(&timers, &look)
      plan.rememberWork(&timers, &look)
      plan.settlePlaces(&timers, &look)
      plan.adjustCount(&look)
      plan.advanceRollout(&timers, &look)
      plan.rebalance(&timers, &look)
      for intent in plan.intents { look.propose(intent) }
      scheduler = plan.scheduler
    }
    decideJobs(situation, &scheduler, &look)
    setbacks = scheduler.setbacks
  }
}

/// What one look decides for one service.
struct ServicePlan {
  let name: ServiceName
  let service: ServiceState
  let situation: Situation
  let settings: ControlSettings
  var places: [Place]
  var scheduler: Scheduler
  /// Of each of its tasks.
  var contributions = SortedMap<TaskID, Contribution>()
  private(set) var remove: [TaskID] = []
  private(set) var add: [Assignment] = []
  private(set) var events: [RolloutEvent] = []
  /// Tasks of the new revision that failed in this look.
  var newFailures = 0
  var lastFailure = ""
  private let anchor = Anchor()

  init(
    name: ServiceName, service: ServiceState, situation: Situation, settings: ControlSettings,
    scheduler: Scheduler
  ) {
    self.name = name
    self.service = service
    self.situation = situation
    self.settings = settings
    places = situation.places(of: name, service)
    self.scheduler = scheduler
  }

  /// The policy by which tasks are replaced at present.
  var policy: UpdatePolicy { service.replacement }

  /// All that is decided, to be proposed together.
  var intents: [Intent] {
    var intents = events.map { Intent.rollout(name, revision: service.revision, $0) }
    if !remove.isEmpty || !add.isEmpty { intents.append(.assign(remove: remove, add: add)) }
    return intents
  }

  /// Whether this look leaves the service's tasks as they are.
  var isQuiet: Bool { remove.isEmpty && add.isEmpty && events.isEmpty }

  mutating func drop(_ task: Task) {
    remove.append(task.id)
    scheduler.release(task)
  }

  /// Places one more task in a slot; says whether there is room.
  mutating func start(
    slot: Int, on fixed: String?, revision: UInt64, attempt: Int = 0, _ look: inout Look
  ) -> Bool {
    if let fixed {
      if let shortage = scheduler.addressShortage(on: fixed) {
        look.note(Unplaceable(service: name, reasons: ["\(fixed) \(shortage)"]).description)
        return false
      }
      scheduler.count(name, on: fixed)
      add.append(Assignment(service: name, slot: slot, node: fixed, revision: revision, attempt: attempt))
      return true
    }
    switch scheduler.place(name, service, slot: slot) {
    case .success(let node):
      add.append(Assignment(service: name, slot: slot, node: node, revision: revision, attempt: attempt))
      return true
    case .failure(let unplaceable):
      look.note(unplaceable.description)
      return false
    }
  }

  mutating func report(_ event: RolloutEvent) { events.append(event) }

  /// Leaves the tasks as they are: what was decided about them is void.
  mutating func discardAssignments() {
    remove = []
    add = []
  }
}

// MARK: What is done

extension ServicePlan {
  /// Has it committed: a report is gone with its node, and a container with the next clean-up. Only when its node is there
  /// for a while longer: what ends because its machine is shut down may say that it succeeded, too.
  func rememberWork(_ timers: inout Timers, _ look: inout Look) {
    let done = over(succeeded: true, since: .remembersWork, &timers, &look)
    if !done.isEmpty { look.propose(.done(done)) }
    let failed = over(succeeded: false, since: .remembersFailures, &timers, &look)
    if !failed.isEmpty { look.propose(.failed(failed)) }
  }

  private func over(
    succeeded: Bool, since level: FeatureLevel, _ timers: inout Timers, _ look: inout Look
  ) -> [TaskID] {
    guard situation.state.featureLevel >= level, service.specification.isOver(succeeded: succeeded) else {
      return []
    }
    return places.flatMap(\.tasks).map(\.task).filter { task in
      guard !task.isDone, case .ended(succeeded, _)? = situation.phase(of: task), !isSilent(task.node) else {
        return false
      }
      return timers.hasHeld(.done(task.id), for: settings.doneAfter, &look)
    }.map(\.id)
  }
}

// MARK: Places: failed, lost, leaving, taken over

extension ServicePlan {
  mutating func settlePlaces(_ timers: inout Timers, _ look: inout Look) {
    // Replacing a surplus task of a pinned service would start a second writer on its volumes.
    let survivor = survivingSlot
    for place in places where survivor == nil || place.slot == survivor {
      guard let newest = place.tasks.last else { continue }
      // A while in which its node was lost counts: a reboot is no failure of a task that had run for months.
      if !newest.standing.isFailed { _ = timers.duration(of: .well(newest.task.id)) }
      // …but not one of a task that had failed by then.
      if newest.standing == .lost, hadFailed(newest.task) {
        _ = timers.duration(of: .failed(newest.task.id))
      }
      if isLeavingData(place) {
        drop(newest.task)
      } else if place.tasks.count > 1 {
        settleTakeover(place, newest, &timers, &look)
      } else {
        settle(newest.task, newest.standing, in: place, &timers, &look)
      }
    }
  }

  /// Whether that was the last word of its node.
  private func hadFailed(_ task: Task) -> Bool {
    switch situation.phase(of: task) {
    case .ended?, .unhealthy?: true
    case .serving?, .well?, .starting?, .preparing?, nil: false
    }
  }

  /// The newest task takes over from the older ones once it serves.
  private mutating func settleTakeover(
    _ place: Place, _ newest: (task: Task, standing: Standing), _ timers: inout Timers, _ look: inout Look
  ) {
    let older = place.tasks.dropLast()
    // What has done its work meanwhile needs no successor, once that is certain.
    if situation.state.featureLevel >= .remembersWork,
      let finished = older.first(where: { $0.standing == .finished })
    {
      guard finished.task.isDone else { return }
      for other in place.tasks where other.task.id != finished.task.id { drop(other.task) }
      return
    }
    // What a paused update has left in the middle, and serves nobody, goes: the place may have to move as what it was.
    if service.rollout?.isPaused == true, newest.task.revision == service.revision,
      older.contains(where: { $0.task.revision != service.revision }),
      contribution(of: newest.task) == .nothing
    {
      return drop(newest.task)
    }
    // While a rollout is paused the old revision keeps its places: what moves one of them takes over as well.
    let moves =
      newest.standing == .outdated && service.rollout?.isMoving != true
      && !older.contains(where: \.standing.isGood)
    let serves = (newest.standing.isServing || moves) && contribution(of: newest.task) == .serves
    switch newest.standing {
    case _ where serves || planted(.stoppedBeforeServing):
      for old in older { drop(old.task) }
    case .good,
      .outdated where moves:
      for old in older where old.standing.isFailed { drop(old.task) }
    case .givenUp(let message):
      let goesOn = policy.failureAction == .proceed && service.rollout?.isMoving == true
      guard !goesOn, older.contains(where: \.standing.holds) else {
        for old in older where old.standing != .lost { drop(old.task) }
        break
      }
      // The place stays with the older one. It may be tried again, but not at once.
      guard mayMoveAgain(after: newest.task, &timers, &look) else { break }
      drop(newest.task)
      countFailure(of: newest.task, message)
    case .failed(let message):
      noteSetback(of: newest.task)
      let isOutdated = newest.task.revision != service.revision && older.contains(where: \.standing.holds)
      let isRefused =
        scheduler.avoids(newest.task.node, for: name)
        && older.contains { $0.standing == .good(serving: true) }
      if isOutdated || isRefused {
        // It failed as what is no longer wanted, or where it was to be moved to: the place stays with the older one, and is
        // not moved there again at once.
        if isRefused || service.rollout?.isMoving != true {
          guard mayMoveAgain(after: newest.task, &timers, &look) else { break }
          avoid(newest.task.node)
        }
        drop(newest.task)
      } else {
        for old in older where old.standing.isFailed { drop(old.task) }
        replaceFailed(newest.task, message, in: place, &timers, &look)
      }
    // A global service's place waits for its node, and is gone with its node's fitness.
    case .lost where place.node != nil:
      break
    case .leaving where place.node != nil:
      for entry in place.tasks { drop(entry.task) }
    case .lost, .leaving, .outdated, .finished:
      giveBack(place, newest.task, to: older, &look)
    }
  }

  /// What was to take over is itself no longer wanted: the place goes back to an older one, unless that one serves
  /// nobody and what was to take over does.
  private mutating func giveBack(
    _ place: Place, _ newest: Task, to older: ArraySlice<(task: Task, standing: Standing)>, _ look: inout Look
  ) {
    let holders = older.filter(\.standing.holds)
    if holders.contains(where: { contribution(of: $0.task) == .serves }) { return drop(newest) }
    switch contribution(of: newest) {
    case .serves:
      for old in older where !old.standing.isGood { drop(old.task) }
    case .unknown:
      break
    case .outOfSight, .starting, .nothing:
      if !holders.isEmpty || start(slot: place.slot, on: place.node, revision: service.revision, &look) {
        drop(newest)
      }
    }
  }

  private mutating func settle(
    _ task: Task, _ standing: Standing, in place: Place, _ timers: inout Timers, _ look: inout Look
  ) {
    switch standing {
    case .good, .finished, .givenUp, .outdated:
      break
    case .failed(let message):
      noteSetback(of: task)
      replaceFailed(task, message, in: place, &timers, &look)
    case .lost:
      // A global task waits for its node, to be made anew there if it is of an old revision by then; any other goes
      // elsewhere, if there is an elsewhere.
      guard place.node == nil else {
        if task.revision != revision(inPlaceOf: task) { drop(task) }
        return
      }
      // It may only be out of sight: should its node be back before the other one serves, it goes on until then.
      scheduler.release(task)
      guard service.rollout?.isMoving != true || hasRoomBesidesMissing else { return }
      _ = start(slot: task.slot, on: nil, revision: revision(inPlaceOf: task), &look)
    case .leaving:
      if place.node != nil {
        drop(task)
      } else {
        scheduler.release(task)
        let isMoving = service.rollout?.isMoving == true
        guard !isMoving || hasRoomBesidesMissing else { return }
        let revision = isMoving ? service.revision : revision(inPlaceOf: task)
        _ = start(slot: task.slot, on: nil, revision: revision, &look)
      }
    }
  }

  private mutating func replaceFailed(
    _ task: Task, _ message: String, in place: Place, _ timers: inout Timers, _ look: inout Look
  ) {
    if let node = place.node, !takes(node) {
      // A global task's place is gone with its node's fitness.
      drop(task)
      return
    }
    // How long it was well before it failed: both are asked at every look, so that neither is forgotten.
    let well = timers.duration(of: .well(task.id))
    let failing = timers.duration(of: .failed(task.id))
    guard mayRestart(task, &timers, &look) else { return }
    let (window, limit) = (
      service.specification.restart.window, service.specification.restart.maximumAttempts
    )
    let life = Duration(nanoseconds: well.nanoseconds - failing.nanoseconds)
    let ranWell = window > .zero && life >= window
    // What fails again and again is what the new revision may be to mend: nothing is lost by it. A new leader does not
    // know for how long it was well.
    let wasSeen = situation.now - situation.leadingSince >= window + failing
    // The limit is for so many failures within the window, as Swarm counts them: evenly spread they come less often.
    let isRare = window > .zero && life.nanoseconds >= window.nanoseconds / Int64(max(1, limit))
    // What may have been given up before it led gets one attempt at once, and one more after the window.
    let isTried =
      !wasSeen && (task.attempt <= limit || timers.hasHeld(.failed(task.id), for: window, &look))
    let isAtLimit = limit > 0 && task.attempt >= limit && !isRare && !isTried
    let failsAgain = task.attempt > 0 && window > .zero && !ranWell && wasSeen
    let isHopeless = (failsAgain || isAtLimit) && service.rollout?.isMoving == true
    let revision = isHopeless ? service.revision : revision(inPlaceOf: task)
    // What fails rarely enough never uses its limit up: a new leader could not tell it from what was given up.
    let next = isRare && limit > 0 ? min(task.attempt, limit - 1) + 1 : task.attempt + 1
    let attempt = ranWell || revision != task.revision ? 0 : next
    guard !isAtLimit || attempt == 0 else {
      look.note("\(name) slot \(task.slot) failed \(attempt) times and is given up: \(message)")
      return
    }
    scheduler.release(task)
    if start(slot: task.slot, on: place.node, revision: revision, attempt: attempt, &look) {
      remove.append(task.id)
      countFailure(of: task, message)
    }
  }

  /// What fails again and again may do so because of its node, as with a full disk: others are tried first for a while.
  private mutating func noteSetback(of task: Task) {
    if task.attempt >= 2 { avoid(task.node) }
  }

  mutating func avoid(_ node: String) {
    scheduler.avoid(node, for: name, until: situation.now + settings.rebalanceAfter)
  }

  /// What was to take over failed while an older one holds the place: to try that again at once would never end.
  private func mayMoveAgain(after task: Task, _ timers: inout Timers, _ look: inout Look) -> Bool {
    let pause =
      service.rollout?.isMoving == true ? service.specification.restart.delay : settings.rebalanceAfter
    return timers.hasHeld(.failed(task.id), for: pause, &look)
  }

  /// A crash or a loss of the old revision while the new one is rolled out, or was found bad, is no reason to hurry
  /// the new one.
  private func revision(inPlaceOf task: Task) -> UInt64 {
    switch service.rollout?.phase {
    case .updating?, .paused?: service.template(of: task.revision) == nil ? service.revision : task.revision
    case .completed?, .rollingBack?, .rolledBack?, nil: service.revision
    }
  }

  /// Whether one more finds room besides what an update has just stopped: that place must not go to one more of the old
  /// revision.
  private var hasRoomBesidesMissing: Bool {
    // More than a few are missing because the service was scaled, and to try them all takes too long.
    guard (1...10).contains(missing) else { return true }
    var trial = scheduler
    return (0...missing).allSatisfy { _ in
      if case .success = trial.place(name, service) { true } else { false }
    }
  }

  /// How many places are to be filled yet.
  var missing: Int { max(0, situation.state.wantedTasks(of: service) - places.count) }

  /// Of a place that comes to the others: while a rollout is paused, what served before it.
  private var revisionOfNewPlaces: UInt64 {
    guard case .paused? = service.rollout?.phase, let previous = service.previousRevision,
      service.template(of: previous) != nil
    else { return service.revision }
    return previous
  }

  private func takes(_ node: String) -> Bool {
    guard let node = situation.state.nodes[node] else { return false }
    return node.takesTasks && node.satisfies(service.specification.placement.constraints)
  }

  /// The first replacement is immediate, further ones wait for the policy's delay.
  private func mayRestart(_ task: Task, _ timers: inout Timers, _ look: inout Look) -> Bool {
    let delay = task.attempt == 0 ? Duration.zero : service.specification.restart.delay
    return timers.hasHeld(.failed(task.id), for: delay, &look)
  }

  /// Counted when it is replaced, so that each failure counts once.
  private mutating func countFailure(of task: Task, _ message: String) {
    guard task.revision == service.revision, service.rollout?.isMoving == true else { return }
    newFailures += 1
    lastFailure = message
  }
}

// MARK: Number

extension ServicePlan {
  mutating func adjustCount(_ look: inout Look) {
    switch service.specification.mode {
    case .replicated(let wanted):
      removeSurplus(beyond: wanted)
      if places.count < wanted { addMissing(wanted - places.count, &look) }
    case .global:
      for (index, place) in places.enumerated()
      where places[..<index].contains(where: { $0.node == place.node }) {
        for entry in place.tasks where !remove.contains(entry.task.id) { drop(entry.task) }
      }
      for node in situation.state.nodes.values
      where node.takesTasks && node.satisfies(service.specification.placement.constraints)
        && !places.contains(where: { $0.node == node.name })
      {
        if policy.order == .stopFirst, situation.hasLeftover(of: name, slot: 1, on: node.name) { continue }
        _ = start(slot: 1, on: node.name, revision: revisionOfNewPlaces, &look)
      }
    }
  }

  /// Takes away what contributes least, then what would have to move, then from the zone with the most, then what is
  /// of an old revision, then the highest slot. What serves, or may by the time that this is committed, goes only
  /// when enough of the others serve.
  private mutating func removeSurplus(beyond wanted: Int) {
    let survivor = survivingSlot
    while places.count > wanted {
      let surplus = places.indices.filter { places[$0].slot != survivor }
      guard let least = surplus.max(by: { surplusRank(places[$0]) < surplusRank(places[$1]) }) else {
        return
      }
      let place = places.remove(at: least)
      let othersServe = places.count { contribution(of: $0) == .serves } >= wanted
      guard contribution(of: place) == .nothing || othersServe else {
        places.insert(place, at: least)
        return
      }
      // What was decided for its tasks before is void.
      add.removeAll { $0.slot == place.slot }
      for entry in place.tasks where !remove.contains(entry.task.id) { drop(entry.task) }
    }
  }

  /// The higher, the sooner a place goes.
  private func surplusRank(_ place: Place) -> (Int, Int, Int, Int, Int) {
    func zone(_ place: Place) -> String? {
      place.tasks.last.flatMap { situation.state.nodes[$0.task.node, \.zone] }
    }
    let newest = place.tasks.last
    return (
      -contribution(of: place).rawValue, newest?.standing == .leaving ? 1 : 0,
      places.count { zone($0) == zone(place) }, newest?.task.revision == service.revision ? 0 : 1, place.slot
    )
  }

  /// How many missing tasks of a service one look starts at most: it takes a moment, also for hundreds.
  static let startsAtOnce = 50

  private mutating func addMissing(_ missing: Int, _ look: inout Look) {
    // Unless nothing is left of what served before.
    let isKept = places.contains { $0.tasks.contains { $0.task.revision == revisionOfNewPlaces } }
    let revision = isKept ? revisionOfNewPlaces : service.revision
    var slot = 0
    for _ in 0..<min(missing, Self.startsAtOnce) {
      repeat { slot += 1 } while places.contains { $0.slot == slot }
      if policy.order == .stopFirst, situation.hasLeftover(of: name, slot: slot) { continue }
      guard start(slot: slot, on: nil, revision: revision, &look) else { return }
    }
  }
}

// MARK: Rebalance

extension ServicePlan {
  /// Moves one task at a time, start-first, to a zone that has two fewer, once its node has been well for a while. What
  /// ends by itself stays: it would have to begin anew.
  mutating func rebalance(_ timers: inout Timers, _ look: inout Look) {
    guard isQuiet, service.specification.mode != .global, !service.specification.isOver(succeeded: true),
      service.rollout?.isMoving != true,
      places.allSatisfy({ $0.tasks.count == 1 && isSettled($0.tasks[0]) })
    else { return }
    func zone(of node: String) -> String? { situation.state.nodes[node, \.zone] }
    let counts = places.map { place in
      places.count { zone(of: $0.tasks[0].task.node) == zone(of: place.tasks[0].task.node) }
    }
    guard
      let fullest = places.indices.max(by: { (counts[$0], places[$0].slot) < (counts[$1], places[$1].slot) })
    else { return }
    let task = places[fullest].tasks[0].task
    guard counts[fullest] >= 2 else { return }
    var trial = scheduler
    trial.release(task)
    guard case .success(let node) = trial.place(name, service), zone(of: node) != zone(of: task.node) else {
      return
    }
    let there = places.count { zone(of: $0.tasks[0].task.node) == zone(of: node) }
    guard counts[fullest] - there >= 2 else { return }
    guard timers.hasHeld(.takesTasks(node: node), for: settings.rebalanceAfter, &look) else { return }
    add.append(
      Assignment(service: name, slot: task.slot, node: node, revision: revision(inPlaceOf: task)))
  }

  /// Whether a task serves where it may stay, for all that is known. While a rollout is paused an old revision may.
  private func isSettled(_ entry: (task: Task, standing: Standing)) -> Bool {
    entry.standing == .good(serving: true)
      || (entry.standing == .outdated && contribution(of: entry.task) == .serves)
  }
}
