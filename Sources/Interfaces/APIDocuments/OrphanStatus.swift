/// A container that still runs although its task was removed. Property names are the JSON keys.
public struct OrphanStatus: Hashable, Codable, Sendable {
  /// The removed task's ID.
  public var id: String
  /// The container's name.
  public var container: String
  public var node: String
  /// The service, as `stack/service`. Missing if the service is removed and the node runs a release up to
  /// 95c5fab4.
  public var service: String?
  /// The slot; missing, like `revision`, if the node runs such a release.
  public var slot: Int?
  public var revision: UInt64?
  /// The image; missing if the revision is not kept any more.
  public var image: String?
  /// Whether the orphan still gets new requests, because too few other tasks serve. Otherwise its node is
  /// stopping it.
  public var serving: Bool
  /// True if the orphan is hung, so that its requests are not waited for; otherwise missing.
  public var hung: Bool?
  /// True if the Docker of the orphan's node does not answer, so that it may have ended and cannot be
  /// stopped; otherwise missing.
  public var unconfirmed: Bool?

  package init(id: String, container: String, node: String, serving: Bool) {
    self.id = id
    self.container = container
    self.node = node
    self.serving = serving
  }
}
