/// A client's `PURGE` with the headers that may say what to purge. The site's VCL decides what it removes.
public struct ForwardedPurge: Hashable, Codable, Sendable {
  /// The stack whose purger received it; nil for a zone endpoint.
  public var stack: String?
  /// The host, or nil for each of the cache's sites.
  public var host: String?
  public var path: String
  /// The headers, whose names are in lower case. Values may be secret, so no message shows them.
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

  /// Why the request's headers cannot be passed on; nil if they can.
  public var headerDiagnostic: String? {
    let names = headers.lazy.filter { !$0.namesKeys }.map(\.name)
    if let diagnostic = names.compactMap(PurgeHeaders.diagnostic(ofName:)).first { return diagnostic }
    guard headers.allSatisfy({ PurgeHeaders.isValue($0.value) }) else {
      return "a header has a control character"
    }
    return headers.byteCount <= PurgeHeaders.maximumBytes
      ? nil : "the headers that are passed on take at most \(PurgeHeaders.maximumBytes) bytes"
  }
}

extension Setting {
  /// Whether the setting is a header with keys. A `Purge.key` for each accompanies the request.
  public var namesKeys: Bool { PurgeHeaders.keyNames.contains(name) }
}

extension Purger {
  /// Whether a request may flush the stack's caches with the label `tercet.cache`, which take no `PURGE`.
  public func allowsFlush(by headers: [Setting]) -> Bool {
    let listed = self.headers ?? []
    return headers.contains { listed.contains($0.name) }
  }

  /// Whether the request of a zone endpoint is for one of its sites.
  public func isConcerned(by request: ForwardedPurge) -> Bool {
    guard request.stack == nil, let host = request.host else { return false }
    return sites.contains(host.lowercased())
  }
}

extension [Setting] {
  /// The total size of the names and values.
  public var byteCount: Int { reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count } }

  public func hasBytes(of other: [Setting]) -> Bool {
    elementsEqual(other) { $0.name == $1.name && $0.value.hasBytes(of: $1.value) }
  }
}
