public import Cluster

/// The directory of a database that was removed or replaced, on one node. Property names are the JSON keys.
public struct RemovedData: Hashable, Codable, Sendable {
  public enum Reason: OpenEnum {
    /// The cluster has no database of that name any more.
    case removed
    /// A restore in place or a copy has given the database other data.
    case replaced
    /// A database has the name, but its history does not show that this data was its own.
    case recreated
    /// A deletion was interrupted, and the rest is of no use.
    case partlyDeleted
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .removed: "removed", .replaced: "replaced", .recreated: "recreated", .partlyDeleted: "partlyDeleted",
    ]
  }

  public var database: String
  public var node: String
  public var path: String
  /// A node knows only `partlyDeleted`; `tercet db prune` adds the others.
  public var reason: Reason?
  /// The time at which the directory was set aside, by the node's clock, since 1970; missing until the node
  /// has set the directory aside.
  public var setAsideMilliseconds: Int64?
  /// The database's epoch at the last step on this data; 0 if it is not known.
  public var epoch: UInt64 = 0
  /// Whether `tercet db copy` has made the data.
  public var isCopy = false
  /// The size on the disk; missing if it was not measured in time.
  public var bytes: UInt64?
  /// Why the directory cannot be deleted.
  public var obstacle: String?
  /// Why the directory may be the best copy of its data.
  public var doubt: String?

  package init(database: String, node: String, path: String) {
    self.database = database
    self.node = node
    self.path = path
  }
}

/// `GET /v1/removed-databases?seconds=`: one node's directories. It measures their sizes for at most that long.
public struct RemovedDataList: Hashable, Codable, Sendable {
  public var directories: [RemovedData]

  package init(directories: [RemovedData]) { self.directories = directories }
}

/// `POST /v1/removed-databases/delete`. The node deletes only a path that it lists without an obstacle.
public struct RemovedDataDeletion: Hashable, Codable, Sendable {
  public var path: String

  public init(path: String) { self.path = path }
}
