import AsyncHTTPClient
import Cluster
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Support

/// The few requests to an ACME issuer that lego's command does not make, or whose answers it does not show.
struct Issuer: Sendable {
  struct Directory: Decodable {
    let newNonce, newAccount, newOrder: String
    let renewalInfo: String?
  }

  /// The fields of a problem (RFC 8555, 6.7).
  private struct Problem: Decodable {
    let type, detail: String?

    func isOfType(_ name: String) -> Bool { type == "urn:ietf:params:acme:error:\(name)" }
  }

  struct Response: Sendable {
    let status: UInt
    let headers: HTTPHeaders
    let body: Data
  }

  private let directoryURL: String
  private let client: HTTPClient

  /// - Parameter environment: has the proxy variables.
  static func with<Value>(
    directory: String, authority: SecretContent?, environment: [String: String],
    _ body: (Issuer) async throws -> Value
  ) async throws(OrderFailure) -> Value {
    var tls = TLSConfiguration.makeClientConfiguration()
    if let authority {
      guard let roots = try? NIOSSLCertificate.fromPEMBytes(authority.bytes) else {
        throw OrderFailure("its `authority` has no certificate in PEM")
      }
      tls.trustRoots = .certificates(roots)
    }
    var configuration = HTTPClient.Configuration(
      tlsConfiguration: tls, redirectConfiguration: .disallow, timeout: .init(connect: .seconds(10)),
      proxy: try OutboundProxy.proxy(for: directory, in: environment))
    configuration.httpVersion = .http1Only
    configuration.connectionPool.retryConnectionEstablishment = false
    let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    let result: Result<Value, OrderFailure>
    do { result = .success(try await body(Issuer(directoryURL: directory, client: client))) } catch {
      result = .failure(error as? OrderFailure ?? OrderFailure(output: "\(directory): \(words(for: error))"))
    }
    // It fails only if the client was already shut down.
    try? await client.shutdown()
    return try result.get()
  }

  /// The account's URL. The issuer creates the account unless it knows the key (RFC 8555, 7.3.1).
  ///
  /// - Parameter domains: are then ordered, only to get the issuer's refusal with its `Retry-After`.
  @discardableResult
  func register(_ key: AccountKey, email: String, ordering domains: [String]? = nil) async throws -> String {
    struct Account: Decodable { let status: String }
    func closed(_ failure: OrderFailure) -> OrderFailure {
      var failure = failure
      failure.rejection.closedAccount = key.thumbprint
      return failure
    }
    let directory = try await directory()
    var contact: [String: Any] = ["termsOfServiceAgreed": true]
    if !email.isEmpty { contact["contact"] = ["mailto:\(email)"] }
    let response = try await post(contact, to: directory.newAccount, in: directory, key, account: nil)
    // RFC 8555, 7.3.6.
    if Self.problem(in: response)?.isOfType("unauthorized") == true { throw closed(Self.failure(response)) }
    let account: Account = try Self.decode(response)
    if ["deactivated", "revoked"].contains(account.status) {
      throw closed(OrderFailure("the issuer has \(account.status) the account"))
    }
    guard let url = response.headers.first(name: "location") else {
      throw OrderFailure("the issuer did not give the account's URL")
    }
    if let domains {
      let order: [String: Any] = ["identifiers": domains.map { ["type": "dns", "value": $0] }]
      let answer = try await post(order, to: directory.newOrder, in: directory, key, account: url)
      guard answer.status < 300 else { throw Self.failure(answer) }
    }
    return url
  }

  /// RFC 9773.
  func renewalInformation(forCertificate identifier: String) async throws -> RenewalInformation {
    struct Window: Decodable { let start, end: String }
    struct Document: Decodable { let suggestedWindow: Window }
    guard let base = try await directory().renewalInfo else { return RenewalInformation() }
    let response = try await send(.GET, base + (base.hasSuffix("/") ? "" : "/") + identifier)
    let window = (try Self.decode(response) as Document).suggestedWindow
    guard let start = Self.milliseconds(window.start), let end = Self.milliseconds(window.end), start <= end
    else { throw OrderFailure("the issuer's renewal window is malformed") }
    return RenewalInformation(window: start...end, retryAfterMilliseconds: Self.retryAfter(response))
  }

  func directory() async throws -> Directory { try Self.decode(await send(.GET, directoryURL)) }

  func post(
    _ payload: [String: Any], to url: String, in directory: Directory, _ key: AccountKey, account: String?
  ) async throws -> Response {
    var response = try await send(.HEAD, directory.newNonce)
    // An issuer may refuse any nonce, and sends the next one with the refusal (RFC 8555, 6.5).
    for _ in 0..<10 {
      guard let nonce = response.headers.first(name: "replay-nonce") else { throw Self.failure(response) }
      response = try await send(.POST, url, key.sign(payload, for: url, nonce: nonce, account: account))
      guard Self.problem(in: response)?.isOfType("badNonce") == true else { break }
    }
    return response
  }

  private func send(_ method: HTTPMethod, _ url: String, _ body: Data? = nil) async throws -> Response {
    guard url.hasPrefix("https://") else { throw OrderFailure("the issuer names a URL without https") }
    var request = HTTPClientRequest(url: url)
    request.method = method
    request.headers = ["user-agent": "tercet"]
    if let body {
      request.headers.add(name: "content-type", value: "application/jose+json")
      request.body = .bytes(Array(body))
    }
    return try await withDeadline(.seconds(30)) { [request] in
      let response = try await client.execute(request, deadline: .distantFuture)
      let body = try await response.body.collect(upTo: 1 << 20)
      return Response(
        status: response.status.code, headers: response.headers, body: Data(body.readableBytesView))
    }
  }

  // MARK: Responses

  private static func decode<Document: Decodable>(_ response: Response) throws(OrderFailure) -> Document {
    guard response.status < 300 else { throw failure(response) }
    guard let document = try? JSONDecoder().decode(Document.self, from: response.body) else {
      throw OrderFailure("the issuer's answer is not ACME; check `directory`")
    }
    return document
  }

  private static func problem(in response: Response) -> Problem? {
    response.status < 400 ? nil : try? JSONDecoder().decode(Problem.self, from: response.body)
  }

  private static func failure(_ response: Response) -> OrderFailure {
    let problem = problem(in: response)
    let parts = ["the issuer answers \(response.status)", problem?.type, problem?.detail].compactMap { $0 }
    var failure = OrderFailure(output: parts.joined(separator: " :: "))
    failure.rejection.retryAfterMilliseconds = retryAfter(response)
    return failure
  }

  private static func retryAfter(_ response: Response) -> Int64 {
    let now = Int64(Date().timeIntervalSince1970 * 1_000)
    let seconds = response.headers.first(name: "retry-after").flatMap {
      RetryAfter.seconds($0, serverDate: response.headers.first(name: "date"), nowMilliseconds: now)
    }
    return Int64(min(max(seconds ?? 0, 0), 1e9) * 1_000)
  }

  /// From RFC 3339, without the fraction of a second.
  static func milliseconds(_ text: String) -> Int64? {
    let whole = text.replacingOccurrences(of: #"\.\d+"#, with: "", options: .regularExpression)
    return (try? Date(whole.uppercased(), strategy: .iso8601)).map { Int64($0.timeIntervalSince1970) * 1_000 }
  }

  private static func words(for error: any Error) -> String {
    switch error {
    case is DeadlineExceeded: "no answer in time"
    case let error as HTTPClientError: error.shortDescription
    case let error as NIOConnectionError:
      error.connectionErrors.first.map { words(for: $0.error) } ?? "its name does not resolve"
    case let error as IOError: String(cString: strerror(error.errnoCode)).lowercased()
    case is NIOSSLError, is NIOSSLExtraError: "TLS failed; is its certificate trusted, and for this name?"
    default: "\(error)"
    }
  }
}

/// An issuer's advice on one certificate.
package struct RenewalInformation: Hashable, Sendable {
  /// Milliseconds since 1970; nil if the issuer gives no advice.
  package var window: ClosedRange<Int64>?
  /// 0 if the issuer does not say when to ask again.
  var retryAfterMilliseconds: Int64 = 0

  /// The time until the next question, within the bounds of RFC 9773, 4.3.2.
  package var validity: Swift.Duration {
    retryAfterMilliseconds == 0
      ? .seconds(6 * 3_600) : .milliseconds(min(max(retryAfterMilliseconds, 60_000), 86_400_000))
  }
}
