import APITransport
import AsyncHTTPClient
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Support

/// Requests to receivers and probed sites. It follows no redirect, and no reason that it gives holds a URL.
struct HTTPSender: Sendable {
  private let client: HTTPClient
  /// Sends nothing to an address that `LocalTargetRule` refuses, even if a name changes after it was checked.
  let restrictedClient: HTTPClient

  init(authorityFile: String?) {
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.additionalTrustRoots = authorityFile.map { [.file($0)] } ?? []
    var configuration = Self.configuration(tls: tls)
    client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    LocalTargetRule.restrict(&configuration)
    restrictedClient = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
  }

  static func configuration(tls: TLSConfiguration) -> HTTPClient.Configuration {
    var configuration = HTTPClient.Configuration(
      tlsConfiguration: tls, redirectConfiguration: .disallow, timeout: .init(connect: .seconds(5)))
    configuration.httpVersion = .http1Only
    configuration.connectionPool.retryConnectionEstablishment = false
    return configuration
  }

  /// Shutdown fails only if the client was already shut down.
  func shutdown() async {
    try? await client.shutdown()
    try? await restrictedClient.shutdown()
  }

  /// - Parameter isRestricted: whether `LocalTargetRule` applies.
  private func client(for url: String, isRestricted: Bool) async throws -> HTTPClient {
    guard isRestricted else { return client }
    try await LocalTargetRule.check(host: Self.endpoint(of: url)?.host ?? "", withinSeconds: 5)
    return restrictedClient
  }

  /// A POST, or a GET if there is no body. It takes 10 s at most.
  func send(
    _ body: [UInt8]?, to url: String, headers: [(String, String)] = [], rules: Delivery.Rules = .http,
    isRestricted: Bool = false
  ) async -> Delivery {
    var request = HTTPClientRequest(url: url)
    request.headers = HTTPHeaders(headers + [("user-agent", "tercet")])
    if let body {
      request.method = .POST
      request.body = .bytes(body)
    }
    do {
      return try await withDeadline(.seconds(10)) { [request] in
        let client = try await self.client(for: url, isRestricted: isRestricted)
        let response = try await client.execute(request, deadline: .distantFuture)
        // Only OTLP uses the body. Reading it also frees the connection for the next request.
        let body = try? await response.body.collect(upTo: 64 << 10)
        return Delivery(
          status: response.status.code, headers: response.headers,
          body: body.map { Array($0.readableBytesView) } ?? [], rules: rules, nowMilliseconds: wallClock())
      }
    } catch {
      return Delivery(outcome: .postponed(reason: Self.reason(error)))
    }
  }

  /// Requests the URL on a new connection, and returns why that failed; nil for a status below 400.
  func probe(_ url: String, timeoutSeconds: Int, isRestricted: Bool) async -> String? {
    var request = HTTPClientRequest(url: url)
    request.headers = ["user-agent": "tercet-uptime", "connection": "close"]
    do {
      let client = try await self.client(for: url, isRestricted: isRestricted)
      let status = try await client.execute(request, timeout: .seconds(Int64(timeoutSeconds))).status.code
      return status < 400 ? nil : "status \(status)"
    } catch {
      return Self.reason(error)
    }
  }

  /// Whether the URL's host accepts a connection.
  static func connects(to url: String) async -> Bool {
    guard let (host, port) = endpoint(of: url),
      let channel = try? await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .connectTimeout(.seconds(3)).connect(host: host, port: port).get()
    else { return false }
    channel.close(promise: nil)
    return true
  }

  /// The end of the certificate that an HTTPS URL's server shows, valid or not; milliseconds since 1970.
  static func certificateExpiry(of url: String, isRestricted: Bool) async -> Int64? {
    guard url.hasPrefix("https:"), let (host, port) = endpoint(of: url) else { return nil }
    if isRestricted, (try? await LocalTargetRule.check(host: host, withinSeconds: 5)) == nil { return nil }
    return await ServedCertificate.expiry(host: host, port: port) {
      isRestricted && LocalTargetRule.refuses($0)
    }
  }

  private static func endpoint(of text: String) -> (host: String, port: Int)? {
    guard let url = URLComponents(string: text), let host = url.host else { return nil }
    return (host.filter { $0 != "[" && $0 != "]" }, url.port ?? (url.scheme == "https" ? 443 : 80))
  }

  static func reason(_ error: any Error) -> String {
    switch error {
    case is DeadlineExceeded, ChannelError.connectTimeout: "no answer in time"
    case is LocalTargetRule.Refusal: LocalTargetRule.reason
    case let error as HTTPClientError:
      [.deadlineExceeded, .connectTimeout, .tlsHandshakeTimeout, .getConnectionFromPoolTimeout].contains(
        error)
        ? "no answer in time" : error.shortDescription
    case let error as NIOConnectionError:
      error.connectionErrors.first.map { reason($0.error) } ?? "its name does not resolve"
    case let error as IOError: String(cString: strerror(error.errnoCode)).lowercased()
    case is NIOSSLExtraError: "its certificate is for another name"
    case NIOSSLError.handshakeFailed:
      ConnectionTrouble.isRejectedCertificate(error)
        ? "its certificate has expired or is not trusted" : "the TLS handshake failed"
    default: ConnectionTrouble.words(for: error)
    }
  }
}
