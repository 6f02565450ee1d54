// Tells the requests that will end from streams, for planned stops and drains.
//
// Each local backend has a stick table with an entry for each running request or TCP connection. Its `gpt0` is the
// time, in seconds since 1970, from which it counts as a stream. `Worker.countSessions` reads the tables.

extension Rendering {
  /// The seconds for a GET without a response, a response's body, and a TCP connection. Rounding takes off up
  /// to a second.
  private static let usualSeconds = 3
  /// The seconds for the response to a write, if its length is unknown: it may report progress ahead of a
  /// commit.
  private static let progressSeconds = 30
  /// The seconds for a write without a response, which is never a stream.
  private static let writeSeconds = 365 * 86_400

  /// Prefixes of the media types that are streams from their start.
  private static let streamTypes = [
    "text/event-stream", "multipart/x-mixed-replace", "application/x-ndjson", "application/json-seq",
    "application/stream+json",
  ]

  /// The condition that a response is a stream from its start.
  static let isStream =
    "{ status 101 } || { res.hdr(content-type) -i -m beg \(streamTypes.joined(separator: " ")) }"

  /// The rules for a local backend. The router uses the first two of HAProxy's three counters.
  @Lines func recordSessions(_ mode: Mode) -> [String] {
    let setDeadline = "sc-set-gpt0(2)"
    "stick-table type integer size 1m expire 1s store conn_cur,gpt0"
    "\(mode.requestRule) track-sc2 rand(\(Int32.max))"
    "\(mode.requestRule) \(setDeadline) date(\(Self.usualSeconds))"
    if mode == .http {
      "http-request set-var(txn.is_read) bool(1) if METH_GET"
      "acl is_read var(txn.is_read) -m found"
      "http-request \(setDeadline) date(\(Self.writeSeconds)) if !is_read"
      "http-response \(setDeadline) date(\(Self.progressSeconds))"
      "http-response \(setDeadline) date(\(Self.usualSeconds)) if is_read || { res.hdr(content-length) -m found }"
      "http-response \(setDeadline) 0 if \(Self.isStream)"
      repeatReadsAfterHold
    }
  }

  /// A slow read looks like a long poll, so a stop may not have waited for it. If it fails, the relay repeats it.
  @Lines private var repeatReadsAfterHold: [String] {
    let version = "var(\(HoldSettings.versionVariable))"
    "http-request set-var(txn.hold_version) \(version)"
    "http-response set-header \(Self.unansweredHeader) 1 "
      + "if is_read { status ge 500 } !{ \(version),sub(txn.hold_version) eq 0 }"
  }
}

extension Mode {
  /// The kind of rule that runs once for each request, or for each connection.
  var requestRule: String { self == .http ? "http-request" : "tcp-request content" }
}
