package import Cluster
import Timing

/// Checks the addresses that the log has allocated, each state against itself and against the one before.
package struct AddressRule: Sendable {
  /// A state's addresses, by the name of their holder.
  package struct Allocation: Equatable, Sendable {
    package var subnets = SortedMap<String, IPPrefix>()
    package var services = SortedMap<ServiceName, IPAddress>()
    package var tasks = SortedMap<TaskID, NetworkAttachment>()
    let serviceRange: IPPrefix

    package init(_ network: ClusterNetwork) {
      for (node, pool) in network.nodes { subnets[node] = pool.subnet }
      services = network.serviceAddresses
      tasks = network.attachments
      serviceRange = network.servicePool.subnet
    }
  }

  private(set) var last: Allocation?
  /// The network that `last` was taken from.
  var network: ClusterNetwork?
  private var checkedAt: UInt64 = 0

  package init() {}

  /// A service that was removed and deployed again since the last check is another one.
  mutating func forgetReplacedServices(in state: State) {
    last?.services.removeAll { [checkedAt] name, _ in
      state.services[name]?.revisions.allSatisfy { $0.number > checkedAt } == true
    }
    checkedAt = state.appliedIndex
  }

  package mutating func check(_ allocation: Allocation) -> (invariant: Invariant, text: String)? {
    guard allocation != last else { return nil }
    defer { last = allocation }
    if let text = allocation.sharedSubnet ?? allocation.sharedAddress { return (.addressesUnique, text) }
    return last.flatMap(allocation.change).map { (.addressesStable, $0) }
  }
}

extension AddressRule.Allocation {
  fileprivate var sharedSubnet: String? {
    var seen = [("the services", serviceRange)]
    for (node, subnet) in subnets {
      if let other = seen.first(where: { $1.overlaps(subnet) }) {
        return "\(node) shares \(subnet) with \(other.0)"
      }
      seen.append((node, subnet))
    }
    return nil
  }

  private enum Holder: CustomStringConvertible {
    case service(ServiceName)
    case task(TaskID)

    var description: String {
      switch self {
      case .service(let name): "\(name)"
      case .task(let task): "task \(task)"
      }
    }
  }

  fileprivate var sharedAddress: String? {
    let holders: [(Holder, IPAddress, IPPrefix?)] =
      services.map { (.service($0), $1, serviceRange) }
      + tasks.map { (.task($0), $1.address, subnets[$1.node]) }
    var seen = [IPAddress: Holder](minimumCapacity: holders.count)
    for (holder, address, subnet) in holders {
      guard let subnet, address > subnet.gateway, address < subnet[subnet.count - 1] else {
        return "\(holder) has \(address), which is not a host address of its subnet"
      }
      if let other = seen.updateValue(holder, forKey: address) {
        return "\(holder) shares \(address) with \(other)"
      }
    }
    return nil
  }

  fileprivate func change(since old: Self) -> String? {
    for (name, address) in services {
      if let before = old.services[name], before != address {
        return "\(name) went from \(before) to \(address)"
      }
    }
    for (task, attachment) in tasks {
      if let before = old.tasks[task]?.address, before != attachment.address {
        return "task \(task) went from \(before) to \(attachment.address)"
      }
    }
    return nil
  }
}
