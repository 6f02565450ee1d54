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

  /// The images that the nodes have under a name. A copy from another node does not count once the name
  /// has moved on to another build there.
  func copies(of image: String) -> [(node: String, image: NodeImage)] {
    let all = nodes.compactMap { node in node.named[image].map { (node: node.node, image: $0) } }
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
    let wasPulled = (deployed?.services ?? []).contains {
      $0.template.image == image && $0.template.imagePin?.digest != nil
    }
    return !wasPulled || held.contains(where: \.isPushed) || held.count == nodes.count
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
