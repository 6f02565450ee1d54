public import Timing

/// The requests that a node's load balancer holds.
public struct HoldPlan: Hashable, Sendable {
  /// One of a database's two service addresses.
  public struct DatabaseAddress: Hashable, Sendable {
    /// The name of the database's route.
    public var database: String
    public var isReplica: Bool

    public init(database: String, isReplica: Bool) {
      self.database = database
      self.isReplica = isReplica
    }
  }

  /// The load balancer ends a hold this long after the manager last renewed it.
  public static let lease = Duration.seconds(3)

  public var stops: [PlannedStop] = []
  /// The names of the database routes whose clients are to be observed.
  public var databases: [String] = []
  /// The names of the held service routes and published ports, sorted.
  public var routes: [String] = []
  /// Clients whose requests pass, because they may be part of a running request; sorted.
  public var exempt: [IPAddress] = []
  /// The addresses whose new connections are held, for every client.
  public var closed: [DatabaseAddress] = []

  public init() {}

  /// Whether a stop waits for the load balancer's observations.
  public var isDraining: Bool { stops.contains { $0.phase == .draining || $0.phase == .closing } }
}

/// The load balancer's traffic while a hold is in force.
public struct HoldObservation: Hashable, Sendable {
  /// An address that has a connection to a database, or had one in the last ten minutes.
  public struct Client: Hashable, Sendable {
    /// The name of the database's route.
    public var database: String
    public var address: IPAddress
    public var usesReplica: Bool

    public init(database: String, address: IPAddress, usesReplica: Bool = false) {
      self.database = database
      self.address = address
      self.usesReplica = usesReplica
    }
  }

  /// The plan that was in force before the rest was observed.
  public var plan: HoldPlan
  public var clients: [Client]
  /// The requests that this node's tasks run and their new TCP connections, by held route. Streams do not count.
  public var running: SortedMap<String, Int>
  /// The held routes with older TCP connections, on which requests can neither be seen nor held. Looked up only.
  public var connected: Set<String> = []
  /// The closed addresses with a session that has just begun.
  public var withNewSessions: [HoldPlan.DatabaseAddress] = []

  public init(plan: HoldPlan, clients: [Client], running: SortedMap<String, Int>) {
    self.plan = plan
    self.clients = clients
    self.running = running
  }
}
