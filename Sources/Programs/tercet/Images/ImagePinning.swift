import APIDocuments
import Cluster

/// Decides which build each service is pinned to, from what the nodes and the registries answered. It does no IO.
///
/// A service gets a new pin, and so a rollout, only if its tasks would run something else than they do. Otherwise the
/// pin is adopted by the deployed revision: that is how a service from before pinning gets one without a restart.
struct ImagePinning {
  private(set) var stack: Stack
  private(set) var deployed: Stack?
  private(set) var warnings: [String] = []
  private let resolution: ImageOptions.Resolution

  /// The nodes' answers for `images`.
  var nodes: [NodeImages] = []
  /// Nodes with an engine that gave no answer.
  var silentNodes: [String] = []
  /// The registries' answers for `registryImages`.
  var digests: [String: DigestReply] = [:]

  init(stack: Stack, deployed: Stack?, resolution: ImageOptions.Resolution) {
    self.stack = stack
    self.deployed = deployed
    self.resolution = resolution
  }

  /// The names to resolve; sorted, each once.
  var images: [String] { Set(stack.services.filter(isResolved).map(\.template.image)).sorted() }

  /// Those of `images` to ask a registry for.
  var registryImages: [String] { nodes.isEmpty ? [] : images.filter { !isLocal($0) } }

  /// Sets the pins of `stack`, and the adopted ones in `deployed` too.
  mutating func pin() {
    if !images.isEmpty, !silentNodes.isEmpty {
      warn("no answer from node \(silentNodes.joined(separator: ", ")); images are resolved without it")
    }
    for (place, service) in stack.services.enumerated() {
      let old = deployedTemplate(of: service)
      if isResolved(service) {
        stack.services[place].template.imagePin = pin(for: service, old: old)
      } else if var old {
        // The file's secrets have no versions yet.
        old.secrets = service.template.secrets
        guard resolution == .changed || old.isSameBesidesPin(as: service.template) else { continue }
        stack.services[place].template.imagePin = old.imagePin
      }
    }
  }

  private func isResolved(_ service: Service) -> Bool {
    guard resolution != .never, !ImageName(service.template.image).isImmutable else { return false }
    return resolution == .always || deployedTemplate(of: service) == nil
  }

  /// Nil unless the service is deployed with the same image name.
  private func deployedTemplate(of service: Service) -> TaskTemplate? {
    deployed?.services.first { $0.name == service.name && $0.template.image == service.template.image }?
      .template
  }

  /// An image that was built, imported or pushed on the nodes is not resolved in a registry, where its name
  /// may belong to somebody else. A build on only some nodes does not replace a deployed image from a
  /// registry, though.
  private func isLocal(_ image: String) -> Bool {
    let held = nodes.compactMap { $0.named[image] }
    let pushed = held.filter(\.isPushed).map(\.id)
    let prefix = ImageName(image).repository + "@"
    guard !held.isEmpty,
      held.allSatisfy({ pushed.contains($0.id) || !$0.digests.contains { $0.hasPrefix(prefix) } })
    else { return false }
    let wasPulled = (deployed?.services ?? []).contains {
      $0.template.image == image && $0.template.imagePin?.digest != nil
    }
    return !wasPulled || !pushed.isEmpty || held.count == nodes.count
  }

  private mutating func pin(for service: Service, old: TaskTemplate?) -> ImagePin? {
    guard var new = resolved(service.template.image, deployed: old?.imagePin) else { return old?.imagePin }
    guard let old else { return announced(new, of: service) }
    let running = nodes.flatMap { node in (node.running[service.name] ?? []).map { (node.node, $0) } }
    let runsNew = running.allSatisfy { node, image in
      new.digest.map { digest in image.digests.contains { $0.hasSuffix("@\(digest)") } }
        ?? (new.ids[node] ?? image.id == image.id)
    }
    guard let oldPin = old.imagePin else {
      // Nobody can tell what the silent nodes run.
      if runsNew, !silentNodes.isEmpty { return nil }
      // Before a rollout, the running images are recorded for its rollback.
      adopt(runsNew ? new : ImagePin(ids: running.map { Setting($0.0, $0.1.id) }), for: service)
      return announced(new, of: service)
    }
    if oldPin.digest != nil, new.digest != nil { return new }
    let agrees =
      oldPin.digest == nil && new.digest == nil
      && new.ids.allSatisfy { oldPin.ids[$0.name] ?? $0.value == $0.value }
    guard running.isEmpty ? agrees : runsNew else { return announced(new, of: service) }
    if new.digest == nil {
      // A node that is silent, or has lost the tag, keeps its build.
      new = ImagePin(ids: oldPin.ids.filter { new.ids[$0.name] == nil } + new.ids, isPushed: new.isPushed)
    }
    if new != oldPin { adopt(new, for: service) }
    return new
  }

  /// The build that the name currently refers to; nil if unknown.
  private mutating func resolved(_ image: String, deployed old: ImagePin?) -> ImagePin? {
    if let digest = digests[image]?.digest { return ImagePin(digest: digest) }
    let held = nodes.compactMap { node in node.named[image].map { (node.node, $0) } }
    let local = ImagePin(ids: held.map { Setting($0.0, $0.1.id) }, isPushed: held.contains { $0.1.isPushed })
    guard let failure = digests[image]?.failure else { return held.isEmpty ? nil : local }
    // The nodes' tags may be older than a deployed digest, which was pulled without its tag.
    let usesLocal = !held.isEmpty && old?.digest == nil
    let outcome =
      usesLocal
      ? "the nodes' own copies are used"
      : old != nil ? "the deployed build stays" : "each node pulls it for itself, so their builds may differ"
    warn("cannot resolve \(image) in its registry (\(failure)); \(outcome)")
    return usesLocal ? local : nil
  }

  /// Warns of a new pin that is not the same build on all nodes.
  private mutating func announced(_ pin: ImagePin, of service: Service) -> ImagePin {
    guard pin.digest == nil else { return pin }
    let image = service.template.image
    let lacking = nodes.map(\.node).filter { pin.ids[$0] == nil }
    if pin.distinctIDs.count > 1 {
      warn(
        "the nodes have different builds of \(image), and each runs its own; `tercet image push` sends one to all"
      )
    } else if !lacking.isEmpty, service.placement.constraints.isEmpty {
      warn("node \(lacking.joined(separator: ", ")) lacks \(image); run `tercet image push \(image)`")
    }
    return pin
  }

  private mutating func adopt(_ pin: ImagePin, for service: Service) {
    guard let place = deployed?.services.firstIndex(where: { $0.name == service.name }) else { return }
    let adoption = PinAdoption(
      service: service.name, image: service.template.image,
      replacing: deployed?.services[place].template.imagePin, pin: pin)
    stack.images = StackImages(adoptions: (stack.images?.adoptions ?? []) + [adoption])
    deployed?.services[place].template.imagePin = pin
  }

  private mutating func warn(_ text: String) {
    if !warnings.contains(text) { warnings.append(text) }
  }
}
