public import Cluster

/// `POST /v1/plan?located=VOLUME:NODE,…` with a stack: how it would fare on the present nodes, if the data of those new
/// volumes is on those nodes. Property names are the JSON keys.
public struct PlacementForecast: Hashable, Codable, Sendable {
  /// Why the cluster would refuse the deployment; the lists are empty then.
  public var refusal: String?
  /// Services with tasks that no node can take, then databases with a zone that has no node for them.
  public var unplaceable: [Finding]
  /// One forecast for each zone, sorted.
  public var zoneLoss: [ZoneLoss]
  /// Volumes of which tasks would see different copies, or that keep a service from starting; missing if there are none.
  public var volumeWarnings: [String]?
  /// The new volumes whose data the nodes would look for; missing if there are none.
  public var volumeSearches: [VolumeSearch]?
  /// Database passwords that would stop working; missing if there are none.
  public var passwordWarnings: [String]?
  /// Certificates that clients may refuse, and routes that pause; missing if there are none.
  public var routeWarnings: [String]?
  /// The routes' protections that the deploy would end, for which it needs `--prune`; missing if there are none.
  public var opening: String?
  /// The shared volumes that the stack declares or mounts, sorted by name; missing if there are none.
  public var sharedVolumes: [Sharing]?
  /// The local volumes that stop a service in `zoneLoss`, and could have `x-shared`; sorted. Missing if there are none.
  public var shareableVolumes: [String]?
  /// The deployed services, as `stack/service`, that would begin an update; sorted. Missing if there are none.
  public var updates: [String]?
  /// The jobs that would get a run, as `stack/service`; sorted. Missing if there are none.
  public var runs: [String]?
  /// The downtimes, sorted by service; missing if there is none.
  public var downtime: [Downtime]?

  package init(refusal: String? = nil, unplaceable: [Finding] = [], zoneLoss: [ZoneLoss] = []) {
    self.refusal = refusal
    self.unplaceable = unplaceable
    self.zoneLoss = zoneLoss
  }

  public struct Finding: Hashable, Codable, Sendable {
    public enum Kind: OpenEnum {
      case service, database
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .service: "service", .database: "database",
      ]
    }

    public var kind: Kind
    /// The name, without the stack's name.
    public var name: String
    public var reason: String

    package init(kind: Kind, name: String, reason: String) {
      self.kind = kind
      self.name = name
      self.reason = reason
    }
  }

  /// An interruption that the deploy would cause.
  public struct Downtime: Hashable, Codable, Sendable {
    /// The service, as `stack/service`.
    public var service: String
    /// The published port that is down although a task serves; missing if all tasks stop.
    public var port: Int?
    /// The reason, with the remedy, if there is one.
    public var reason: String

    package init(service: String, port: Int?, reason: String) {
      self.service = service
      self.port = port
      self.reason = reason
    }
  }

  /// A shared volume as the deploy would leave it.
  public struct Sharing: Hashable, Codable, Sendable {
    /// The name, as `stack/volume`.
    public var name: String
    public var source: String
    public var database: String
    /// Whether the volume's database has `backup`.
    public var backedUp = false
    /// Whether the database has yet to get the volume's files.
    public var isNew = false
    /// The node whose local files would be copied; missing if there is nothing to copy.
    public var copiedFrom: String?
    /// Whether running services would stop for the end of that copy.
    public var stopsServices = false
    /// By `stack/service`, the nodes that may have to mount it.
    public var hosts: [String: [String]] = [:]

    package init(name: String, source: String, database: String) {
      self.name = name
      self.source = source
      self.database = database
    }
  }

  public struct ZoneLoss: Hashable, Codable, Sendable {
    public var zone: String
    /// The services and databases that are down until the zone returns.
    public var stops: [Finding]
    /// Services that are down until a task has started in another zone.
    public var restarts: [String]

    package init(zone: String, stops: [Finding], restarts: [String]) {
      self.zone = zone
      self.stops = stops
      self.restarts = restarts
    }
  }
}
