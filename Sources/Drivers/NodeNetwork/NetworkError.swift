package import Cluster

/// Why the cluster network cannot be set up on a node.
package enum NetworkError: QuotingError, Hashable {
  case programMissing(String, package: String)
  case programFailed(String, output: String)
  case stepFailed(String, reason: String)
  case kernelLacks(String, modules: String, output: String)
  case overlap(range: IPPrefix, route: IPPrefix, device: String)
  case hidesHost(range: IPPrefix, host: IPAddress)
  case addressNotLocal(String)
  case invalidPeerAddress(node: String)
  case linkTooSmall(device: String, mtu: Int, overhead: Int)
  case portInUse(Int)
  case fileUnwritable(String, reason: String)

  package var text: FailureText {
    switch self {
    case .programMissing(let name, let package): "\(name) is not installed; run: apt install \(package)"
    case .programFailed(let name, let output): "\(name) failed: \(quoting: output)"
    case .stepFailed(let name, let reason): "\(name) failed: \(reason)"
    case .kernelLacks(let feature, let modules, let output):
      "the kernel lacks \(feature) (\(quoting: output)); run `modprobe -a \(modules)`, or boot a kernel that has them"
    case .overlap(let range, let route, let device):
      "the range \(range) overlaps this host's \(route) on \(device); remove that route, or choose another range "
        + "with `tercet network enable --range`"
    case .hidesHost(let range, let host):
      "the range \(range) contains \(host), which this host talks to; choose another with `tercet network enable --range`"
    case .addressNotLocal(let address):
      "no interface has the node's address \(address), and VXLAN cannot cross NAT; restore it, or run "
        + "`tercet node move NEW_ADDRESS` there"
    case .invalidPeerAddress(let node):
      "the address of node \(node) is not of this node's IP version; give all nodes IPv4 or all IPv6 addresses"
    case .linkTooSmall(let device, let mtu, let overhead):
      "\(device) has an MTU of \(mtu), too small for the tunnel; run `tercet network enable --mtu \(mtu - overhead)`"
    case .portInUse(let port):
      "another program has UDP port \(port); stop it, or choose another with `tercet network enable --port`"
    case .fileUnwritable(let path, let reason): "cannot write \(path): \(reason); tercetd must run as root"
    }
  }
}
