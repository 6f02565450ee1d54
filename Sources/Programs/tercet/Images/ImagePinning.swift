import APIDocuments
import Cluster

/// Decides which build each service is pinned to, from what the nodes and the registries answered. It does no IO.
///
/// A service gets a new pin, and so a rollout, only if its tasks would run something else than they do. Otherwise the
/// pin is adopted by the deployed revision: that is how a service from before pinning gets one without a restart.
struct ImagePinning {
  private(set) var stack: Stack
  private(set) var deployed: Stack?
  private(set) var warnings: [DeployWarning] = []
  private(set) var refusals: [String] = []
  /// The services that have `build` and `image`, and were not built.
  let buildable: [String]
  private let resolution: ImageOptions.Resolution
  /// The services that `StackBuild` has pinned.
  private let built: [String]

  /// The nodes' answers for `images`.
  var nodes: [NodeImages] = []
  /// Nodes with an engine that gave no answer.
  var silentNodes: [String] = []
  /// The registries' answers for `registryImages` and `unverifiedReferences`.
  var digests: [String: DigestReply] = [:]

  init(stack: Stack, deployed: Stack?, resolution: ImageOptions.Resolution, buildable: [String] = []) {
    self.buildable = buildable
    self.stack = stack
    self.deployed = deployed
    self.resolution = resolution
    built = stack.services.filter { $0.template.imagePin != nil }.map(\.name)
  }

  /// The names to resolve; sorted, each once.
  var images: [String] { Set(stack.services.filter(isResolved).map(\.template.image)).sorted() }

  /// The new names that have a digest or are an ID. They need no pin, but `PlatformCheck` needs their platforms.
  var immutableImages: [String] {
    let new = stack.services.filter { resolution != .never && deployedTemplate(of: $0) == nil }
    return Set(new.map(\.template.image).filter { ImageName($0).isImmutable }).sorted()
  }

  /// The elements of `images` to ask a registry for.
  var registryImages: [String] {
    nodes.isEmpty ? [] : images.filter { !isLocal($0) && keptBuild(of: $0) == nil }
  }

  /// Sets the pins of `stack`, and the adopted ones in `deployed` too.
  mutating func pin() {
    if !images.isEmpty, !silentNodes.isEmpty {
      warn(
        .nodeNotReady,
        "no answer from node \(silentNodes.joined(separator: ", ")); images are resolved without it")
    }
    for (place, service) in stack.services.enumerated() where !built.contains(service.name) {
      let old = deployedTemplate(of: service)
      if isResolved(service), !foreignBuilds(of: service.template.image).isEmpty {
        stack.services[place].template.imagePin = pinBesideForeignBuild(for: service, old: old)
      } else if isResolved(service) {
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
    guard !built.contains(service.name) else { return false }
    guard resolution != .never, !ImageName(service.template.image).isImmutable else { return false }
    return resolution == .always || deployedTemplate(of: service) == nil
  }

  /// The deployed template, or nil unless the service is deployed with the same image name.
  private func deployedTemplate(of service: Service) -> TaskTemplate? {
    deployed?.services.first { $0.name == service.name && $0.template.image == service.template.image }?
      .template
  }

  /// The name on the nodes stands for another stack's build, so the service keeps its own, or follows the registry.
  private mutating func pinBesideForeignBuild(for service: Service, old: TaskTemplate?) -> ImagePin? {
    let image = service.template.image
    let cause = "the nodes' \(image) is another stack's build"
    let remedy = "pass --build, or share that build with `tercet image push \(image)`"
    if let kept = keptBuild(of: image) {
      let own = old?.imagePin ?? kept
      if !foreignBuilds(of: image).contains(where: { own.distinctIDs.contains($0.id) }) {
        warn(.imageChoice, "\(cause), so stack \(stack.name) keeps its deployed image; \(remedy)")
      }
      return own
    }
    let result = pin(for: service, old: old)
    if result == nil { refuse("\(cause), and stack \(stack.name) has none of its own; \(remedy)") }
    return result
  }

  private mutating func pin(for service: Service, old: TaskTemplate?) -> ImagePin? {
    guard var new = resolved(service.template.image, deployed: old?.imagePin) else { return old?.imagePin }
    guard let old else { return announced(new, of: service) }
    let running = nodes.flatMap { node in (node.running[service.name] ?? []).map { (node.node, $0) } }
    let builds = copies(of: service.template.image).map(\.image)
    let runsNew = running.allSatisfy { node, image in
      new.digest.map(image.hasDigest)
        ?? new.ids[node].map { $0 == image.id }
        // Without a build of its own, the node would copy one.
        ?? (image.isCopy != true || builds.contains(where: image.isSameBuild))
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
    let held = copies(of: image)
    let local = ImagePin(
      ids: held.map { Setting($0.node, $0.image.id) }, isPushed: held.contains { $0.image.isPushed })
    let unverified = verificationFailure(of: image)
    if let digest = digests[image]?.digest, unverified == nil {
      let builders = held.filter { origin(of: $0.image, named: image) == .local }.map(\.node)
      guard !builders.isEmpty else { return ImagePin(digest: digest) }
      let subject =
        "node \(builders.joined(separator: ", ")) has a build of \(image) that is not the registry's"
      guard isLocal(image) else {
        warn(
          .imageChoice,
          "\(subject), and the registry's is used; `tercet image push \(image)` sends a build to all nodes")
        return ImagePin(digest: digest)
      }
      warn(
        .imageChoice,
        "\(subject), and that build is used; to use the registry's, run `docker rmi \(image)` there")
      return local
    }
    if nodes.isEmpty, !silentNodes.isEmpty, old != nil {
      refuse("cannot resolve \(image), because no node answers; \(Self.keepingDeployed)")
    }
    guard let failure = digests[image]?.failure ?? unverified else { return held.isEmpty ? nil : local }
    // The nodes' tags may be older than a deployed digest, which was pulled without its tag.
    let usesLocal = !held.isEmpty && old?.digest == nil
    // A name that no registry knows is normal for a local build, whose origin the containerd store leaves open.
    let isPulled = held.contains { origin(of: $0.image, named: image) == .registry }
    let mayBePulled =
      held.contains { origin(of: $0.image, named: image) == .unknown } && digests[image]?.isMissing != true
    if usesLocal, !isPulled, !mayBePulled, unverified == nil { return local }
    let cause = "cannot resolve \(image) in its registry (\(failure))"
    if let old, old.digest != nil || isPulled {
      refuse(
        "\(cause), so the deployed build may be outdated; deploy again later, or \(Self.keepingDeployed)")
    } else if isPulled {
      refuse(
        "\(cause), so the nodes' copies may be outdated; deploy again later, or pass `--resolve-image never` to "
          + "run those copies")
    } else if usesLocal {
      warn(.imageChoice, "\(cause); the nodes' own copies are used")
    } else if old != nil {
      warn(.imageChoice, "\(cause); the deployed build stays, which came from no registry")
    } else {
      warn(.taskMayWait, "\(cause); each node pulls it for itself, so their builds may differ")
    }
    return usesLocal ? local : nil
  }

  /// Warns of a new pin that is not the same build on all nodes.
  private mutating func announced(_ pin: ImagePin, of service: Service) -> ImagePin {
    guard pin.digest == nil else { return pin }
    let image = service.template.image
    let held = copies(of: image).map(\.image)
    if held.contains(where: { copy in held.contains { !$0.isSameBuild(as: copy) } }) {
      warn(
        .imageChoice,
        "the nodes have different builds of \(image), and each runs its own; `tercet image push` sends one to all"
      )
    }
    return pin
  }

  private mutating func adopt(_ pin: ImagePin, for service: Service) {
    guard let place = deployed?.services.firstIndex(where: { $0.name == service.name }) else { return }
    let adoption = PinAdoption(
      service: service.name, image: service.template.image,
      replacing: deployed?.services[place].template.imagePin, pin: pin)
    stack.images = stack.images ?? StackImages()
    stack.images?.adoptions.append(adoption)
    deployed?.services[place].template.imagePin = pin
  }

  private static let keepingDeployed = "pass `--resolve-image changed` to keep the deployed build"

  private mutating func warn(_ kind: DeployWarning.Kind, _ text: String) {
    let warning = DeployWarning(kind, text)
    if !warnings.contains(warning) { warnings.append(warning) }
  }

  private mutating func refuse(_ text: String) {
    if !refusals.contains(text) { refusals.append(text) }
  }
}
