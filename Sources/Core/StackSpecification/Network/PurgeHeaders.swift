/// The rules for the headers of a purge that an operator lists, so that the site's VCL gets them.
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

  /// Whether a header is no sign that the site's VCL expects it: Tercet reads it, or HTTP clients, proxies or tracing
  /// add it by themselves.
  ///
  /// - Parameter name: in lower case.
  public static func isExplained(_ name: String) -> Bool {
    usual.contains(name) || framing.contains(name) || isOwn(name)
      || usualPrefixes.contains(where: name.hasPrefix)
  }

  /// Whether a header can have the value without breaking the request that carries it.
  public static func isValue(_ value: String) -> Bool {
    value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == UInt8(ascii: "\t") }
  }

  private static func isName(_ name: String) -> Bool {
    (1...maximumNameBytes).contains(name.utf8.count)
      && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
  }

  private static func isOwn(_ name: String) -> Bool { tags.contains(name) || name.hasPrefix("x-tercet-") }

  private static let tags: Set = ["xkey", "xkey-purge", "xkey-softpurge", "x-ids-involved"]
  private static let framing: Set = [
    "host", "content-length", "transfer-encoding", "connection", "keep-alive", "proxy-connection", "te",
    "trailer",
    "upgrade", "expect", "http2-settings",
  ]
  private static let usual: Set = [
    "user-agent", "accept", "accept-encoding", "accept-language", "accept-charset", "content-type",
    "cache-control",
    "pragma", "date", "referer", "priority", "via", "forwarded", "x-real-ip", "x-varnish", "traceparent",
    "tracestate", "baggage", "b3", "x-request-id", "x-request-start", "x-correlation-id", "request-id",
    "request-context", "sentry-trace", "uber-trace-id", "newrelic", "x-amzn-trace-id",
    "x-cloud-trace-context",
    "elastic-apm-traceparent", "x-dynatrace", "sw8",
  ]
  private static let usualPrefixes = [
    "x-forwarded-", "sec-", "x-b3-", "x-datadog-", "x-newrelic-", "x-instana-", "x-envoy-", "ot-tracer-",
    "uberctx-",
  ]
}
