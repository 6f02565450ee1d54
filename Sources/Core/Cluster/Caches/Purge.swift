/// An invalidation. Every cache must apply an address, a ban and a key; `State.purges(_:for:)` selects the others.
public enum Purge: Hashable, Codable, Sendable {
  /// One address with all its variants. Without a host it is purged under whatever host it was cached.
  case address(host: String?, path: String)
  /// Everything a ban expression matches, see `BanExpression`.
  case ban(expression: String)
  /// Everything tagged with a key: `xkey`, or an ID in `X-Ids-Involved`. A soft purge keeps the pages for
  /// their grace period: each is served once more while it is fetched again.
  case key(name: String, soft: Bool)
  /// Whatever the site's VCL makes of a request with headers. It accompanies the purge of the request's address.
  case request(ForwardedPurge)
  /// Everything in a stack's caches, and in the nodes' own caches, which may hold any stack's pages.
  case flush(stack: String)

  /// Matches every object: no response has the status 0.
  public static let everything = Purge.ban(expression: "obj.status != 0")

  /// Why no cache could apply it, without a final full stop; nil if it is valid. This is checked before a
  /// purge is proposed, and may become stricter in a later version.
  ///
  /// A URL with characters that no request can carry is valid: it is in no cache. A URL longer than a cache
  /// accepts is invalid: the cache would answer with an error, which would block all later purges.
  public var diagnostic: String? {
    if case .request(let request) = self { return flaw ?? request.headerDiagnostic }
    guard case .ban(let expression) = self else { return flaw }
    do throws(BanExpression.Malformed) {
      _ = try BanExpression(parsing: expression)
      return nil
    } catch {
      return error.description
    }
  }

  /// Why a committed purge is not added to the queue; nil if it is added.
  ///
  /// Every version must give the same result, so that a purge acknowledged by an earlier version is applied
  /// and all managers have the same state. Rules of the cache protocol therefore do not belong here: a ban
  /// that may no longer be sent to Varnish is applied in another way (`VarnishCache`).
  var flaw: String? {
    switch self {
    case .address(let host, let path):
      if let host, host.utf8.count > Self.maximumHostBytes {
        return "'\(host.prefix(80))…' is too long: a host has at most \(Self.maximumHostBytes) bytes"
      }
      return path.utf8.count <= Self.maximumPathBytes
        ? nil : "'\(path.prefix(80))…' is too long: a path takes at most \(Self.maximumPathBytes) bytes"
    case .ban(let expression):
      return expression.utf8.count <= BanExpression.maximumLength
        ? nil
        : "'\(expression.prefix(80))…' is too long: a ban takes at most \(BanExpression.maximumLength) bytes"
    case .key(let key, _): return isValidKey(key) ? nil : "'\(key.prefix(80))' is not a valid key: \(keyRule)"
    case .request(let request): return request.address.flaw
    case .flush: return nil
    }
  }

  /// The longest host in bytes: a DNS name and a port.
  public static let maximumHostBytes = 260
  /// The longest path with its query that the zone endpoint accepts, in bytes.
  public static let maximumPathBytes = BanExpression.maximumSubjectBytes

  /// The total size of the purge's strings.
  public var byteCount: Int {
    switch self {
    case .address(let host, let path): (host?.utf8.count ?? 0) + path.utf8.count
    case .ban(let expression): expression.utf8.count
    case .key(let key, _): key.utf8.count
    case .request(let request): request.address.byteCount + request.headers.byteCount
    case .flush(let stack): stack.utf8.count
    }
  }
}

extension Purge {
  /// Compares bytes, as caches do: two Unicode spellings of a letter are equal as strings, but name different
  /// pages.
  public static func == (one: Purge, other: Purge) -> Bool {
    switch (one, other) {
    case (.address(let host, let path), .address(let otherHost, let otherPath)):
      path.hasBytes(of: otherPath) && (host ?? "").hasBytes(of: otherHost ?? "")
        && (host == nil) == (otherHost == nil)
    case (.ban(let expression), .ban(let otherExpression)): expression.hasBytes(of: otherExpression)
    case (.key(let key, let soft), .key(let otherKey, let otherSoft)):
      soft == otherSoft && key.hasBytes(of: otherKey)
    case (.request(let request), .request(let other)): request == other
    case (.flush(let stack), .flush(let other)): stack == other
    default: false
    }
  }
}

extension String {
  /// Whether the UTF-8 bytes are equal. `==` also accepts canonically equivalent strings.
  public func hasBytes(of other: String) -> Bool {
    guard utf8.count == other.utf8.count else { return false }
    let isSame = utf8.withContiguousStorageIfAvailable { own in
      other.utf8.withContiguousStorageIfAvailable { own.elementsEqual($0) }
    }
    return (isSame ?? nil) ?? utf8.elementsEqual(other.utf8)
  }

  /// Whether every byte satisfies the predicate. It reads in place and has no early exit, so that the loop is
  /// vectorised: a busy zone endpoint receives millions of bytes a second.
  @inlinable
  public func allBytes(_ isAsked: (UInt8) -> Bool) -> Bool {
    var text = self
    return text.withUTF8 { bytes in
      var others: UInt8 = 0
      for place in 0..<bytes.count { others |= isAsked(bytes[place]) ? 0 : 1 }
      return others == 0
    }
  }

  @inlinable
  public func hasByte(_ byte: UInt8) -> Bool { !allBytes { $0 != byte } }
}

private let keyRule = "it takes 1 to 200 bytes without white space, commas, quotes and control characters"

/// Caches split lists of keys at white space and commas; the rest could end the line that carries a key.
private func isValidKey(_ key: String) -> Bool {
  (1...200).contains(key.utf8.count)
    && key.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7F && !"\"',\\".utf8.contains($0) }
}
