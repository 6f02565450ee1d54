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
  private var file = Balancing()
  /// The configuration in force.
  public private(set) var balancing = Balancing()
  /// When each current server was added.
  private var since: [String: Instant] = [:]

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
    since = [:]
  }

  /// It starts with its machine, unless something keeps it from starting.
  mutating func gainPower(at now: Instant) {
    if !isDown { change(to: file, at: now) }
  }

  private mutating func change(to desired: Balancing, at now: Instant) {
    balancing = desired
    let names = desired.frontends.flatMap(\.servers).map(\.name)
    since = Dictionary(names.map { ($0, since[$0] ?? now) }) { first, _ in first }
  }

  /// Whether it has had the task since before an instant.
  func had(_ task: TaskID, before instant: Instant) -> Bool {
    since.contains { $0.key.hasPrefix("\(task)_") && $0.value < instant }
  }
}
