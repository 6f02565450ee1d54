import Cluster

/// The application that runs on the lab during a scenario.
protocol Workload: Sendable {
  var login: DatabaseLogin { get }
  /// Of all databases that the scenario can have, `login` first.
  var logins: [DatabaseLogin] { get }
  /// The service that `scale` and `deploy` change.
  var service: ServiceName { get }
  /// The host under which its pages are cached.
  var host: String { get }
  var pace: Pace { get }
  var limits: ClientChecks.Limits { get }
  /// Whether the load may scale and deploy it. Steps always may.
  var followsLoad: Bool { get }

  func stack(_ release: Release) -> Stack
  /// The stacks that visitors need, `stack` first.
  func site(_ release: Release) -> [Stack]
  func prepare(_ client: HTTPClient)
  /// One visitor's request; returns its error.
  func visit(_ zone: Zone, with client: HTTPClient) -> String?
  /// Returns the path of a new page.
  func createPage(in zone: Zone, with client: HTTPClient) -> String?
  /// Returns whether the change was acknowledged.
  func changePage(_ path: String, in zone: Zone, with client: HTTPClient) -> Bool
  /// Whether the zone's cache serves the changed page; nil if it serves none.
  func readPage(_ path: String, in zone: Zone, with client: HTTPClient) -> Bool?
  /// Those of the changed pages whose change the application has lost.
  func lostChanges(of paths: [String], with client: HTTPClient) throws(Finding) -> [String]
}

struct DatabaseLogin: Sendable {
  var name: String
  var port: Int
  var password: String
  /// Nil if it has the database's name.
  var owner: String?
}

/// Seconds between the probes' requests.
struct Pace: Sendable {
  var visit: Double
  var edit: Double
  /// Before a stale or missing page is read again.
  var reread: Double
}

/// The settings that a scenario's deployments can change.
struct Release: Sendable {
  var image = "shop:1"
  var order = UpdatePolicy.Order.startFirst
  var replicas: Int
  var namesDatabase = false
  var isMisconfigured = false
  /// In the order of the requests.
  var protectedVolumes: [VolumeSpecification] = []
  /// False until the cluster has settled.
  var hasWork = true

  /// Postgres 13 and later do not know it.
  static let invalidParameter = Setting("wal_keep_segments", "8")
}

/// A service that no node can run. Its number of replicas is a register that clients can write at any rate.
enum CounterStack {
  static let service = ServiceName(stack: "tercet-sim", service: "counter")

  static func deployment(replicas: Int) -> Request {
    var counter = Service(
      name: service.service, template: TaskTemplate(image: "shop:1"), mode: .replicated(replicas))
    counter.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: "nowhere")]
    return .deploy(
      Stack(name: service.stack, services: [counter], databases: []), setting: service, to: replicas)
  }
}
