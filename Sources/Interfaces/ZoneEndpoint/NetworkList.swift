import Cluster
public import NIOCore

/// The networks that may use the zone endpoint.
public struct NetworkList: Hashable, Sendable {
  public let networks: [Network]

  public init(_ networks: [Network]) { self.networks = networks }

  /// Reads networks in CIDR form.
  ///
  /// - Throws: `NetworkError` for the first invalid one.
  public init(parsing texts: [String]) throws(NetworkError) {
    var networks: [Network] = []
    for text in texts { networks.append(try Network(text)) }
    self.networks = networks
  }

  /// Whether a peer with this address is allowed. A Unix socket is guarded by its file's mode.
  public func allows(_ address: SocketAddress) -> Bool {
    guard let host = Network.host(of: address) else { return true }
    return networks.contains { $0.contains(host) }
  }
}

extension NetworkList {
  /// The first network that is not contained in one of the other list's networks.
  public func firstOutside(_ other: NetworkList) -> Network? {
    networks.first { network in !other.networks.contains { $0.contains(network) } }
  }
}

/// Addresses that share a prefix, such as `10.0.0.0/8`, `fd00::/8`, or a single `10.0.0.4`.
public struct Network: Hashable, Sendable, CustomStringConvertible {
  /// Bits beyond the prefix are zero.
  private let prefix: IPPrefix
  public let description: String

  /// Reads CIDR form. Without a slash, the network is a single address.
  ///
  /// - Throws: `NetworkError` if the address is invalid, the prefix is too long, or host bits are set, which
  ///   is usually a typing error.
  public init(_ text: String) throws(NetworkError) {
    let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
    guard let first = parts.first, let address = IPAddress(String(first)) else {
      throw NetworkError(text: text, reason: "it is not an IP address")
    }
    let bits = address.bitWidth
    var length = bits
    if parts.count == 2 {
      guard let given = Int(parts[1]), parts[1].allSatisfy(\.isNumber), (0...bits).contains(given) else {
        throw NetworkError(text: text, reason: "the prefix must be a number from 0 to \(bits)")
      }
      length = given
    }
    prefix = IPPrefix(address, prefixLength: length)
    guard prefix.network == prefix else {
      throw NetworkError(text: text, reason: "bits beyond the prefix are set")
    }
    description = parts.count == 2 ? text : "\(text)/\(bits)"
  }

  func contains(_ other: Network) -> Bool {
    other.prefix.prefixLength >= prefix.prefixLength && contains(other.prefix.address)
  }

  func contains(_ host: IPAddress) -> Bool { prefix.contains(host) }

  /// A socket that listens on both versions sees an IPv4 peer as `::ffff:10.0.0.4`; this returns the IPv4 address.
  /// Nil for a Unix socket.
  static func host(of address: SocketAddress) -> IPAddress? {
    guard let text = address.ipAddress, let host = IPAddress(text) else { return nil }
    let mapped: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]
    return host.bytes.starts(with: mapped) ? IPAddress(bytes: Array(host.bytes[12...])) : host
  }
}

/// A text that is not a valid network.
public struct NetworkError: Error, Hashable, Sendable, CustomStringConvertible {
  public let text: String
  public let reason: String

  public var description: String {
    "'\(text)' is not a network: \(reason); write it like 10.0.0.0/8, fd00::/8 or 10.0.0.4"
  }
}
