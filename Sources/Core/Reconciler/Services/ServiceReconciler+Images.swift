import Cluster
import Raft

// MARK: Images

extension ServiceReconciler {
  /// Gets the images of tasks that may come here: those of a stop-first update, which waits for them while the old
  /// tasks serve, and those of services that this node may have to take over.
  mutating func fetchImages(_ excerpt: SharedExcerpt, _ desired: inout [Action]) {
    guard containers != nil, excerpt.state.nodes[node]?.takesTasks == true else { return }
    let needed = neededImages.value(for: excerpt) { [node] in NeededImages(on: node, $0.state) }
    for key in fetched.keys where !needed.awaited.has(key) && !needed.standby.has(key) {
      fetched[key] = nil
      attempts.forgetFailures(of: .image(key))
    }
    for (key, image) in needed.awaited where fetched[key]?.isThere != true {
      desired.append(.fetchImage(image))
    }
    // `images` forgets after a while, so an image that was removed by hand is fetched again.
    for (key, image) in needed.standby where !images.has(key) || fetched[key]?.isThere == false {
      desired.append(.fetchImage(image))
    }
  }
}

/// The images of the services that fit a node, by key; each once.
struct NeededImages: Equatable, Sendable {
  private(set) var awaited = SortedMap<String, ImageRequest>()
  private(set) var standby = SortedMap<String, ImageRequest>()

  init(on node: String, _ state: StateExcerpt) {
    for name in state.services.keys {
      let isAwaited = state.awaitedImage(of: name) != nil
      // A job that reroutes visitors runs during an outage, so it cannot wait for a registry, resolved or not.
      guard isAwaited || state.prefetchesImage(of: name, on: node) || state.reroutes(name),
        let constraints = state.services[name]?.specification.placement.constraints,
        state.nodes[node]?.satisfies(constraints) == true, let image = state.imageRequest(of: name)
      else { continue }
      let key = image.key
      // Of two stacks with one image, only one may have the login.
      if isAwaited {
        if awaited[key]?.login == nil { awaited[key] = image }
      } else if standby[key]?.login == nil {
        standby[key] = image
      }
    }
    for key in awaited.keys { standby[key] = nil }
  }
}
