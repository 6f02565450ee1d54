import Cluster
import Manager
import Timing

/// The images of one machine's engine, and its way to the registry.
struct ImageStoreModel: Sendable {
  enum Registry { case working, refusing, stalled }

  var registry = Registry.working
  /// Since when each image is held, by key.
  var held = SortedMap<String, Instant>()
  /// The keys of the images that it has tried to copy since it last held them.
  var requested: Set<String> = []
}

// MARK: Images

extension ClusterSimulation {
  /// The other releases go by their names, as with `--resolve-image never`.
  private static let pinnedReleases = ["shop:4", "shop:5"]
  /// A node has heard by then that another one holds an image.
  private static let imageReportedWithin = Duration.seconds(10)

  func pinningImages(of stack: Stack) -> Stack {
    var stack = stack
    for (place, service) in stack.services.enumerated() {
      guard let number = Self.pinnedReleases.firstIndex(of: service.template.image) else { continue }
      stack.services[place].template.imagePin = ImagePin(
        digest: "sha256:" + String(repeating: "\(number)", count: 64))
    }
    return stack
  }

  func holds(_ image: ImageRequest, on index: Int) -> Bool {
    images[image.name] != .missing && machines[index].containers.images.held.has(image.key)
  }

  /// A pull ends only when the registry answers again.
  func isStalled(_ action: Action, on index: Int) -> Bool {
    guard case .fetchImage(let image) = action, image.source == .registry else { return false }
    return machines[index].containers.images.registry == .stalled
  }

  mutating func fetch(_ image: ImageRequest, on index: Int) -> ActionResult {
    if case .node = image.source { machines[index].containers.images.requested.insert(image.key) }
    let engine = machines[index].containers
    if engine.isDown || engine.isFailing { return .failed("the engine does not answer") }
    if holds(image, on: index) { return .done }
    switch image.source {
    case .local: return .lacksImage
    case .registry:
      if images[image.name] == .missing { return .failed("no such image") }
      if engine.images.registry == .refusing { return .failed("the login has expired") }
    case .node(let name):
      guard let sender = machine(named: name), canSend(image, from: sender, to: index) else {
        return .failed("the sender has failed")
      }
    }
    if engine.isFull { return .refused("the disk is full") }
    if image.source != .registry { counters[.imageCopies] += 1 }
    machines[index].containers.images.held[image.key] = now
    machines[index].containers.images.requested.remove(image.key)
    return .done
  }

  private func canSend(_ image: ImageRequest, from sender: Int, to index: Int) -> Bool {
    isAwake(sender) && network.connects(sender, index) && network.connects(index, sender)
      && !machines[sender].containers.isDown && holds(image, on: sender)
  }

  /// The result of a launch without its image. Checks `Invariant.imagesReachNodes`.
  mutating func launchWithoutImage(_ launch: TaskLaunch, on index: Int) -> ActionResult {
    guard let failure = launch.imageFailure else { return .lacksImage }
    counters[.imageFailures] += 1
    let image = launch.imageRequest
    guard !machines[index].containers.images.requested.contains(image.key),
      let view = machines[index].manager?.view(at: machines[index].clock.local(at: now))
    else { return .failed(failure) }
    for report in view.reports.map(\.report) where report.holds(image: image.key) {
      guard let sender = machine(named: report.description.name), canSend(image, from: sender, to: index),
        let since = machines[sender].containers.images.held[image.key],
        now - max(since, disturbedAt) >= Self.imageReportedWithin
      else { continue }
      violate(
        .imagesReachNodes,
        "\(launch.task.containerName) fails for an image that \(machines[sender].name) holds")
    }
    return .failed(failure)
  }

  /// Whether every active node could take over a task of `web`, and roll it back, without the registry.
  func nodesHoldImages(_ state: State) -> Bool {
    guard let web = state.services[ExampleStack.web] else { return true }
    let runs = state.tasks(of: ExampleStack.web).contains { $0.revision == web.revision }
    let needed = web.revisions.filter { revision in
      revision.template.imagePin == nil
        ? runs && revision.number == web.revision
        : [web.revision, web.rollbackTarget].contains(revision.number)
    }
    return taken.allSatisfy { index in
      guard let node = state.nodes[machines[index].name], node.takesTasks,
        node.satisfies(web.specification.placement.constraints)
      else { return true }
      return needed.allSatisfy {
        holds(ImageRequest($0.template.image, pin: $0.template.imagePin), on: index)
      }
    }
  }
}
