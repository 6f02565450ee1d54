import APIDocuments
import Cluster
import NIOHTTP1

/// Chooses the headers of a `PURGE` that the site's VCL gets. If a header that may say what to purge cannot get there,
/// the client is told, because its pages would stay.
struct PurgeForwarding {
  /// The requests that accompany the purge of the URL.
  private(set) var purges: [Purge] = []
  /// Names a header that a cache does not get, or a pattern, with the remedy; nil if the purge is carried out whole.
  private(set) var omission: String?

  /// Varnish accepts 64 headers by default, and adds some of its own.
  private static let maximumHeaders = 32

  /// Whether a request to the zone endpoint needs no forwarding, as nearly all do.
  static func isPlain(_ head: HTTPRequestHead, listed: [String]) -> Bool {
    guard !head.mayBePattern else { return false }
    return head.headers.allSatisfy { name, _ in
      let lowered = name.lowercased()
      return PurgeHeaders.isHarmless(lowered) && !listed.contains(lowered)
    }
  }

  /// Creates the forwarding for the zone endpoint, which serves all stacks and so passes on only the listed
  /// headers.
  init(_ head: HTTPRequestHead, listed: [String], hosts: [String?], state: State) {
    let headers = Headers(head, listed: listed)
    omission = headers.unreadPattern
    if let name = headers.unlisted.first?.name {
      omission =
        "the header \(headers.spelling(of: name)) is not listed; if the VCL reads it, add it to purge.headers in "
        + "tercetd.yaml or send the purge to the stack's x-purger, and otherwise leave it out"
    }
    let requests = hosts.map { headers.request(with: headers.listed, stack: nil, host: $0) }
    guard let name = headers.listed.first?.name, add(requests, of: headers) else { return }
    let concerned = state.purgers.filter { requests.contains(where: $0.1.isConcerned) }
    if concerned.isEmpty, state.hasOnlyCachesOfStacks {
      omission = omission ?? Self.reachesNoCache(header: headers.spelling(of: name), hosts: hosts)
    }
    for (stack, purger) in concerned where !purger.allowsFlush(by: headers.listed) {
      guard let cache = state.labelledCache(inStack: stack) else { continue }
      omission = omission ?? Self.wouldFlush(cache, header: headers.spelling(of: name))
    }
  }

  /// Creates the forwarding for a stack's purger, whose requests reach only that stack's caches.
  init(_ head: HTTPRequestHead, purger: Purger, stack: String, state: State) {
    let headers = Headers(head, listed: purger.headers ?? [])
    omission = headers.unreadPattern
    var passed = headers.listed + headers.unlisted
    if let name = headers.unlisted.first?.name, !purger.allowsFlush(by: passed),
      let cache = state.labelledCache(inStack: stack)
    {
      omission = Self.wouldFlush(cache, header: headers.spelling(of: name))
      passed = []
    }
    // Keys are also committed one by one, so a cache that does not get their header is flushed or replaced.
    let withKeys = headers.request(with: passed + headers.keys, stack: stack, host: nil)
    if state.featureLevel >= .forwardsPurgeKeys, Self.flaw(of: withKeys) == nil { passed += headers.keys }
    if !passed.isEmpty { add([headers.request(with: passed, stack: stack, host: nil)], of: headers) }
  }

  /// Returns whether Varnish can take the requests.
  @discardableResult
  private mutating func add(_ requests: [ForwardedPurge], of headers: Headers) -> Bool {
    for request in requests {
      guard let flaw = Self.flaw(of: request) else { continue }
      let names = request.headers.prefix(5).map { headers.spelling(of: $0.name) }
      omission = "the header \(names.joined(separator: ", ")) cannot be passed on: \(flaw)"
      return false
    }
    purges += requests.map(Purge.request)
    return true
  }

  private static func flaw(of request: ForwardedPurge) -> String? {
    if request.headers.count > maximumHeaders { return "at most \(maximumHeaders) headers are passed on" }
    // The decoder replaces invalid UTF-8 with U+FFFD, so the VCL would get another value.
    if request.headers.contains(where: \.value.holdsReplacement) { return "a value is not valid UTF-8" }
    return Purge.request(request).diagnostic
  }

  private static func reachesNoCache(header: String, hosts: [String?]) -> String {
    let site = hosts.compactMap(\.self).first.map { String($0.prefix(80)) } ?? "the request's host"
    return
      "no cache gets the header \(header), because no x-purger has \(site) in its `sites`; add the site there "
      + "and name it in the Host header, or send the purge to the stack's x-purger"
  }

  private static func wouldFlush(_ cache: ServiceName, header: String) -> String {
    "\(cache) has the label \(Service.cacheLabel), so the header \(header) could only flush it; remove the label if "
      + "the VCL reads the header, or allow the flush by adding the header to `headers` in x-purger"
  }
}

extension PurgeForwarding {
  /// A request's headers by their treatment, with names in lower case.
  private struct Headers {
    private let head: HTTPRequestHead
    private(set) var listed: [Setting] = []
    /// The headers that are neither listed nor harmless.
    private(set) var unlisted: [Setting] = []
    private(set) var keys: [Setting] = []

    init(_ head: HTTPRequestHead, listed names: [String]) {
      self.head = head
      for (name, value) in head.headers {
        let header = Setting(name.lowercased(), value)
        if names.contains(header.name) {
          listed.append(header)
        } else if header.namesKeys {
          keys.append(header)
        } else if !PurgeHeaders.isHarmless(header.name) {
          unlisted.append(header)
        }
      }
    }

    func request(with headers: [Setting], stack: String?, host: String?) -> ForwardedPurge {
      // A purge by key needs no URL.
      ForwardedPurge(stack: stack, host: host, path: PurgeTarget.path(of: head.uri) ?? "/", headers: headers)
    }

    /// The remedy for a URL that looks like a pattern, if no header tells the VCL to read it as one.
    var unreadPattern: String? {
      guard head.mayBePattern, listed.isEmpty, unlisted.isEmpty, keys.isEmpty,
        let ban = PurgeTarget.path(of: head.uri).flatMap(AddressPattern.init)?.ban
      else { return nil }
      return
        "it looks like a pattern, but a purge names one URL; to remove all pages that match, use the ban '\(ban)' "
        + "with `tercet purge --ban` or POST /v1/purge"
    }

    /// The name as the client has written it.
    func spelling(of name: String) -> String {
      String((head.headers.first { $0.name.lowercased() == name }?.name ?? name).prefix(80))
    }
  }
}

extension HTTPRequestHead {
  /// Applications purge real URLs with the other marks of a pattern, and cannot call them literal.
  fileprivate var mayBePattern: Bool { uri.hasByte(UInt8(ascii: "*")) }
}

extension State {
  /// A node's own cache gets every request of a zone endpoint. Without any cache, no page can stay.
  fileprivate var hasOnlyCachesOfStacks: Bool {
    !caches.isEmpty && caches.values.allSatisfy { $0.task != nil }
  }

  fileprivate func labelledCache(inStack stack: String) -> ServiceName? {
    services.keys.first { $0.stack == stack && services[$0]?.specification.cachePort != nil }
  }
}
