import Cluster
import Timing

// MARK: Images

/// A node's knowledge of one image.
struct TrackedImage: Hashable, Sendable {
  var need: ImageNeeds.Need
  var isHeld = false
  /// When the engine last told whether it has the image; nil before that.
  var checkedAt: Instant?
  var search: ImageSearch?
  /// The result of the last search that failed.
  var failure: FailureText?
  /// A task or an update has needed the image since it is missing.
  var wasDemanded = false

  /// An operator may remove or load an image at any time.
  func isCheckDue(at now: Instant) -> Bool {
    now.isDue(every: .seconds(search == nil ? 60 : 5), last: checkedAt)
  }

  /// A new login or a new update does not inherit an earlier result.
  mutating func follow(_ new: ImageNeeds.Need) {
    guard new != need else { return }
    if new.urgency == .awaited && need.urgency != .awaited || new.logins != need.logins && !isHeld {
      self = TrackedImage(need: new)
    }
    need = new
  }
}

extension ServiceReconciler {
  /// Gets the images of `ImageNeeds`, and those for which a task waits.
  mutating func imageFetches(for tasks: [OwnTask], _ pass: Pass) -> [Action] {
    guard let containers, let own = pass.excerpt.state.nodes[node] else {
      // Failures during a restart of the engine say nothing about a source.
      images.updateAll { $0.search = nil }
      return []
    }
    let needs = imageNeeds.value(for: pass.excerpt) { ImageNeeds(on: own, $0.state) }.byKey
    for key in images.keys where !needs.has(key) {
      images[key] = nil
      attempts.forgetFailures(of: .image(key))
    }
    // An adopted pin changes a task's key.
    for own in tasks {
      guard let key = records[own.id]?.stage.awaitedImage, key != own.imageKey else { continue }
      handle(.imageSearchEnded(failure: nil), of: own.id)
    }
    let running = tasks.filter { task in
      containers.contains { $0.task == task.id && $0.condition == .running }
    }
    let offersSpares = own.description.isManager
    var requests: [(urgency: ImageNeeds.Urgency, request: ImageRequest)] = []
    for (key, need) in needs {
      let urgency = isAwaited(image: key) ? .awaited : need.urgency
      var image = images[key] ?? TrackedImage(need: need)
      image.follow(need)
      // A bare name may have moved to another image, which an update has to check.
      if image.isHeld || image.checkedAt == nil && urgency != .awaited,
        running.contains(where: { $0.imageKey == key })
      {
        image.isHeld = true
        image.checkedAt = pass.now
      }
      if urgency == .spare {
        image.search = nil
        image.failure = nil
        image.wasDemanded = false
      }
      let isWatched = urgency != .spare || image.isHeld || offersSpares && need.image.isResolved
      if isWatched, let request = advance(&image, key, urgency, own, pass) {
        requests.append((urgency, request))
      }
      images[key] = image
    }
    return requests.sorted { $0.urgency > $1.urgency }.map { .fetchImage($0.request) }
  }

  private mutating func advance(
    _ image: inout TrackedImage, _ key: String, _ urgency: ImageNeeds.Urgency, _ own: Node, _ pass: Pass
  ) -> ImageRequest? {
    let now = pass.now
    if image.isCheckDue(at: now), image.checkedAt == nil || !attempts.isUnderWay(.image(key)) {
      return image.need.image.from(.local)
    }
    guard !image.isHeld, urgency != .spare else { return nil }
    // The sender may have fallen silent, and the copy may still succeed.
    if case .fetchImage(let request)? = attempts.action(on: .image(key)), case .node = request.source {
      return nil
    }
    var search = image.search ?? ImageSearch(at: now)
    defer { image.search = search }
    if urgency == .awaited { image.wasDemanded = true }
    let options = options(for: image.need, isDemanded: urgency == .awaited, own, pass)
    if let request = search.next(among: options, at: now) {
      // The first holder has appeared, so a deploy should wait again.
      if request.source != .registry, search.copyFailure == nil { image.failure = nil }
      return request
    }
    guard search.hasFailed else { return nil }
    image.failure = search.failure
    endWait(forImage: key, failure: search.failure)
    // If the image exists, another node may succeed with the task.
    let exists = image.need.image.isResolved || pass.others.contains { $0.holds(image: key) }
    if search.cannotStore || search.mayBeOutage && exists && urgency == .awaited {
      noteFault(with: key, search.failure, at: now)
    }
    return nil
  }

  private func options(for need: ImageNeeds.Need, isDemanded: Bool, _ own: Node, _ pass: Pass)
    -> ImageSearch.Options
  {
    let image = need.image
    let key = need.image.key
    let nodes = pass.excerpt.state.nodes
    let senders = pass.others.filter { report in
      guard !report.lacksEngine, let sender = nodes[report.description.name] else { return false }
      return sender.sendsImages(to: own)
    }
    let holders = senders.filter { $0.holds(image: key) }.map(\.description)
    // The deployed build is better than whatever a registry has under its name.
    let isBuiltElsewhere = senders.contains { image.pin?.ids[$0.description.name] != nil }
    let isPulled = image.goesByName(on: node) && !isBuiltElsewhere && (isDemanded || need.isPulledInAdvance)
    let pulls =
      need.logins.isEmpty ? [image] : need.logins.map { ImageRequest(image.name, pin: image.pin, login: $0) }
    let nearestFirst = holders.filter { $0.zone == own.zone } + holders.filter { $0.zone != own.zone }
    return ImageSearch.Options(
      pulls: isPulled ? pulls : [], copies: nearestFirst.map { image.from(.node($0.name)) },
      hasSenders: !senders.isEmpty, isExpected: senders.contains { $0.isPulling(image: key) })
  }

  /// A launch never pulls, so that a task which is removed during a long pull has nothing under way.
  mutating func awaitImage(of launch: TaskLaunch, at now: Instant) {
    let key = launch.template.imageKey
    handle(.imageMissing(key: key), of: launch.task.id)
    images.update(key) {
      $0.isHeld = false
      $0.checkedAt = now
    }
    guard let search = images[key]?.search, search.hasFailed else { return }
    images.update(key) { $0.search = nil }
    attempts.forgetFailures(of: .image(key))
  }

  func isAwaited(image key: String) -> Bool { records.values.contains { $0.stage.awaitedImage == key } }

  private mutating func endWait(forImage key: String, failure: FailureText?) {
    for (task, record) in records where record.stage.awaitedImage == key {
      handle(.imageSearchEnded(failure: failure), of: task)
    }
  }

  mutating func didFetch(_ request: ImageRequest, _ result: ActionResult, at now: Instant) {
    let key = request.key
    guard var image = images[key] else { return attempts.forgetFailures(of: .image(key)) }
    defer { images[key] = image }
    if request.source == .local { image.checkedAt = now }
    switch result {
    case .done:
      // Finding an image that was there all along shows nothing about a fault.
      if image.search != nil { faults[key] = nil }
      image = TrackedImage(need: image.need, isHeld: true, checkedAt: now)
      endWait(forImage: key, failure: nil)
      attempts.forgetFailures(of: .image(key))
    // The engine has not answered a check, or a pull has ended after a copy overtook it.
    case .refused where image.isHeld: break
    case _ where image.isHeld && request.source != .local: break
    default:
      image.isHeld = false
      image.search = image.search ?? ImageSearch(at: now)
      image.search?.didFail(request, result)
    }
  }

  /// The status derives advice from the report for an image that nothing has demanded yet.
  var imageProblems: [Problem] {
    images.compactMap { key, image in
      guard image.wasDemanded, image.need.urgency >= .standby, let failure = image.failure else { return nil }
      return Problem(.imagePullFailed, "\(ResourceID.image(key)): \(failure)", subject: key)
    }
  }

  func fillImages(_ report: inout Report) {
    report.images = images.compactMap { key, image in
      image.isHeld || image.failure != nil ? ImageReport(image: key, failure: image.failure) : nil
    }
    report.pullingImages = images.compactMap { key, image in
      guard let search = image.search, search.isPulling else { return nil }
      return key
    }
  }
}

extension Report {
  fileprivate func isPulling(image key: String) -> Bool { pullingImages?.contains(key) == true }
}
