/// The node that a single-replica service stays on because its data is there. Property names are the JSON keys.
public struct PinStatus: Hashable, Codable, Sendable {
  public var node: String
  /// Volume names and host paths; sorted.
  public var volumes: [String]
  /// The other services that are released with it, as `stack/service`; sorted.
  public var sharedWith: [String]
  /// Why the node cannot start a task of the service, such as `is lost`; missing when it can, or none is desired.
  public var waiting: String?
  /// The nodes of those `volumes` that are not on `node`, by volume; missing if all are there.
  public var elsewhere: [String: String]?

  package init(node: String, volumes: [String], sharedWith: [String], waiting: String? = nil) {
    self.node = node
    self.volumes = volumes
    self.sharedWith = sharedWith
    self.waiting = waiting
  }

  /// All nodes with its volumes, `node` first.
  public var nodes: [String] { [node] + Set((elsewhere ?? [:]).values).sorted() }

  /// Such as `data on node a (shop_files)`, or `waits for node a, which holds its data (shop_files) and is lost`.
  public var summary: String {
    let names = volumes.filter { elsewhere?[$0] == nil }.joined(separator: ", ")
    return waiting.map { "waits for node \(node), which holds its data (\(names)) and \($0)" }
      ?? "data on node \(node) (\(names))"
  }
}
