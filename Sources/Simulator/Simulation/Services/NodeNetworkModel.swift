import Cluster
import Timing

/// One machine's part of the cluster network: tunnel, packet filter and resolver.
struct NodeNetworkModel: Sendable {
  /// The last plan that was carried out; lost with the machine's power.
  private(set) var plan: NetworkPlan?
  /// A firewall reload has removed a part of the plan.
  private(set) var hasDrifted = false
  private(set) var fault = FirewallFault.healthy
  /// The process generation of the manager that applied the plan: a dead manager's action cannot override its
  /// successor's.
  private var life = 0

  var extraTime: Duration { fault == .slow ? .seconds(3) : .zero }

  mutating func apply(_ desired: NetworkPlan?, life: Int) -> ActionResult {
    guard fault != .failing, life >= self.life else { return .failed("nft refused the rules") }
    plan = desired
    hasDrifted = false
    self.life = life
    return fault == .halfDone ? .failed("the resolver did not confirm") : .done
  }

  mutating func inject(_ fault: FirewallFault) {
    if fault == .reload { hasDrifted = plan != nil } else { self.fault = fault }
  }

  mutating func losePower() {
    plan = nil
    hasDrifted = false
  }

  /// Whether this machine passes packets to and from the other machine's present subnet.
  func hasTunnel(to other: NodeNetworkModel) -> Bool {
    guard fault != .blocksVXLAN, let own = plan?.topology, let peer = other.plan?.topology else {
      return false
    }
    return own.settings == peer.settings && own.peers.contains(peer.local)
  }
}
