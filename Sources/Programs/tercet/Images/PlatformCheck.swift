import APIDocuments
import Cluster

/// Compares the platforms of a deployment's new images with those of the nodes that may run them. It does no IO.
///
/// Where neither a node nor the registry names the platform, each node checks the image after its pull.
struct PlatformCheck {
  /// No node can run these.
  private(set) var refusals: [String] = []
  /// Only some can.
  private(set) var warnings: [String] = []

  /// - Parameter pinning: after `pin()`.
  init(_ pinning: ImagePinning) {
    for service in pinning.stack.services {
      let deployed = pinning.deployed?.services.first { $0.name == service.name }
      guard
        deployed?.template.imageKey != service.template.imageKey || deployed?.placement != service.placement
      else { continue }
      check(service, pinning)
    }
  }

  private mutating func check(_ service: Service, _ pinning: ImagePinning) {
    let image = ImageRequest(service.template.image, pin: service.template.imagePin)
    let nodes = pinning.nodes.filter { $0.fittingServices?.contains(service.name) == true }
    let unable = nodes.filter { node in
      let offered = Self.platforms(of: image, on: node, pinning)
      return !offered.isEmpty && node.platforms?.contains(where: offered.contains) == false
    }
    guard let first = unable.first, let needed = first.platforms?.first else { return }
    let offered = Set(Self.platforms(of: image, on: first, pinning)).sorted().joined(separator: ", ")
    let fact =
      "the image \(image.name) of service \(service.name) is for \(offered), which node "
      + "\(unable.map(\.node).joined(separator: ", ")) cannot run; build it with `--platform \(needed)`"
    if unable.count == nodes.count {
      refusals.append(fact)
    } else {
      warnings.append("\(fact) too, or add a constraint on node.platform.arch")
    }
  }

  /// Empty if unknown.
  private static func platforms(of image: ImageRequest, on node: NodeImages, _ pinning: ImagePinning)
    -> [String]
  {
    let copies = pinning.copies(of: image.name)
    if let digest = image.digest {
      let reply = pinning.digests[image.name]
      if reply?.digest == digest, let listed = reply?.platforms, !listed.isEmpty { return listed }
      // Another node's copy is only one of the digest's platforms.
      let own = node.named[image.name].flatMap { $0.hasDigest(digest) ? $0.platform : nil }
      return own.map { [$0] } ?? []
    }
    let pinned = copies.filter { image.pin?.distinctIDs.contains($0.image.id) != false }
    let own = pinned.filter { $0.node == node.node }
    return (own.isEmpty ? pinned : own).compactMap(\.image.platform)
  }
}
