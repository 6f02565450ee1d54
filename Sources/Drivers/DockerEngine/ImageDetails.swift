internal import Cluster
internal import ImageFingerprint

/// An image on the node, from the engine's list or its details.
package struct ImageDetails: Decodable, Sendable {
  package let id: String
  /// The tags, as `repository:tag`.
  package let tags: [String]
  /// The digests, as `repository@digest`. The containerd image store has one for every tag; see
  /// `registryDigests`.
  let digests: [String]
  /// The elements of `digests` that show that the image came from or went to a registry.
  package let registryDigests: [String]
  /// Tercet's tags, which the other lists omit: see `DockerEngine.retainImages`.
  let retentionTags: [String]
  package let bytes: Int64
  /// The fingerprint, which is nil in the engine's list.
  package let fingerprint: String?
  /// The digests of the uncompressed layers; empty in the engine's list.
  let layers: [String]
  /// The platform, such as `linux/amd64`. Nil in the engine's list.
  package let platform: String?
  /// The paths that the image declares with `VOLUME`; empty in the engine's list.
  let volumes: [String]

  private struct Config: Decodable {
    struct Empty: Decodable {}

    let volumes: [String: Empty?]?
    enum CodingKeys: String, CodingKey { case volumes = "Volumes" }
  }

  private enum CodingKeys: String, CodingKey {
    case id = "Id"
    case tags = "RepoTags"
    case digests = "RepoDigests"
    case bytes = "Size"
    case system = "Os"
    case architecture = "Architecture"
    case config = "Config"
  }

  package init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: CodingKeys.self)
    func names(_ key: CodingKeys) throws -> [ImageName] {
      (try container.decodeIfPresent([String].self, forKey: key) ?? [])
        .filter { !$0.hasPrefix("<none>") && !$0.hasPrefix(Self.retentionRepository) }.map { ImageName($0) }
    }
    let id = try container.decode(String.self, forKey: .id)
    // The containerd store lists a pull by digest among the tags, as `repository:tag@digest`.
    let listed = try names(.tags)
    let tagged = listed.filter { $0.digest == nil }
    let pulled = listed.filter { $0.digest != nil }
    let digested = try names(.digests)
    let proven = digested.filter { name in
      name.digest != id || !tagged.contains { $0.repository == name.repository }
    }
    self.id = id
    retentionTags = (try container.decodeIfPresent([String].self, forKey: .tags) ?? []).filter {
      $0.hasPrefix(Self.retentionRepository + ":")
    }
    tags = tagged.map(\.canonical)
    digests = Set((digested + pulled).map(\.canonical)).sorted()
    registryDigests = Set((proven + pulled).map(\.canonical)).sorted()
    bytes = try container.decodeIfPresent(Int64.self, forKey: .bytes) ?? 0
    let content = try ImageFingerprint(from: decoder)
    fingerprint = content.value
    layers = content.layers
    volumes = try container.decodeIfPresent(Config.self, forKey: .config)?.volumes?.keys.sorted() ?? []
    platform = HostPlatforms.name(
      system: try container.decodeIfPresent(String.self, forKey: .system),
      architecture: try container.decodeIfPresent(String.self, forKey: .architecture))
  }

  var isRunnable: Bool { platform.map(HostPlatforms.runs) ?? true }

  func requireRunnable(as name: String) throws {
    guard !isRunnable, let platform, let host = HostPlatforms.all?.first else { return }
    throw DockerError.foreignPlatform(image: name, platform: platform, host: host)
  }

  /// `docker image prune --all` removes all names but the last in sort order, even of an image that is in use.
  /// This one sorts first, so that the operator's name stays. No registry has such a host.
  static let retentionRepository = "0.tercet.invalid/retained"

  /// Twelve digits of the ID.
  var shortID: String { String(id.drop { $0 != ":" }.dropFirst().prefix(12)) }
  var retentionTag: String { "\(Self.retentionRepository):\(shortID)" }

  /// Whether the ID is the digest of a manifest, as in the containerd store.
  package var hasManifestID: Bool { digests.contains { $0.hasSuffix("@\(id)") } }

  /// Whether `DockerEngine.heldImage` may choose this image for the request.
  func serves(_ request: ImageRequest, on node: String, _ entry: ImageLedger.Entry?) -> Bool {
    if request.pin?.distinctIDs.contains(id) == true { return true }
    if entry?.copyOf?.contains(where: request.identities.contains) == true { return true }
    guard request.goesByName(on: node) else { return false }
    let name = ImageName(request.reference)
    return id == request.name || id == name.digest || (tags + digests).contains(name.canonical)
  }
}
