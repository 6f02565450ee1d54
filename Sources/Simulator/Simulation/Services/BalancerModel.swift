public import Cluster
import Timing

/// HAProxy on one machine.
public struct BalancerModel: Sendable {
  private(set) var isDown = false
  var isSlow = false
  /// The response delay of a slow load balancer.
  static let slowness = Duration.seconds(3)
  var isFailing = false
  var isHalfDone = false
  /// The configuration that the load balancer starts with.
  @Indirect private var file = Balancing()
  /// The configuration in force.
  public private(set) var balancing = Balancing()
  /// The servers of `balancing` that lead to a task, sorted.
  private(set) var servers: [Server] = []
  /// The tasks' addresses: see `BalancerObservation.addresses`.
  private(set) var addresses = SortedMap<TaskID, String>()

  /// The number of the current worker.
  private var worker = 0
  /// The tasks with requests that do not end by themselves, and the worker that has those. A reload does not move them:
  /// the replaced worker lives on with its old servers.
  private var stuckRequests: [(task: TaskID, worker: Int)] = []

  struct Server: Sendable {
    let id: TaskServer
    /// When the server was added.
    let since: Instant

    var task: TaskID { id.task }
    /// Whether the server belongs to a route of the cluster network, not to a frontend.
    var isRouted: Bool { id.published == 0 }
  }

  /// Applies a configuration as the driver does. If HAProxy is down, only the file changes
  /// (`LoadBalancer.carryOut`).
  mutating func take(_ desired: Balancing, at now: Instant) -> ActionResult {
    if isFailing { return .failed("the reload failed") }
    file = desired
    if isDown { return .failed("HAProxy does not answer") }
    change(to: desired, at: now)
    return isHalfDone ? .failed("the connection to HAProxy broke") : .done
  }

  mutating func end() {
    isDown = true
    losePower()
  }

  mutating func start(at now: Instant) {
    isDown = false
    change(to: file, at: now)
  }

  mutating func losePower() {
    balancing = Balancing()
    servers = []
    addresses = SortedMap()
    stuckRequests = []
  }

  /// The load balancer starts with its machine, unless something keeps it from starting.
  mutating func gainPower(at now: Instant) {
    if !isDown { change(to: file, at: now) }
  }

  private mutating func change(to desired: Balancing, at now: Instant) {
    if balancing.needsReload(for: desired) { worker += 1 }
    balancing = desired
    servers = desired.taskServers.sorted().map { id in
      servers.first { $0.id == id } ?? Server(id: id, since: now)
    }
    addresses = SortedMap()
    for server in desired.frontends.flatMap(\.servers) + (desired.routing?.services ?? []).flatMap(\.servers)
    {
      if let task = server.task { addresses[task] = server.address }
    }
  }

  func has(_ task: TaskID) -> Bool { servers.contains { $0.task == task } }

  /// The current worker sends requests to a hung task, if it lists that.
  mutating func sendRequests(toHung task: TaskID) {
    guard has(task), !stuckRequests.contains(where: { $0 == (task, worker) }) else { return }
    stuckRequests.append((task, worker))
  }

  mutating func endRequests(to task: TaskID) { stuckRequests.removeAll { $0.task == task } }

  /// Whether the current worker or an old one has such requests.
  func hasRequests(toHung task: TaskID) -> Bool { stuckRequests.contains { $0.task == task } }

  /// The silence of another node after which HAProxy closes the sessions to it; nil without the cluster network.
  var closesSessionsAfter: Duration? {
    // Its checks need 1.1 s to fail.
    balancing.routing.map { max($0.tolerance.duration, .milliseconds(1_100)) }
  }

  /// Whether the load balancer passes requests to another node's load balancer.
  func forwards(to node: String) -> Bool {
    balancing.routing?.peers.contains { $0.name == node } == true
      || balancing.frontends.contains { $0.elsewhere.contains { $0.name == node } }
  }

  /// Whether the database has a route, and that does not lead to the node.
  func routes(database: String, awayFrom node: String) -> Bool {
    let stack = database == ExampleStack.database ? ExampleStack.web.stack : database
    return balancing.routing?.databases.contains { $0.name.hasPrefix(stack + "_db_") && $0.primary != node }
      == true
  }

  /// Whether a frontend has had the task since before an instant.
  func had(_ task: TaskID, before instant: Instant) -> Bool {
    servers.contains { $0.task == task && !$0.isRouted && $0.since < instant }
  }
}

extension Balancing {
  /// Tasks, certificates and the roles of databases change in the running worker.
  fileprivate func needsReload(for next: Balancing) -> Bool {
    !frontends.elementsEqual(next.frontends) {
      $0.name == $1.name && $0.routes == $1.routes && $0.elsewhere == $1.elsewhere
    }
      || routing?.peers != next.routing?.peers || routing?.services.count != next.routing?.services.count
  }
}
