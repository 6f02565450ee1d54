import APIDocuments
import Cluster

// Tells a build on the nodes from a copy of a registry's image. The containerd image store does not record the
// difference, so the registry is asked whether it has the copy's digest.

extension ImagePinning {
  enum Origin { case local, registry, unknown }

  /// `repository@digest` of the copies whose origin the registries' answers for `registryImages` leave open.
  var unverifiedReferences: [String] {
    let references = images.filter { digests[$0]?.digest != nil }.flatMap { image in
      copies(of: image).map(\.image).filter { origin(of: $0, named: image) == .unknown }
        .compactMap { reference(to: $0, named: image) }
    }
    return Set(references).sorted()
  }

  /// The builds of other stacks that the nodes have under a name, and that this stack must not run. A stack that neither
  /// builds the image nor has it from a registry has no other source, and takes such a build.
  func foreignBuilds(of image: String) -> [NodeImage] {
    let name = ImageName(image).canonical
    let isBuildable = stack.services.contains { buildable.contains($0.name) && $0.runs(name) }
    guard isBuildable || wasPulled(image) else { return [] }
    return nodes.compactMap { $0.named[image] }.filter { $0.isForeignBuild ?? false }
  }

  /// The stack's deployed build of an image whose name another stack's build has taken.
  func keptBuild(of image: String) -> ImagePin? {
    guard !foreignBuilds(of: image).isEmpty else { return nil }
    return deployedPins(of: image).first { $0.digest == nil }
  }

  private func wasPulled(_ image: String) -> Bool { deployedPins(of: image).contains { $0.digest != nil } }

  private func deployedPins(of image: String) -> [ImagePin] {
    (deployed?.services ?? []).map(\.template).filter { $0.image == image }.compactMap(\.imagePin)
  }

  /// The images that the nodes have under a name, without `foreignBuilds`. A copy from another node does not count once
  /// the name has moved on to another build there.
  func copies(of image: String) -> [(node: String, image: NodeImage)] {
    let foreign = foreignBuilds(of: image)
    let all = nodes.compactMap { node in node.named[image].map { (node: node.node, image: $0) } }
      .filter { !foreign.contains(where: $0.image.isSameBuild) }
    let originals = all.map(\.image).filter { $0.isCopy != true }
    return all.filter { originals.isEmpty || originals.contains(where: $0.image.isSameBuild) }
  }

  func origin(of copy: NodeImage, named image: String) -> Origin {
    if copies(of: image).contains(where: { $0.image.isPushed && $0.image.isSameBuild(as: copy) }) {
      return .local
    }
    if copy.digests.contains(where: { $0.hasPrefix(ImageName(image).repository + "@") }) { return .registry }
    guard let reference = reference(to: copy, named: image) else { return .local }
    if digests[image]?.digest == copy.unverifiedDigest || digests[reference]?.digest != nil {
      return .registry
    }
    return digests[reference]?.isMissing == true ? .local : .unknown
  }

  /// An image that was built, imported or pushed on the nodes is not taken from a registry, where its name
  /// may belong to somebody else. A build on only some nodes does not replace a deployed image from a
  /// registry, though.
  func isLocal(_ image: String) -> Bool {
    let held = copies(of: image).map(\.image)
    guard !held.isEmpty, held.allSatisfy({ origin(of: $0, named: image) == .local }) else { return false }
    return !wasPulled(image) || held.contains(where: \.isPushed) || held.count == nodes.count
  }

  /// Those of `registryImages` whose registry has failed, and may answer a moment later. A likely local build is left out.
  var unansweredImages: [String] {
    registryImages.filter { image in
      guard digests[image]?.failure != nil, digests[image]?.isMissing != true else { return false }
      let held = copies(of: image)
      return held.isEmpty || held.contains { origin(of: $0.image, named: image) == .registry }
    }
  }

  /// Why the registry did not say whether it has a copy's digest.
  func verificationFailure(of image: String) -> String? {
    copies(of: image).map(\.image).filter { origin(of: $0, named: image) == .unknown }
      .compactMap { reference(to: $0, named: image).flatMap { digests[$0]?.failure } }.first
  }

  private func reference(to copy: NodeImage, named image: String) -> String? {
    copy.unverifiedDigest.map { "\(ImageName(image).repository)@\($0)" }
  }
}
