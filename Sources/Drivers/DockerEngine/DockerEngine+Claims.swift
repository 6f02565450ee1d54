package import Cluster

// MARK: The stack that has built an image
//
// All stacks share a node's image names. So the ledger records who last gave an image a name: a stack's build, or an
// operator's `image push`. The sender says so at once, because its deployment may never reach the log.

extension DockerEngine {
  /// The stack whose build gave the image this name; nil if none did.
  package func builder(of id: String, named name: String) async -> String? {
    await ledger.entries[id]?.senders?[ImageName(name).canonical]?.stack
  }

  /// Does nothing if the name has moved on to another image.
  ///
  /// - Parameter stack: nil for `image push`.
  package func claim(_ id: String, named name: String, for stack: String?) async throws {
    guard let image = try await image(name), image.id == id else { return }
    await claim(image, named: ImageName(name).canonical, for: stack)
  }

  /// Takes from the log the claims that the node lacks: for a copy from another node, or after the loss of its ledger.
  ///
  /// - Parameter builds: `State.builtImages`.
  package func claimBuilds(_ builds: [(stack: String, image: ImageRequest)]) async throws {
    guard !builds.isEmpty else { return }
    let entries = await ledger.entries
    for image in try await allImages() {
      for (stack, request) in builds where image.serves(request, on: node, entries[image.id]) {
        let name = ImageName(request.name).canonical
        if await ledger.entries[image.id]?.senders?[name] == nil {
          await claim(image, named: name, for: stack)
        }
      }
    }
  }

  /// A build is Tercet's to prune, also if it ran in this engine, unless it equals an image from a registry.
  private func claim(_ image: ImageDetails, named name: String, for stack: String?) async {
    var ownNames: [String] = []
    if let stack, await registryDigests(of: image).isEmpty {
      ownNames = [name] + image.tags.filter { ImageName($0).belongs(toStack: stack) }
    }
    await ledger.record(ImageLedger.Sender(stack: stack), of: image.id, named: name, ownNames: ownNames)
  }
}
