/// The operator's choices for the cluster network.
public struct NetworkSettings: Hashable, Codable, Sendable {
  /// In CIDR form. It is divided into 64 blocks: one for service addresses, and one for each node.
  public var range: String
  /// The UDP port of the tunnel between nodes.
  public var port: Int
  /// The containers' MTU. The links between nodes need 50 bytes more.
  public var mtu: Int

  /// Docker's default pools start above this range, and Swarm has port 4789: both can run beside it.
  public init(range: String = "172.16.0.0/16", port: Int = 7445, mtu: Int = 1450) {
    self.range = range
    self.port = port
    self.mtu = mtu
  }

  /// Why the settings are invalid; nil if they are valid.
  public var error: String? {
    guard let subnet = IPPrefix(ipv4Network: range), (12...18).contains(subnet.prefixLength) else {
      return "the range must be an IPv4 network from /12 to /18, such as 10.200.0.0/16"
    }
    let usable = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10"].compactMap {
      IPPrefix(ipv4Network: $0)
    }
    guard usable.contains(where: { $0.contains(subnet.address) && $0.count >= subnet.count }) else {
      return "the range must lie within one of " + usable.map(\.description).joined(separator: ", ")
    }
    guard (1...65_535).contains(port) else { return "the port must be from 1 to 65535" }
    return (576...8_950).contains(mtu) ? nil : "the MTU must be from 576 to 8950"
  }
}

/// The addresses of nodes, services and tasks, as the log has allocated them.
public struct ClusterNetwork: Hashable, Sendable {
  /// TCP for service addresses is redirected to HAProxy at this port of the node's gateway address.
  public static let proxyPort = 7450
  /// HAProxy's ports for other nodes' HAProxy.
  public static let peerPorts = 7451...7452
  /// DNS queries to the gateway address are redirected to the resolver at this port.
  public static let resolverPort = 7453
  /// The bridge of each node's containers.
  public static let bridgeDevice = "tercet0"
  /// The VXLAN or WireGuard device of each node.
  public static let tunnelDevice = "tercet-tunnel"
  /// The `resolv.conf` that each node keeps for its containers.
  public static let resolverFile = "/run/tercet/resolv.conf"
  public static let maximumNodes = 63

  /// Only the MTU ever changes.
  public internal(set) var settings: NetworkSettings
  public let range: IPPrefix
  /// Every node has set the network up and reached the others. Tasks get addresses only from then on.
  public internal(set) var isActive = false
  public internal(set) var encryption = Encryption.off
  /// By node, from the request for encryption on.
  /// Invariant: each known node has a key of its own, or none.
  public internal(set) var publicKeys = SortedMap<String, WireGuardKey>()
  /// By node.
  /// Invariant: only known nodes. Each keeps a subnet of its own within `range`.
  public internal(set) var nodes = SortedMap<String, AddressPool>()
  public internal(set) var servicePool: AddressPool
  /// Of services, and of the names that databases and purgers provide. Stable for as long as the name exists.
  /// Invariant: each is from `servicePool`, and given out once.
  public internal(set) var serviceAddresses = SortedMap<ServiceName, IPAddress>()
  /// An attachment outlives its task until the node confirms that the container is gone: a draining container
  /// still needs its database, and no other container may have its address.
  /// Invariant: each address is from the subnet of the task's node, and given out once. A task that is placed
  /// on an active network has one, and keeps it.
  public internal(set) var attachments = SortedMap<TaskID, NetworkAttachment>()
  /// `State.internalNetworks`, and those that were internal when their last service left and still have containers.
  public internal(set) var internalNetworks: [String] = []

  /// Nil if the settings are invalid.
  init?(_ settings: NetworkSettings) {
    guard settings.error == nil, let range = IPPrefix(ipv4Network: settings.range) else { return nil }
    self.settings = settings
    self.range = range
    servicePool = AddressPool(
      subnet: IPPrefix(containing: range.address, prefixLength: range.prefixLength + 6))
  }

  /// The first block that no node has.
  var freeSubnet: IPPrefix? {
    let first = servicePool.subnet
    return (1...Self.maximumNodes).lazy
      .map { IPPrefix(containing: range[$0 * first.count], prefixLength: first.prefixLength) }
      .first { subnet in !nodes.values.contains { $0.subnet == subnet } }
  }
}

extension ClusterNetwork {
  public enum Encryption: UInt64, Hashable, Sendable {
    case off = 0
    /// Nodes make their keys. Traffic still uses VXLAN.
    case preparing = 1
    /// Traffic uses WireGuard.
    case on = 2
  }
}

/// A node's public key, in Base64.
public struct WireGuardKey: Hashable, Sendable {
  public let text: String

  /// Nil for any other text: keys go into the other nodes' configuration as they are.
  public init?(_ text: String) {
    let isBase64 = text.unicodeScalars.dropLast().allSatisfy {
      $0.isASCII && ($0.properties.isAlphabetic || "0123456789+/".unicodeScalars.contains($0))
    }
    // The last letter holds four bits, and `wg` refuses a key whose other two are set.
    guard text.utf8.count == 44, isBase64, text.hasSuffix("="),
      text.utf8.dropLast().last.map("AEIMQUYcgkosw048".utf8.contains) == true
    else { return nil }
    self.text = text
  }
}

/// A task's place on the cluster network.
public struct NetworkAttachment: Hashable, Sendable {
  public var address: IPAddress
  public var node: String
  public var service: ServiceName
  /// The stack networks that it is a member of, by full name.
  public var networks: [String]
  /// It was placed beside tasks that are not on the cluster network yet, and also joins their node-local networks.
  public var isTransitional: Bool
}

/// A change of the cluster network.
public enum NetworkChange: Hashable, Sendable {
  // MARK: Operators
  case enable(NetworkSettings)
  case disable
  /// Starts a rolling replacement of the tasks that have not fully joined.
  case join
  case encrypt(Bool)
  // MARK: The leader's controller
  case publicKey(node: String, WireGuardKey)
  /// All nodes have a key.
  case startEncryption
  case activate(NetworkSettings)
  /// These tasks' containers are gone.
  case release([TaskID])

  var summary: String {
    switch self {
    case .enable(let settings): "enable the cluster network \(settings.range)"
    case .disable: "disable the cluster network"
    case .join: "move running tasks to the cluster network"
    case .encrypt(let isOn): "\(isOn ? "encrypt" : "stop encrypting") the cluster network"
    case .publicKey(let node, _): "node \(node) has a WireGuard key"
    case .startEncryption: "the cluster network is encrypted"
    case .activate: "the cluster network is active"
    case .release(let tasks): "release \(tasks.count) task addresses"
    }
  }
}
