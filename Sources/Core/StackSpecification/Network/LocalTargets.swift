extension IPAddress {
  /// Whether a connection to it stays on the machine or on its link: it is a loopback, unspecified or link-local
  /// address, or the IPv6 form of one.
  public var isLocalTarget: Bool {
    let bytes = bytes
    guard isIPv6 else { return isLinkLocal || bytes[0] == 127 || bytes[0] == 0 }
    let isIPv4 =
      bytes[..<10].allSatisfy { $0 == 0 } && bytes[10] == bytes[11] && [0, 255].contains(bytes[10])
    // `::` and `::1` end in an IPv4 address that begins with 0.
    return isLinkLocal || isIPv4 && IPAddress(bytes: Array(bytes[12...])).isLocalTarget
  }
}

/// Whether a URL's host is written as `localhost` or as an address that `isLocalTarget`.
///
/// Roles decide who may deploy such a URL. Any other way to these addresses, such as a name or an unusual spelling, is
/// closed when the request is made, so this need not know every form.
public func namesLocalHost(url: String) -> Bool {
  let authority = url.drop { $0 != "/" }.dropFirst(2).prefix { !"/?#".contains($0) }
  let host =
    authority.first == "["
    ? authority.dropFirst().prefix { $0 != "]" && $0 != "%" } : authority.prefix { $0 != ":" }
  return host.lowercased() == "localhost" || IPAddress(String(host))?.isLocalTarget == true
}
