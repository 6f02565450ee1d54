import AsyncHTTPClient
package import Cluster
import Foundation
import NIOCore
import NIOHTTP1
import NIOSSL
import Support

/// Requests an HTTP challenge as an issuer would. Unlike a comparison of addresses, that also works behind a CDN or NAT.
package enum ChallengeProbe {
  private static let mostRequests = 4

  /// Whether the cluster's answer comes back under each domain. It takes at most 10 s for each.
  package static func isAnswered(_ challenge: HTTPChallenge) async -> Bool {
    // An issuer accepts any certificate after a redirect.
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.certificateVerification = .none
    tls.trustRoots = .certificates([])
    var configuration = HTTPSender.configuration(tls: tls)
    LocalTargetRule.restrict(&configuration)
    let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    // It fails only if the client was shut down before.
    defer { client.shutdown { _ in } }
    for domain in challenge.domains {
      // No cache has an answer for it.
      let token = "tercet-probe-\(UInt64.random(in: 0 ... .max))"
      let answer = try? await withDeadline(.seconds(10)) { try await fetch(token, of: domain, with: client) }
      guard answer == "\(token).\(challenge.thumbprint)" else { return false }
    }
    return true
  }

  private static func fetch(_ token: String, of domain: String, with client: HTTPClient) async throws
    -> String?
  {
    let path = "/.well-known/acme-challenge/\(token)"
    var location = "http://\(domain)\(path)"
    for _ in 0..<mostRequests {
      guard let host = host(of: location, path: path) else { return nil }
      try await LocalTargetRule.check(host: host, withinSeconds: 5)
      var request = HTTPClientRequest(url: location)
      request.headers = ["user-agent": "tercet", "accept": "*/*", "connection": "close"]
      let response = try await client.execute(request, deadline: .distantFuture)
      if response.status == .ok { return String(buffer: try await response.body.collect(upTo: 1_024)) }
      location = response.headers.first(name: "location") ?? ""
    }
    return nil
  }

  /// Nil unless the URL is that of the same challenge, on a usual port. The server that redirects may be anybody's.
  static func host(of location: String, path: String) -> String? {
    guard let url = URLComponents(string: location), let port = ["http": 80, "https": 443][url.scheme ?? ""],
      url.port ?? port == port, url.percentEncodedPath == path, url.query ?? "" == "", url.user == nil
    else { return nil }
    return url.encodedHost?.filter { $0 != "[" && $0 != "]" }
  }
}
