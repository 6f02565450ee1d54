/// A client's `PURGE` with the headers that the operator has listed. The site's VCL decides what it removes.
public struct ForwardedPurge: Hashable, Codable, Sendable {
  /// The stack whose purger received it; nil for a zone endpoint.
  public var stack: String?
  /// Nil for each of the cache's sites.
  public var host: String?
  public var path: String
  /// Names are in lower case. Values may be secret, so no message shows them.
  public var headers: [Setting]

  public init(stack: String? = nil, host: String?, path: String, headers: [Setting]) {
    self.stack = stack
    self.host = host
    self.path = path
    self.headers = headers
  }

  /// Compares bytes, as `Purge` does.
  public static func == (one: Self, other: Self) -> Bool {
    one.stack == other.stack && one.address == other.address && one.headers.hasBytes(of: other.headers)
  }

  var address: Purge { .address(host: host, path: path) }

  /// Why its headers cannot be passed on; nil if they can.
  public var headerDiagnostic: String? {
    if let diagnostic = headers.lazy.map(\.name).compactMap(PurgeHeaders.diagnostic(ofName:)).first {
      return diagnostic
    }
    guard headers.allSatisfy({ PurgeHeaders.isValue($0.value) }) else {
      return "a header has a control character"
    }
    return headers.byteCount <= PurgeHeaders.maximumBytes
      ? nil : "the listed headers of a purge take at most \(PurgeHeaders.maximumBytes) bytes"
  }
}

extension [Setting] {
  /// The total size of the names and values.
  public var byteCount: Int { reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count } }

  public func hasBytes(of other: [Setting]) -> Bool {
    elementsEqual(other) { $0.name == $1.name && $0.value.hasBytes(of: $1.value) }
  }
}

/// A header of an accepted purge that no cache got.
public struct DroppedHeader: Hashable, Sendable {
  public enum Reason: Hashable, Sendable {
    case unlisted
    /// It is listed, but the purge's headers are too large or not text.
    case unfit
  }

  /// As the client wrote it.
  public var name: String
  /// The stack whose purger received it; nil for the zone endpoint.
  public var stack: String?
  public var reason: Reason

  public init(name: String, stack: String?, reason: Reason) {
    self.name = name
    self.stack = stack
    self.reason = reason
  }
}
