public import Cluster

/// A volume whose files are in a database, or are on their way there. Property names are the JSON keys.
public struct SharedVolumeStatus: Hashable, Codable, Sendable {
  public enum State: OpenEnum {
    /// The database lacks the volume's files, and no node is copying them.
    case waiting
    /// A node is copying the volume's local files into the database, or is creating it empty.
    case copying
    case ready
    /// No service mounts the volume. It keeps its files until `tercet volume remove`.
    case unused
    case deleting
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .waiting: "waiting", .copying: "copying", .ready: "ready", .unused: "unused", .deleting: "deleting",
    ]
  }

  /// One node's mount of the volume.
  public struct Mount: Hashable, Codable, Sendable {
    public enum Condition: OpenEnum {
      case starting, ready
      /// Reads and writes wait for the database.
      case waiting
      case failed
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .starting: "starting", .ready: "ready", .waiting: "waiting", .failed: "failed",
      ]
    }

    public var node: String
    public var condition: Condition
    /// Why the mount is not ready; missing if that is not known.
    public var message: String?

    package init(node: String, condition: Condition, message: String? = nil) {
      self.node = node
      self.condition = condition
      self.message = message
    }
  }

  /// The name, as `stack/volume`.
  public var name: String
  public var stack: String
  /// The name by which services mount the volume.
  public var source: String
  public var database: String
  public var state: State
  /// Whether services get the volume's files from the database. Until then they use the local volume, or wait
  /// if there is none.
  public var inDatabase = false
  /// Whether the volume's database has `backup`.
  public var backedUp = false
  /// The services that mount the volume, as `stack/service`; sorted.
  public var services: [String] = []
  /// The mounts, sorted by node. Nodes that are not heard are left out.
  public var mounts: [Mount] = []
  /// The size of the volume's files; missing while no node has it mounted, and in `GET /v1/watch`.
  public var bytes: Int64?
  /// The present step of the states `waiting` and `copying`, worded for people.
  public var progress: String?
  /// The number of failed attempts to copy the volume's files. The cluster tries again.
  public var failures = 0
  /// Why the last attempt failed.
  public var lastFailure: String?
  /// Why no attempt begins, if that has lasted or needs an operator.
  public var obstacle: String?

  package init(name: String, stack: String, source: String, database: String, state: State) {
    self.name = name
    self.stack = stack
    self.source = source
    self.database = database
    self.state = state
  }

  /// Whether the database has yet to get the volume's files.
  public var isFilling: Bool { state == .waiting || state == .copying }

  /// The answer to a request for the volume's own backups.
  package var backupAdvice: String {
    guard inDatabase else {
      return "volume \(name) has no backups, and its files are not in database \(database) yet"
    }
    let advice =
      backedUp
      ? "its backups include the files; name the database instead, as in `tercet backup ls \(database)`"
      : "that has no backups; add `backup:` to it in stack \(stack)"
    return "volume \(name) is stored in database \(database), and \(advice)"
  }
}

extension SharedVolumeSpecification {
  /// The remedy for a volume that ties its services to one node.
  package static let remedy = "`x-shared: {database: NAME}`"
}

extension State {
  /// By service, the nodes that may run a task with the volume, also lost and drained ones; sorted.
  package func possibleHosts(of volume: SharedVolume) -> [String: [String]] {
    guard !volume.isDeleted else { return [:] }
    let hosts = nodes.values.filter(\.description.runsContainers)
    let users = services.users(of: [volume.source]).filter { services.updatedService(of: $0) == nil }
    return Dictionary(
      uniqueKeysWithValues: users.map { user in
        (user.description, hosts.filter { services.fits(user, on: $0) }.map(\.name))
      })
  }

  /// The node that has yet to copy its local files into the volume; nil if none has.
  package func copyingNode(of volume: SharedVolume) -> String? {
    volume.fill == nil ? nil : originNode(of: volume)
  }
}
