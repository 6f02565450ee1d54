public import Cluster
import Raft

/// HAProxy on one machine.
public struct BalancerModel: Sendable {
  private(set) var isDown = false
  var isSlow = false
  /// The response delay of a slow load balancer.
  static let slowness = Duration.seconds(3)
  var isFailing = false
  var isHalfDone = false
  /// The configuration that it starts with.
  @Indirect private var file = Balancing()
  /// The configuration in force.
  public private(set) var balancing = Balancing()
  /// The servers of `balancing` that are named after a task, sorted by name.
  private(set) var servers: [Server] = []

  struct Server: Sendable {
    let name: String
    let task: TaskID
    /// It belongs to a route of the cluster network, not to a frontend.
    let isRouted: Bool
    /// When it was added.
    let since: Instant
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
  }

  /// It starts with its machine, unless something keeps it from starting.
  mutating func gainPower(at now: Instant) {
    if !isDown { change(to: file, at: now) }
  }

  private mutating func change(to desired: Balancing, at now: Instant) {
    balancing = desired
    let routed = desired.routing?.services.flatMap(\.servers) ?? []
    let names = desired.frontends.flatMap(\.servers).map { ($0.name, false) } + routed.map { ($0.name, true) }
    servers = names.sorted { $0.0 < $1.0 }.compactMap { name, isRouted in
      servers.first { $0.name == name && $0.isRouted == isRouted }
        ?? TaskID(serverName: name).map { Server(name: name, task: $0, isRouted: isRouted, since: now) }
    }
  }

  func has(_ task: TaskID) -> Bool { servers.contains { $0.task == task } }

  /// The silence of another node after which HAProxy closes the sessions to it; nil without the cluster network.
  var closesSessionsAfter: Duration? {
    // Its checks need 1.1 s to fail.
    balancing.routing.map { max($0.tolerance.duration, .milliseconds(1_100)) }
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

extension TaskID {
  /// The inverse of `Balancing.serverName`.
  fileprivate init?(serverName name: String) {
    guard let end = name.utf8.firstIndex(of: UInt8(ascii: "_")), let number = UInt64(name[..<end], radix: 36)
    else { return nil }
    self.init(number)
    guard description == name[..<end] else { return nil }
  }
}
