package import Cluster
internal import Support
internal import Synchronization
internal import Timing

// MARK: Protecting images from Docker's own pruning

extension DockerEngine {
  /// Whether a pull or a push has ended since `retainImages` last began.
  package var needsRetention: Bool { hasNewImages.withLock { $0 } }

  /// Protects the images that services run or can roll back to, and releases all others.
  ///
  /// Each gets a tag, because `docker image prune` and `docker system prune` remove images without one. It also
  /// gets a container that is never started, because `docker image prune --all` removes images without one.
  ///
  /// - Throws: the last failure, after all images were tried.
  package func retainImages(_ requests: [ImageRequest]) async throws {
    // One call at a time: to a second one, an image whose container the first is removing would look used.
    try await waitUntil(every: .milliseconds(20)) { !isRetaining.exchange(true, ordering: .acquiring) }
    defer { isRetaining.store(false, ordering: .releasing) }
    hasNewImages.withLock { $0 = false }
    let images = try await allImages()
    let requests = Set(requests)
    let entries = await ledger.entries
    let retained = images.filter { image in
      requests.contains { image.serves($0, on: node, entries[image.id]) }
    }
    let holders = try await containers(matching: [Labels.holds]).filter { $0.state == "created" }
    var failure: (any Error)?
    for image in retained {
      do {
        if !image.retentionTags.contains(image.retentionTag) { try await tag(image, as: image.retentionTag) }
        if !holders.contains(where: { $0.labels[Labels.holds] == image.id }) { try await hold(image) }
      } catch {
        failure = error
      }
    }
    for holder in holders where !retained.contains(where: { $0.id == holder.labels[Labels.holds] }) {
      do { try await remove(holder, named: holder.names.first ?? holder.id, withVolumes: true) } catch {
        failure = error
      }
    }
    let carrier = images.first { !$0.tags.isEmpty } ?? retained.first
    for image in images {
      let isRetained = retained.contains { $0.id == image.id }
      for name in image.retentionTags where !isRetained || name != image.retentionTag {
        do { try await untag(name, of: image, through: carrier) } catch { failure = error }
      }
    }
    if let failure { throw failure }
  }

  func tag(_ image: ImageDetails, as name: String) async throws {
    let request = EngineRequest(
      .post, "/images/\(percentEncoded(image.id))/tag",
      query: ["repo": ImageName(name).repository, "tag": ImageName(name).tag ?? ""],
      what: "tag the image \(image.shortID)")
    try await client.send(request).accept(404)
  }

  /// - Returns: false if the image, or a part of it, is missing.
  @discardableResult
  func hold(_ image: ImageDetails) async throws -> Bool {
    let request = try EngineRequest(
      .post, "/containers/create", query: ["name": "tercet-retained-\(image.shortID)"],
      what: "make a container that holds the image \(image.shortID)"
    ).body(HolderBody(image: image.id, labels: [Labels.holds: image.id])).timeout(Self.launchLimit)
    return try await client.send(request).accept(404, 409).status != 404
  }

  /// Docker deletes an image with its last name, and the image may be the operator's. So such a tag is first moved
  /// to a `carrier` that has another name. Without a carrier it stays.
  private func untag(_ name: String, of image: ImageDetails, through carrier: ImageDetails?) async throws {
    if image.tags.isEmpty, image.digests.isEmpty {
      guard let carrier else { return }
      try await tag(carrier, as: name)
      guard try await self.image(name)?.id == carrier.id else { return }
    }
    let request = EngineRequest(
      .delete, "/images/\(percentEncoded(name))", query: ["noprune": "1"], what: "remove the tag \(name)")
    try await client.send(request).accept(404, 409)
  }
}

/// `POST /containers/create`, for a container that is never started.
struct HolderBody: Encodable {
  var image: String
  var labels: [String: String]
  var entrypoint = ["/never-started"]
  var hasNoNetwork = true
  var hostConfig: [String: [MountBody]]?

  enum CodingKeys: String, CodingKey {
    case image = "Image"
    case labels = "Labels"
    case entrypoint = "Entrypoint"
    case hasNoNetwork = "NetworkDisabled"
    case hostConfig = "HostConfig"
  }
}
