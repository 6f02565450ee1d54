package import Cluster
internal import Foundation
internal import Logging
package import NIOCore
internal import Support
internal import Synchronization
package import Timing

/// An image that Tercet fetched or that a service uses.
package struct StoredImage: Sendable {
  package let details: ImageDetails
  /// The image's tags; without any, the names under which it was fetched or is used.
  package let names: [String]
  /// Tercet brought it to the node, and nobody has tagged it since: it may be pruned.
  package let isOwned: Bool
  package let isPushed: Bool
  package let services: [ServiceName]
  /// A service's revision or any container, also one of another owner, needs it.
  package let isUsed: Bool
}

// MARK: Loading, listing and pruning images

extension DockerEngine {
  /// The limit covers the upload and the unpacking. The server drops a stalled client much sooner.
  private static let loadLimit = Duration.seconds(6 * 3_600)

  func allImages() async throws -> [ImageDetails] {
    let request = EngineRequest(.get, "/images/json", query: ["all": "true"], what: "list images")
    return try await client.send(request.timeout(.seconds(60))).decode([ImageDetails].self)
  }

  package func isPushed(_ id: String) async -> Bool { await ledger.entries[id]?.isPushed == true }

  /// `repository@digest` of the registries that the image is known to be in: from the engine, and from the
  /// driver's own pulls by tag.
  package func registryDigests(of image: ImageDetails) async -> [String] {
    guard image.hasManifestID, let entry = await ledger.entries[image.id], !entry.isPushed, !entry.isCopy
    else {
      return image.registryDigests
    }
    return Set(image.registryDigests + entry.names.map { "\(ImageName($0).repository)@\(image.id)" }).sorted()
  }

  /// The image ID of each task's container.
  package func imageIDs(ofStack stack: String) async throws -> [TaskID: String] {
    let labels = ["\(Labels.cluster)=\(cluster)", "\(Labels.stack)=\(stack)"]
    let pairs = try await imageUses(["label": labels]).compactMap { use in
      Labels.taskID(use.labels?[Labels.task]).map { ($0, use.image) }
    }
    return Dictionary(pairs) { first, _ in first }
  }

  /// Passes the output of `docker save` to the engine as it arrives.
  package func load<Archive: AsyncSequence & Sendable>(_ archive: Archive, named name: String) async throws
    -> ImageDetails where Archive.Element == ByteBuffer
  {
    let replaced = try await image(name)
    if replaced != nil, try await information().deletesReplacedImages {
      throw DockerError.replacedImageDeleted(image: name)
    }
    let before = Set(try await allImages().map(\.id))
    do {
      let loaded = try await importArchive(archive, holding: name, what: "load the image \(name)")
      await ledger.record(loaded.id, name: name, isNew: !before.contains(loaded.id), isPushed: true)
      return loaded
    } catch {
      // An image that could not be unpacked has taken the name with it. The first error is the one to report.
      if let replaced, (try? await image(name)) == nil {
        try? await tag(replaced, as: ImageName(name).canonical)
      }
      throw error
    }
  }

  /// - Throws: `DockerError.invalidArchive` if the engine refuses the archive, unless the fault is the node's.
  func importArchive<Archive: AsyncSequence & Sendable>(
    _ archive: Archive, holding name: String, what: String
  )
    async throws -> ImageDetails where Archive.Element == ByteBuffer
  {
    do { try await loadArchive(archive, what: what) } catch let error as DockerError {
      guard case .refused(what, _, let reason) = error, !error.isFaultOfNode else { throw error }
      throw DockerError.invalidArchive(reason: "Docker's engine refuses it (\(reason))")
    }
    hasNewImages.withLock { $0 = true }
    guard let loaded = try await image(name) else {
      throw DockerError.invalidArchive(reason: "it holds no image of that name")
    }
    return loaded
  }

  /// - Returns: the image IDs that the engine has named, as it does for images without a tag.
  @discardableResult
  func loadArchive<Archive: AsyncSequence & Sendable>(_ archive: Archive, what: String) async throws
    -> [String] where Archive.Element == ByteBuffer
  {
    var request = EngineRequest(.post, "/images/load", query: ["quiet": "1"], what: what).timeout(
      Self.loadLimit)
    request.upload(archive, as: "application/x-tar")
    let answer = try await client.send(request).accept()
    let report = LoadReport(answer.body.readableBytesView)
    // Otherwise the next push would find the image present.
    for name in report.unusableImages { await remove(tag: name) }
    if let failure = report.failure { throw DockerError.refusal(what: what, status: 500, reason: failure) }
    return report.ids
  }

  /// - Parameter retained: `ServiceMap.retainedImages`.
  package func storedImages(retained: [(service: ServiceName, image: ImageRequest)]) async throws
    -> [StoredImage]
  {
    let entries = await ledger.entries
    let inContainers = Set(try await imageUses([:]).map(\.image))
    return try await allImages().compactMap { image in
      let users = retained.filter { image.serves($0.image, on: node, entries[image.id]) }
      let entry = entries[image.id]
      guard entry != nil || !users.isEmpty else { return nil }
      let known = users.isEmpty ? entry?.names ?? [] : users.map(\.image.name)
      return StoredImage(
        details: image, names: Set(image.tags.isEmpty ? known : image.tags).sorted(),
        isOwned: entry.map { $0.isFetched && image.tags.allSatisfy($0.names.contains) } ?? false,
        isPushed: entry?.isPushed == true, services: Set(users.map(\.service)).sorted(),
        isUsed: !users.isEmpty || inContainers.contains(image.id))
    }
  }

  /// Removes the images that Tercet fetched and that nothing has used for a while.
  ///
  /// - Returns: the images that were removed.
  package func pruneImages(
    retained: [(service: ServiceName, image: ImageRequest)], unusedFor retention: Duration
  ) async throws -> [StoredImage] {
    // An image that arrives from here on is newer than `retained`, and stays.
    let entries = await ledger.entries
    guard !entries.isEmpty else { return [] }
    // Releases the others. Pruning goes on if a full disk keeps an image from being protected.
    try? await retainImages(retained.map(\.image))
    let stored = try await storedImages(retained: retained)
    await ledger.update(
      used: stored.filter(\.isUsed).map(\.details.id),
      gone: entries.keys.filter { id in !stored.contains { $0.details.id == id } })
    var removed: [StoredImage] = []
    for image in stored where image.isOwned && !image.isUsed && entries[image.details.id] != nil {
      guard let lastUsed = await ledger.entries[image.details.id]?.lastUsed,
        (Date().timeIntervalSince1970 - lastUsed) * 1_000 >= Double(retention.milliseconds),
        try await remove(image.details)
      else { continue }
      await ledger.update(used: [], gone: [image.details.id])
      logger.info("pruned an image", metadata: ["image": "\(image.names)", "id": "\(image.details.id)"])
      removed.append(image)
    }
    return removed
  }

  /// Removes the image, but never by force: the engine keeps an image that has got a container or a child
  /// image meanwhile.
  func remove(_ image: ImageDetails) async throws -> Bool {
    // The engine removes an image by its ID only if it has one name at most. In the containerd store one digest
    // stands for all pulls of it, under any tag.
    let names = image.retentionTags + image.tags + image.digests
    let keepsParents = await ledger.entries[image.id]?.isBuiltHere == nil
    for reference in (names.count > 1 || image.hasManifestID ? names : []) + [image.id] {
      // A push may have moved the tag to another image.
      guard try await self.image(reference)?.id == image.id else { continue }
      let request = EngineRequest(
        .delete, "/images/\(percentEncoded(reference))", query: ["noprune": keepsParents ? "1" : "0"],
        what: "remove the image \(reference)")
      if try await client.send(request.timeout(.seconds(120))).accept(404, 409).status == 409 { return false }
    }
    return true
  }

  private func imageUses(_ filter: [String: [String]]) async throws -> [ImageUse] {
    let request = EngineRequest(
      .get, "/containers/json", query: ["all": "true", "filters": filters(filter)], what: "list containers")
    return try await client.send(request).decode([ImageUse].self)
  }
}

private struct ImageUse: Decodable {
  @DefaultEmpty var image: String
  let labels: [String: String]?

  enum CodingKeys: String, CodingKey {
    case image = "ImageID"
    case labels = "Labels"
  }
}
