import Cluster

/// Chooses a new node's addresses. It does no IO.
struct AddressChoice {
  struct Addresses: Equatable {
    /// Where others reach the node.
    var advertised: String
    /// That of its interface. It differs behind 1:1 NAT.
    var bound: String
  }

  struct Refusal: Error {
    let reason: String
  }

  /// Those of the machine's interfaces.
  var own: [String]
  /// The machine's end of the ssh connection.
  var connected: String?
  /// The source of its route to the manager; without a cluster, of its IPv4 default route.
  var source: String?
  /// Those of its host name, as the workstation resolves it.
  var resolved: [String] = []
  /// Nil for a new cluster.
  var manager: String?
  /// That of the cluster network.
  var range: String?

  /// The parameters are the command's options, in their shortest form.
  func addresses(address: String? = nil, bindAddress: String? = nil) throws(Refusal) -> Addresses {
    let isIPv6 = (manager ?? address ?? bindAddress)?.contains(":") ?? !hasUsableIPv4
    let version = isIPv6 ? "IPv6" : "IPv4"
    let list = own.joined(separator: ", ")
    for case let given? in [address, bindAddress] where given.contains(":") != isIPv6 {
      throw Refusal(reason: "all nodes of this cluster use \(version), and \(given) is not such an address")
    }
    guard own.contains(where: { $0.contains(":") == isIPv6 }) else {
      throw Refusal(
        reason: "all nodes of this cluster use \(version), and it has no such address, only \(list)")
    }
    let named = bindAddress ?? address.flatMap { own.contains($0) ? $0 : nil }
    guard let bound = named ?? likeliest(isIPv6: isIPv6), own.contains(bound) else {
      let request =
        address == nil && bindAddress == nil
        ? "the address at which other nodes reach it with --address"
        : "one of its own addresses with --bind-address"
      throw Refusal(reason: "name \(request); it has \(list)")
    }
    // Otherwise a mistyped address would pass for NAT.
    if let address, named == nil, !PublishedPortProbe.isPublic(address) || PublishedPortProbe.isPublic(bound)
    {
      throw Refusal(
        reason: "it has \(list), and not \(address); correct --address, or behind NAT add --bind-address")
    }
    let chosen = Addresses(advertised: address ?? translation(of: bound) ?? bound, bound: bound)
    for each in [chosen.advertised, bound] {
      guard let range, let parsed = IPAddress(ipv4: each),
        IPPrefix(ipv4Network: range)?.contains(parsed) == true
      else { continue }
      throw Refusal(reason: "\(each) is in the cluster network, \(range); name another --address")
    }
    return chosen
  }

  /// Beside IPv6, a private address that nothing leads to is only good for outgoing connections.
  private var hasUsableIPv4: Bool {
    guard connected?.contains(":") == true else { return own.contains { !$0.contains(":") } }
    guard let address = likeliest(isIPv6: false) else { return false }
    return PublishedPortProbe.isPublic(address) || resolved.contains(address)
      || translation(of: address) != nil
  }

  private func likeliest(isIPv6: Bool) -> String? {
    let fitting = own.filter { $0.contains(":") == isIPv6 }
    let routed = [source].compactMap(\.self)
    let reached = [connected].compactMap(\.self) + resolved
    let ranked = manager == nil ? reached + routed : routed + reached
    return ranked.first(where: fitting.contains) ?? (fitting.count == 1 ? fitting[0] : nil)
  }

  /// The public address that leads to a private one. A cluster on a private network has no use for it.
  private func translation(of bound: String) -> String? {
    let outer = resolved.filter { $0.contains(":") == bound.contains(":") }
    guard !PublishedPortProbe.isPublic(bound), manager.map(PublishedPortProbe.isPublic) != false,
      outer.count == 1,
      !own.contains(outer[0]), PublishedPortProbe.isPublic(outer[0])
    else { return nil }
    return outer[0]
  }
}
