internal import Cluster

/// An image on the node, from the engine's list or its details.
package struct ImageDetails: Decodable, Sendable {
  package let id: String
  /// `repository:tag`.
  package let tags: [String]
  /// `repository@digest`: only for an image that came from or went to a registry.
  package let digests: [String]
  package let bytes: Int64

  private enum CodingKeys: String, CodingKey {
    case id = "Id"
    case tags = "RepoTags"
    case digests = "RepoDigests"
    case bytes = "Size"
  }

  package init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: CodingKeys.self)
    func names(_ key: CodingKeys) throws -> [String] {
      (try container.decodeIfPresent([String].self, forKey: key) ?? []).filter { !$0.hasPrefix("<none>") }
    }
    id = try container.decode(String.self, forKey: .id)
    tags = try names(.tags)
    digests = try names(.digests)
    bytes = try container.decodeIfPresent(Int64.self, forKey: .bytes) ?? 0
  }

  /// Whether `DockerEngine.ensureImage` may choose this image for the request.
  func serves(_ request: ImageRequest, on node: String) -> Bool {
    if let pin = request.pin, pin.digest == nil {
      if pin.distinctIDs.contains(id) { return true }
      if pin.isPushed || pin.ids[node] != nil { return false }
    }
    return id == request.name || (tags + digests).contains(ImageName(request.reference).canonical)
  }
}
