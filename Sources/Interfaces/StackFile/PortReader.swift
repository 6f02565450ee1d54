internal import Cluster

/// Published ports, in Docker's short form (`8080-8081:80-81/tcp`) and long form. A port without a published number gets
/// 0, and the cluster assigns one.
enum PortReader {
  /// Each port with the item that declares it. A later file replaces the ports that it publishes again.
  static func read(_ element: Element) -> [(port: Port, item: Element)] {
    var ports: [(port: Port, item: Element)] = []
    for item in element.list() ?? [] {
      let more = item.isMapping ? long(item) : short(item)
      for port in more.prefix(Service.maximumPorts + 1) {
        if let index = ports.firstIndex(where: { $0.port.isSameListener(as: port) }) {
          if ports[index].item.reading !== item.reading {
            ports[index] = (port, item)
            continue
          }
          if port.published != 0 { item.error("port \(port.published) is published twice") }
        }
        ports.append((port, item))
      }
      guard ports.count <= Service.maximumPorts else {
        item.error(
          "a service publishes no more than \(Service.maximumPorts) ports",
          remedy: "publish only those that are used")
        return []
      }
    }
    return ports
  }

  private static let longKeys = Keys(
    known: ["target", "published", "protocol", "mode", "host_ip", "name", "app_protocol"])

  private static let transports: KeyValuePairs = ["tcp": Port.Transport.tcp, "udp": .udp, "sctp": .sctp]

  private static func long(_ element: Element) -> [Port] {
    guard let record = Record(element, longKeys) else { return [] }
    let address = record["host_ip"].flatMap { value in value.text().flatMap { readAddress($0, at: value) } }
    guard let target = record["target"]?.port() else {
      if record["target"] == nil { element.error("the port has no `target`: the container's port") }
      return []
    }
    var published = 0...0
    if let value = record["published"], let text = value.optionalText() {
      guard let numbers = range(text[...]) ?? value.integer(0...65_535).map({ $0...$0 }) else { return [] }
      published = numbers
    }
    let transport = record["protocol"]?.choice(transports) ?? .tcp
    let desired = record["mode"]?.choice(["ingress": Port.Mode.balanced, "host": .host]) ?? .balanced
    let mode = checked(desired, transport, on: address, at: record["protocol"] ?? element)
    return published.map {
      Port(target: target, published: $0, transport: transport, mode: mode, address: address?.description)
    }
  }

  private static func checked(
    _ mode: Port.Mode, _ transport: Port.Transport, on address: IPAddress?, at element: Element
  )
    -> Port.Mode
  {
    // The packet filter forwards only IPv4, and nothing from the loopback interface.
    let isUnforwardable = transport == .udp && address.map { $0.isIPv6 || isLoopback($0) } == true
    guard mode == .balanced, transport == .sctp || isUnforwardable else { return mode }
    let kind = isUnforwardable ? "UDP on this address" : "SCTP"
    element.warning(
      .narrowerReach,
      "\(kind) is not balanced: this port is published by the nodes that run a task (`mode: host`)",
      remedy: "write the long form with `mode: host`")
    return .host
  }

  // MARK: Short form

  /// Reads `[[address:][published]:]target[/protocol]`.
  private static func short(_ element: Element) -> [Port] {
    guard let text = element.nonEmptyText() else { return [] }
    let halves = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    let name = halves.count == 2 && !halves[1].isEmpty ? halves[1].lowercased() : "tcp"
    guard let transport = transports.first(where: { $0.key == name })?.value else {
      element.error("`\(text)` has an unknown protocol", remedy: "write /tcp, /udp or /sctp")
      return []
    }
    let parts = halves[0].split(separator: ":", omittingEmptySubsequences: false)
    let outer = parts.dropLast().last ?? ""
    guard let target = range(parts[parts.count - 1]), target.lowerBound > 0,
      let published = outer.isEmpty ? 0...0 : range(outer)
    else {
      element.error(
        "`\(text)` is not a port mapping", remedy: "write it as published:target, such as 8080:80")
      return []
    }
    // An IPv6 address has colons of its own: everything before the last two parts is the address.
    let address = readAddress(parts.dropLast(2).joined(separator: ":"), at: element)
    guard outer.isEmpty || target.count == 1 || target.count == published.count else {
      element.error(
        "the ranges `\(text)` have different lengths", remedy: "publish as many ports as there are targets")
      return []
    }
    let mode = checked(.balanced, transport, on: address, at: element)
    return (0..<max(target.count, published.count)).map { offset in
      Port(
        target: min(target.lowerBound + offset, target.upperBound),
        published: min(published.lowerBound + offset, published.upperBound), transport: transport, mode: mode,
        address: address?.description)
    }
  }

  private static func range(_ text: Substring) -> ClosedRange<Int>? {
    let bounds = text.split(separator: "-", omittingEmptySubsequences: false).map { UInt16($0) }
    guard bounds.count <= 2, let first = bounds.first ?? nil, let last = bounds.last ?? nil, first <= last
    else { return nil }
    return Int(first)...Int(last)
  }

  /// The address, or nil for all addresses.
  private static func readAddress(_ text: String, at element: Element) -> IPAddress? {
    guard !text.isEmpty else { return nil }
    guard let address = IPAddress(EngineRules.withoutBrackets(text)), !(address.isIPv6 && address.isLinkLocal)
    else {
      element.error(
        "`\(text)` is not an IP address that a port can have", remedy: "write the port as published:target")
      return nil
    }
    if address.bytes.allSatisfy({ $0 == 0 }) { return nil }
    if !isLoopback(address) {
      element.warning(
        .narrowerReach,
        "the port is open only on the nodes that have the address \(address)",
        remedy: "to publish it on every node, remove the address")
    }
    return address
  }

  private static func isLoopback(_ address: IPAddress) -> Bool {
    address.isIPv6 ? address.description == "::1" : address.bytes[0] == 127
  }
}

extension Port {
  fileprivate func isSameListener(as other: Port) -> Bool {
    published == other.published && transport == other.transport && (published != 0 || target == other.target)
  }
}
