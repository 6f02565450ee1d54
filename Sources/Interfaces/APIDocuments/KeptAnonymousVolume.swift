/// An anonymous volume that a task has written to, and that a node keeps without a container. Property names are the JSON
/// keys.
public struct KeptAnonymousVolume: Hashable, Codable, Sendable {
  /// Docker's name for the volume.
  public var name: String
  /// The volume's service, as `stack/service`; the service may be removed.
  public var service: String
  public var slot: Int
  /// The path in the container.
  public var target: String
  public var node: String
  /// The volume's directory on the node.
  public var path: String
  /// When the volume's container was removed, since 1970.
  public var keptMilliseconds: Int64
  /// The size on the disk; missing if it was not measured in time.
  public var bytes: UInt64?
  /// Why the volume cannot be deleted.
  public var obstacle: String?

  package init(
    name: String, service: String, slot: Int, target: String, node: String, path: String,
    keptMilliseconds: Int64
  ) {
    self.name = name
    self.service = service
    self.slot = slot
    self.target = target
    self.node = node
    self.path = path
    self.keptMilliseconds = keptMilliseconds
  }
}
