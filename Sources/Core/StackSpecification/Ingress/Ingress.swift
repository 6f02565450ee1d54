public import Timing
public import WireFormat

/// `x-ingress`: one node at a time receives the stack's visitors.
public struct Ingress: Hashable, Codable, Sendable {
  public static let maximumAddresses = 16
  public static let longestPropagationDelay = Duration.seconds(3_600)

  /// The addresses, as `IPPrefix` writes them. Empty if only a job follows the holder.
  public var addresses: [String]
  /// The interface, or nil for the interface through which each node reaches the address's network.
  public var interface: String?
  /// For how long visitors may still reach a former holder after the move's jobs have succeeded; nil for the default.
  public var propagationDelay: Duration?
  /// Limits the attempts of the jobs that follow the holder, or the moves if there is no such job.
  public var rateLimit: RateLimit?
  /// The nodes that may hold it; nil if there are none.
  public var constraints: [Constraint]?

  public init(addresses: [String] = [], interface: String? = nil) {
    self.addresses = addresses
    self.interface = interface
  }

  public var interfaceAddresses: [IPPrefix] { addresses.compactMap { IPPrefix($0) } }

  /// Describes the first invalid value; nil if there is none.
  public var error: String? {
    guard addresses.count <= Self.maximumAddresses else {
      return "it has more than \(Self.maximumAddresses) addresses"
    }
    if let delay = propagationDelay, delay < .zero || delay > Self.longestPropagationDelay {
      return "the propagation delay is not from 0s to 1h"
    }
    if rateLimit?.isValid == false {
      return "the rate limit is not from 2 to 100000 attempts in a period from 1s to 24h"
    }
    var seen: [IPAddress] = []
    for text in addresses {
      guard let address = IPPrefix(text) else { return "`\(text.prefix(60))` is not an IP address" }
      guard address.isRoutableHost else { return "\(address) is not an address that visitors can reach" }
      guard address.prefixLength >= 8 else { return "the prefix of \(address) is shorter than 8 bits" }
      guard !seen.contains(address.address) else { return "\(address.host) appears twice" }
      seen.append(address.address)
    }
    guard let interface else { return nil }
    guard Self.isValid(interface: interface) else {
      return "`\(interface.prefix(60))` is not an interface's name"
    }
    return addresses.isEmpty ? "an interface needs an address" : nil
  }

  /// Linux allows 15 bytes. Other characters than these would need quoting.
  private static func isValid(interface name: String) -> Bool {
    let letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789".utf8
    return name.utf8.count <= 15 && name.utf8.first.map { letters.contains($0) } == true
      && name.utf8.allSatisfy { letters.contains($0) || "._-".utf8.contains($0) }
  }
}

extension Ingress: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &addresses)
    coder.field(2, &interface)
    coder.field(3, boxed: &propagationDelay)
    coder.field(4, &rateLimit)
    coder.field(5, nonEmpty: &constraints)
  }
}
