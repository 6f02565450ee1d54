internal import AsyncHTTPClient
internal import Cluster
internal import Foundation
package import NIOCore
internal import Synchronization
internal import Timing

// MARK: Receiving an image without the layers that the node has

extension DockerEngine {
  /// Only the newest images are searched for layers: each costs a request.
  private static let maximumDonors = 200

  /// The layers that an upload for `assemble` may leave out.
  package func heldLayers(among layers: [String]) async throws -> [String] {
    let held = try await donor(of: Set(layers))?.layers ?? []
    return layers.filter(held.contains)
  }

  /// Makes a complete image of an upload and the node's own layers. See `ImageAssembly`.
  package func assemble<Upload: AsyncSequence & Sendable>(_ upload: Upload, named name: String) async throws
    -> ImageDetails where Upload.Element == ByteBuffer
  {
    let before = Set(try await allImages().map(\.id))
    // Loading under the final name could delete the image that has it now: see `deletesReplacedImages`.
    let token = UUID().uuidString
    let incoming = "\(ImageName.buildRegistry)/incoming:\(token)"
    let assembly = ImageAssembly(upload: upload, tag: incoming, prefix: token) { [self] in
      try await savedDonor(for: $0, missing: $1)
    }
    do {
      let loaded = try await importArchive(assembly, holding: incoming, what: "load the image \(name)")
      let target = ImageName(name)
      let isNew = !before.contains(loaded.id)
      let request = EngineRequest(
        .post, "/images/\(percentEncoded(loaded.id))/tag",
        query: ["repo": target.repository, "tag": target.tag ?? "latest"], what: "name the image \(name)")
      try await client.send(request).accept()
      // A stack's build may equal a pulled image, whose own tag must go on following its registry.
      let isPushed = isNew || target.registry != ImageName.buildRegistry
      await ledger.record(loaded.id, name: name, isNew: isNew, isPushed: isPushed)
      await remove(tag: incoming)
      return try await image(loaded.id) ?? loaded
    } catch {
      await remove(tag: incoming)
      throw error
    }
  }

  /// Removes the tag, also when the caller is cancelled. A tag that stays only keeps its image from being
  /// pruned.
  func remove(tag: String) async {
    let request = EngineRequest(
      .delete, "/images/\(percentEncoded(tag))", query: ["noprune": "1"], what: "remove the tag \(tag)")
    await Task { [client] in _ = try? await client.send(request) }.value
  }

  /// The image that has most of the layers; nil if no image has any.
  private func donor(of layers: Set<String>) async throws -> ImageDetails? {
    guard !layers.isEmpty else { return nil }
    var best: (image: ImageDetails?, count: Int) = (nil, 0)
    for listed in try await allImages().prefix(Self.maximumDonors) where best.count < layers.count {
      // The containerd store cannot inspect an image whose content is incomplete.
      guard let candidate = try? await image(listed.id) else { continue }
      let count = layers.intersection(candidate.layers).count
      if count > best.count, await canSave(candidate) { best = (candidate, count) }
    }
    return best.image
  }

  /// A pull into the containerd store skips the files of layers that it has unpacked for another image, and the engine
  /// then saves the image without any layer (moby/moby#49473). Engines before API 1.48 do not tell.
  private func canSave(_ image: ImageDetails) async -> Bool {
    var request = EngineRequest(
      .get, "/images/\(percentEncoded(image.id))/json", query: ["manifests": "1"],
      what: "inspect the image \(image.shortID)")
    request.usesNewestVersion = true
    guard let manifests = try? await client.send(request).decode(ImageManifests.self).manifests,
      !manifests.isEmpty
    else { return true }
    return manifests.contains { $0.kind == "image" && $0.isAvailable }
  }

  private func savedDonor(for layers: [String], missing: Set<String>) async throws
    -> (layers: [String], archive: HTTPClientResponse.Body)?
  {
    guard let donor = try await donor(of: missing), missing.isSubset(of: donor.layers) else {
      throw DockerError.invalidArchive(reason: "it leaves out a layer that this node does not have")
    }
    // The classic store opens no file for a layer that it has on top of the same lower layers. The containerd store
    // needs every file.
    let common = zip(layers, donor.layers).prefix { $0 == $1 }.map(\.0)
    if missing.isDisjoint(with: layers.dropFirst(common.count)), try await !information().usesContainerdStore
    {
      return nil
    }
    let request = EngineRequest(
      .get, "/images/\(percentEncoded(donor.id))/get", what: "read the image \(donor.shortID)")
    let archive = try await client.stream(request.timeout(.seconds(600)))
    return (donor.layers, archive)
  }
}

/// A part of an image's details in the containerd store.
private struct ImageManifests: Decodable {
  struct Manifest: Decodable {
    let kind: String
    /// The store has the manifest's configuration and all of its layers.
    let isAvailable: Bool

    enum CodingKeys: String, CodingKey {
      case kind = "Kind"
      case isAvailable = "Available"
    }
  }

  let manifests: [Manifest]?

  enum CodingKeys: String, CodingKey {
    case manifests = "Manifests"
  }
}
