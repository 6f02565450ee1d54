/// The rules for the headers of a purge: which of them may say what to purge, and which the site's VCL can get.
public enum PurgeHeaders {
  /// The most names in one list.
  public static let maximumNames = 16
  public static let maximumNameBytes = 64
  /// The most bytes in the names and values of one purge. Varnish accepts 8 KiB for a header by default.
  public static let maximumBytes = 8_000

  /// Why the names are not a valid list, with the remedy; nil if they are.
  public static func diagnostic(ofList names: [String]) -> String? {
    guard names.count <= maximumNames else { return "list at most \(maximumNames) headers" }
    return names.lazy.compactMap(diagnostic(ofName:)).first
  }

  public static func diagnostic(ofName name: String) -> String? {
    guard isName(name) else {
      return
        "'\(name.prefix(80))' is not a header's name; write 1 to \(maximumNameBytes) letters, digits, - or _"
    }
    let lowered = name.lowercased()
    if framing.contains(lowered) { return "\(name) frames the request and cannot be passed on; remove it" }
    return isOwn(lowered) ? "Tercet reads or sets \(name) itself, so it cannot be passed on; remove it" : nil
  }

  /// Whether a purge means the same without the header: Tercet reads it, it is a credential, or HTTP clients, proxies or
  /// tracing add it by themselves. Such a header is passed on only if it is listed.
  ///
  /// - Parameter name: in lower case.
  public static func isHarmless(_ name: String) -> Bool {
    usual.contains(name) || framing.contains(name) || isOwn(name)
      || usualPrefixes.contains(where: name.hasPrefix) || hasHarmlessWords(name)
  }

  /// The headers in which a `PURGE` names keys: those from the `xkey` examples, and that of collective.purgebyid.
  public static let keyNames = ["xkey", "xkey-purge", "xkey-softpurge", "x-ids-involved"]

  /// The keys in a header that has one of the `keyNames`.
  public static func keys(in header: Setting) -> [(name: String, isSoft: Bool)] {
    // collective.purgebyid encloses its IDs in `#`. In the other headers, that is an ordinary character.
    let separators = header.name == "x-ids-involved" ? " \t,#" : " \t,"
    return header.value.split { separators.contains($0) }.map {
      (String($0), header.name == "xkey-softpurge")
    }
  }

  /// Whether a header can have the value without breaking the request that carries it.
  public static func isValue(_ value: String) -> Bool {
    value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == UInt8(ascii: "\t") }
  }

  private static func isName(_ name: String) -> Bool {
    (1...maximumNameBytes).contains(name.utf8.count)
      && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
  }

  private static func isOwn(_ name: String) -> Bool { keyNames.contains(name) || name.hasPrefix("x-tercet-") }

  /// No list can name every vendor's headers for tracing and for credentials.
  private static func hasHarmlessWords(_ name: String) -> Bool {
    let words = name.split { $0 == "-" || $0 == "_" }.map(String.init)
    let terms = words + zip(words, words.dropFirst()).map { $0 + $1 }
    return terms.contains { tracingTerms.contains($0) || credentialTerms.contains($0) }
  }

  /// A term is one word of a name, or two adjacent words.
  private static let tracingTerms: Set = [
    "trace", "traceid", "tracing", "spanid", "spancontext", "baggage", "correlation", "correlationid",
    "requestid",
  ]
  private static let credentialTerms: Set = [
    "authorization", "authentication", "auth", "cookie", "token", "secret", "password", "credential",
    "credentials", "jwt", "apikey", "accesskey", "fastlykey",
  ]
  private static let framing: Set = [
    "host", "content-length", "transfer-encoding", "connection", "keep-alive", "proxy-connection", "te",
    "trailer",
    "upgrade", "expect", "http2-settings",
  ]
  private static let usual: Set = [
    "user-agent", "accept", "accept-encoding", "accept-language", "accept-charset", "content-type",
    "cache-control", "pragma", "date", "referer", "priority", "via", "forwarded", "from", "dnt",
    "x-requested-with", "x-real-ip", "x-varnish", "traceparent", "tracestate", "b3", "x-request-start",
    "request-context", "newrelic", "elastic-apm-traceparent", "sw8", "singularityheader", "x-dtc",
  ]
  private static let usualPrefixes = [
    "x-forwarded-", "sec-", "x-b3-", "x-datadog-", "x-newrelic-", "x-instana-", "x-envoy-", "ot-tracer-",
    "uberctx-", "x-dynatrace", "sw8-", "jaeger-", "pinpoint-", "l5d-", "x-ms-request-",
  ]
}
