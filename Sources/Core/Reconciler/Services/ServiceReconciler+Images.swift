import Cluster
import Raft

// MARK: Images

extension ServiceReconciler {
  /// Gets the images of tasks that may come here: those of a stop-first update, which waits for them while the old
  /// tasks serve, and those of services that this node may have to take over.
  mutating func fetchImages(_ state: State, _ desired: inout [Action]) {
    guard containers != nil, state.nodes[node, \.takesTasks] == true else { return }
    let (awaited, standby) = neededImages(state)
    let keys = (awaited + standby).map(\.key)
    for key in fetched.keys where !keys.contains(key) {
      fetched[key] = nil
      attempts.forgetFailures(of: .image(key))
    }
    for image in awaited where fetched[image.key]?.isThere != true { desired.append(.fetchImage(image)) }
    // `images` forgets after a while, so an image that was removed by hand is fetched again.
    for image in standby where !images.has(image.key) || fetched[image.key]?.isThere == false {
      desired.append(.fetchImage(image))
    }
  }

  /// Of the services that fit this node; sorted, each once.
  private func neededImages(_ state: State) -> (awaited: [ImageRequest], standby: [ImageRequest]) {
    var awaited = SortedMap<String, ImageRequest>()
    var standby = SortedMap<String, ImageRequest>()
    for name in state.services.keys {
      let isAwaited = state.awaitedImage(of: name) != nil
      guard isAwaited || state.prefetchesImage(of: name, on: node),
        let constraints = state.services[name, \.specification.placement.constraints],
        state.nodes[node, { $0.satisfies(constraints) }] == true, let image = state.imageRequest(of: name)
      else { continue }
      // Of two stacks with one image, only one may have the login.
      if isAwaited {
        if awaited[image.key]?.login == nil { awaited[image.key] = image }
      } else if standby[image.key]?.login == nil {
        standby[image.key] = image
      }
    }
    return (awaited.values, standby.values.filter { !awaited.has($0.key) })
  }
}
