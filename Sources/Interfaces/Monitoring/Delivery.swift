import Foundation
package import NIOHTTP1
import Support
import WireFormat

/// The result of a request to a receiver.
package struct Delivery: Equatable, Sendable {
  package enum Outcome: Equatable, Sendable {
    case accepted
    /// Worth another attempt.
    case postponed(reason: String)
    case rejected(reason: String)
  }

  /// The specification by which a response is read.
  package enum Rules: Sendable {
    case http
    /// https://opentelemetry.io/docs/specs/otlp/#otlphttp-response
    case otlp
    /// https://develop.sentry.dev/sdk/expected-features/rate-limiting/
    case sentry
  }

  /// OTLP's `partial_success`: an accepted request, of which some items were rejected or drew a warning.
  package struct PartialSuccess: Equatable, Sendable {
    package var rejected = 0
    package var message = ""
  }

  package var outcome: Outcome
  /// Nil without a response.
  package var status: UInt?
  /// How long the receiver wants no further request.
  package var delay: Duration?
  package var partialSuccess: PartialSuccess?

  /// A wrong header or clock must not silence a manager for good.
  private static let maximumDelaySeconds = 3_600.0
}

extension Delivery {
  /// - Parameter nowMilliseconds: the time since 1970.
  package init(status: UInt, headers: HTTPHeaders, body: [UInt8], rules: Rules, nowMilliseconds: Int64) {
    let isRetryable =
      rules == .otlp
      ? [429, 502, 503, 504].contains(status) : status == 408 || status == 429 || status >= 500
    let reason = "it answers \(status)"
    var seconds = rules == .sentry ? Self.sentryLimit(headers) : nil
    if (200..<300).contains(status) {
      self.init(outcome: .accepted)
      if rules == .otlp { partialSuccess = try? PartialSuccess(response: body) }
    } else if isRetryable {
      self.init(outcome: .postponed(reason: reason))
      seconds = seconds ?? Self.retryAfter(headers, nowMilliseconds: nowMilliseconds)
      if rules == .sentry, status == 429 { seconds = seconds ?? 60 }
    } else {
      self.init(outcome: .rejected(reason: reason))
    }
    self.status = status
    delay = seconds.map { .seconds(Int(min(max($0, 1), Self.maximumDelaySeconds).rounded(.up))) }
  }

  private static func retryAfter(_ headers: HTTPHeaders, nowMilliseconds: Int64) -> Double? {
    headers.first(name: "retry-after").flatMap {
      RetryAfter.seconds($0, serverDate: headers.first(name: "date"), nowMilliseconds: nowMilliseconds)
    }
  }

  /// The longest of the limits, each `seconds:category;category:…`, that covers events. No category means all.
  private static func sentryLimit(_ headers: HTTPHeaders) -> Double? {
    headers["x-sentry-rate-limits"].flatMap { $0.split(separator: ",") }.compactMap { limit -> Double? in
      let parts = String(limit).filter { $0 != " " }.split(separator: ":", omittingEmptySubsequences: false)
      let categories = parts.dropFirst().first?.split(separator: ";") ?? []
      guard categories.isEmpty || categories.contains("error") || categories.contains("default") else {
        return nil
      }
      return number(String(parts[0]))
    }.max()
  }

  private static func number(_ text: String) -> Double? {
    Double(text).flatMap { $0.isNaN || $0 < 0 ? nil : $0 }
  }
}

extension Delivery.PartialSuccess {
  /// The three export responses have the same shape, and use only the field types that `WireReader` knows.
  fileprivate init?(response: [UInt8]) throws(WireError) {
    self.init()
    var reader = WireReader(response)
    while let field = try reader.next() {
      guard field == 1 else {
        try reader.skip()
        continue
      }
      var inner = try reader.nested()
      while let field = try inner.next() {
        switch field {
        case 1: rejected = max(0, Int(truncatingIfNeeded: try inner.uint()))
        case 2: message = String(decoding: try inner.data().prefix(200), as: UTF8.self)
        default: try inner.skip()
        }
      }
    }
    if rejected == 0, message.isEmpty { return nil }
  }
}
