internal import AsyncHTTPClient
package import Cluster
internal import Foundation
internal import Logging
package import NIOCore
internal import Support
internal import Synchronization
internal import Timing

/// A sender's description of the image that it holds for a request.
package struct ImageOriginal: Sendable {
  /// One of `ImageRequest.identities`.
  package let identity: String
  package let fingerprint: String?
  /// The request's tag refers to it on the sender.
  package let isTagged: Bool

  package init(identity: String, fingerprint: String?, isTagged: Bool) {
    self.identity = identity
    self.fingerprint = fingerprint
    self.isTagged = isTagged
  }
}

// MARK: Copying images between nodes
//
// An archive has no registry digest in the classic image store, and the two stores give it different IDs. So a copy is
// checked by its fingerprint, and the ledger records which image it stands for.

extension DockerEngine {
  /// Gets an image from the named node, and passes it to `loadCopy`.
  package typealias ImageCopier = @Sendable (ImageRequest, _ sender: String) async throws -> Void

  /// The classic store is silent while it prepares an archive, and both stores while they unpack one.
  private static let copySilence = Duration.seconds(900)

  package func connect(_ copier: @escaping ImageCopier) { imageCopier.withLock { $0 = copier } }

  /// The result is `refused` if this node's engine has rejected the archive.
  func copy(_ request: ImageRequest, from sender: String) async -> ActionResult {
    guard let copier = imageCopier.withLock({ $0 }) else { return .failed("no other node is connected") }
    let started = ContinuousClock.now
    do {
      try await flights.run("copy \(request.key)") { try await copier(request, sender) }
    } catch {
      let message: FailureText = "the copy from node \(sender) has failed: \(error)"
      switch error as? DockerError {
      case .noSpace?, .refused?: return .refused(message)
      default: return .failed(message)
      }
    }
    logger.info(
      "copied an image",
      metadata: ["image": "\(request.key)", "from": "\(sender)", "after": "\(ContinuousClock.now - started)"])
    return .done
  }

  // MARK: Sending

  package func original(of request: ImageRequest) async throws -> ImageOriginal {
    let held = try await requiredImage(request)
    let known = [held.id] + (await ledger.entries[held.id]?.copyOf ?? [])
    return ImageOriginal(
      identity: known.first(where: request.identities.contains) ?? request.identities[0],
      fingerprint: held.fingerprint, isTagged: held.tags.contains(ImageName(request.name).canonical))
  }

  /// Passes on the output of `docker save`. It is saved by its ID, so that loading it moves no tag.
  package func save(_ request: ImageRequest, write: (ByteBuffer) async -> Void) async throws {
    let id = try await requiredImage(request).id
    let save = EngineRequest(
      .get, "/images/\(percentEncoded(id))/get", what: "save the image \(request.name)")
    let archive = try await client.stream(save.timeout(Self.copySilence))
    try await client.translated { for try await chunk in archive { await write(chunk) } }
  }

  private func requiredImage(_ request: ImageRequest) async throws -> ImageDetails {
    guard let held = try await heldImage(request) else { throw DockerError.imageMissing(image: request.key) }
    return held.details
  }

  // MARK: Receiving

  /// Loads the output of `save`, and keeps it only if it is the original and a container can be made from it.
  package func loadCopy<Archive: AsyncSequence & Sendable>(
    _ archive: Archive, of original: ImageOriginal, for request: ImageRequest
  ) async throws where Archive.Element == ByteBuffer {
    let before = Set(try await allImages().map(\.id))
    let pulse = Pulse()
    let watched = archive.map { chunk in
      pulse.beat()
      return chunk
    }
    let what = "load the image \(request.name)"
    let ids = try await withDeadline(Self.copySilence, after: pulse, what: what) {
      try await self.loadArchive(watched, what: what)
    }
    var loaded: [ImageDetails] = []
    for id in ids { if let details = try await image(id) { loaded.append(details) } }
    do {
      guard let copy = loaded.first(where: { $0.fingerprint == original.fingerprint }) else {
        throw DockerError.copyDiffers(image: request.name)
      }
      try copy.requireRunnable(as: request.name)
      guard try await hold(copy) else { throw DockerError.copyDiffers(image: request.name) }
      let takesTag = original.isTagged ? try await mayMoveTag(of: request) : false
      await ledger.record(
        copy.id, name: request.reference, isNew: !before.contains(copy.id),
        isPushed: request.pin?.isPushed == true, copyOf: original.identity)
      if takesTag { try await tag(copy, as: ImageName(request.name).canonical) }
      hasNewImages.withLock { $0 = true }
    } catch {
      // The first error is the one to report.
      for image in loaded where !before.contains(image.id) { _ = try? await remove(image) }
      throw error
    }
  }

  /// The next deploy finds a build by its tag, also after all of its first nodes were replaced. A node that has missed
  /// a push still has the tag on an older build.
  private func mayMoveTag(of request: ImageRequest) async throws -> Bool {
    guard let pin = request.pin, pin.digest == nil else { return false }
    guard let tagged = try await image(request.name) else { return true }
    return await isCopy(tagged.id) || pin.isPushed && pin.ids[node] == nil
  }

  package func isCopy(_ id: String) async -> Bool { await ledger.entries[id]?.isCopy == true }
}

extension ImageRequest {
  /// The names of the image's content that mean the same on all nodes. Never empty.
  var identities: [String] {
    if let digest { return [digest] }
    guard let ids = pin?.distinctIDs, !ids.isEmpty else { return [ImageName(name).canonical] }
    return ids
  }
}
