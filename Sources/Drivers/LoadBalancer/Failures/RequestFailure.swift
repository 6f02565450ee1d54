/// An HTTP request that has failed at this node's HAProxy, or that a task has answered slowly.
package struct RequestFailure: Hashable, Sendable {
  package enum Cause: Hashable, Sendable {
    /// The task's own response has a 5xx status.
    case errorResponse
    case noTask, connectionFailed, connectionClosed, timedOut, invalidResponse, incompleteResponse
    /// The client has left after a long wait.
    case abandoned
    /// Nothing has failed, but the response began late.
    case slow
    /// Another cause, with HAProxy's termination state.
    case other(String)
  }

  package enum Server: Hashable, Sendable {
    case task(String)
    case node(String)
    case unknown
  }

  /// The name of the published port or service address in the `Balancing`.
  package let route: String
  package let server: Server
  package let cause: Cause
  /// The response's status, or nil if no response has begun.
  package let status: Int?
  /// For a slow request, the time until the response's header.
  package let durationMilliseconds: Int
  /// The client's fields, in hexadecimal. Most failures of a flood are only counted, and never decoded.
  private let clientFields: [ArraySlice<UInt8>]

  package var method: String { Self.printable(clientFields[0]) }
  package var host: String { Self.printable(clientFields[1]) }
  /// The path, without parameters such as `;jsessionid=`, and without a fragment.
  package var path: String { String(Self.printable(clientFields[2]).prefix { !"?;#".contains($0) }) }

  // MARK: HAProxy's line

  static let maximumBytes = 2_048
  private static let marker = "tercet:failure"
  /// The client's own text is in hexadecimal, so it cannot pass for another field.
  static let format =
    "\(marker) %ID %f %b %s %ts %[date(0,ms),sub(txn.began)] %[var(txn.status)] %[var(txn.method),bytes(0,16),hex] "
    + "%[var(txn.authority),bytes(0,128),hex] %[var(txn.path),bytes(0,512),hex] \(waitLabel)%[var(txn.wait)]"
  /// A worker that version 0.6.0 has configured writes a byte count in this place.
  private static let waitLabel = "wait="
  /// A response that begins this late is slow.
  static let slowMilliseconds = 1_000
  /// The words of RFC 5424's header.
  private static let headerWords = 6
  private static let longWaitMilliseconds = 5_000

  /// Returns nil if the line is about anything else, or if another hop of the request logs the failure with
  /// its task.
  init?(line: ArraySlice<UInt8>) {
    let fields = Array(line.split(separator: UInt8(ascii: " ")).dropFirst(Self.headerWords).prefix(12))
    guard fields.count >= 11, fields[0].elementsEqual(Self.marker.utf8) else { return nil }
    let words = fields[..<8].map { String(decoding: $0, as: UTF8.self) }
    let frontend = words[2]
    let backend = words[3]
    let name = words[4]
    let state = words[5]
    // `KIND:NAME/MODE/HOPS`. A TCP connection has no duration.
    let id = words[1].prefix { $0 != "/" }
    guard let route = Route.taskRouteName(ofID: id), let duration = Int(words[6]) else { return nil }
    self.route = route
    // HAProxy answers a client that has left with 400.
    let status = state == "CH" ? nil : Int(words[7])
    self.status = status
    let wait = fields.last.flatMap(Self.wait) ?? 0
    clientFields = Array(fields[8...10])
    if Rendering.httpRelays.contains(backend) {
      // If a server closes a reused connection, the router of HAProxy 3 closes its own and logs nothing
      // (`abort_keep_alive` in http_ana.c). Only the relay sees that.
      guard state == "SH" else { return nil }
      server = .unknown
      cause = .connectionClosed
    } else if frontend != "tercet:router" || name.hasPrefix("tercet:") || status == 101 {
      // The request has passed a router again, or it was a WebSocket, which may end in any way.
      return nil
    } else if name == "<NOSRV>" {
      guard status == 503 else { return nil }
      server = .unknown
      cause = .noTask
    } else {
      let isLocal = Route.parse(backend: backend)?.tier == .local
      let slowness: Cause? = wait >= Self.slowMilliseconds ? .slow : nil
      guard let found = Self.cause(state, status: status, duration: duration) ?? slowness,
        isLocal || ![.errorResponse, .abandoned, .slow].contains(found)
      else { return nil }
      server = isLocal ? .task(String(name.prefix { $0 != "_" })) : .node(name)
      cause = found
    }
    durationMilliseconds = cause == .slow ? wait : max(0, duration)
  }

  private static func wait(in field: ArraySlice<UInt8>) -> Int? {
    guard field.starts(with: waitLabel.utf8) else { return nil }
    return Int(String(decoding: field.dropFirst(waitLabel.utf8.count), as: UTF8.self))
  }

  /// See "Session state at disconnection" in HAProxy's configuration manual.
  private static func cause(_ state: String, status: Int?, duration: Int) -> Cause? {
    switch state {
    case "SC", "sC": .connectionFailed
    case "SH", "DH", "KH": .connectionClosed
    case "sH": .timedOut
    case "PH": .invalidResponse
    case "SD", "sD", "SL", "DD", "KD": .incompleteResponse
    case "CH": duration >= longWaitMilliseconds ? .abandoned : nil
    case "--", "CD", "cD", "CL": status ?? 0 >= 500 ? .errorResponse : nil
    default: state.first == "C" || state.first == "c" ? nil : .other(state)
    }
  }

  /// Percent-encodes all but printable ASCII. HAProxy writes `-` for an empty field.
  private static func printable(_ hexadecimal: ArraySlice<UInt8>) -> String {
    stride(from: hexadecimal.startIndex, to: hexadecimal.endIndex - 1, by: 2).map { start -> String in
      let digits = String(decoding: hexadecimal[start...start + 1], as: UTF8.self)
      guard let byte = UInt8(digits, radix: 16) else { return "" }
      return (0x21...0x7e).contains(byte) ? String(Unicode.Scalar(byte)) : "%\(digits)"
    }.joined()
  }
}
