import APIDocuments
import AsyncHTTPClient
import Cluster
import NIOCore
import NIOHTTP1
import NIOSSL

/// The connections to one node through a gateway's socket.
final class Tunnel: Sendable {
  private let node: NodeEndpoint
  private let socket: String
  private let client: HTTPClient
  private let streamClient: HTTPClient

  /// - Parameters:
  ///   - name: a manager's name in its certificate.
  ///   - direct: the configuration of direct connections.
  init(to node: NodeEndpoint, named name: String, at socket: String, like direct: HTTPClient.Configuration) {
    var http = direct
    if http.tlsConfiguration?.certificateVerification == .fullVerification {
      // TLS verifies the chain, but a Unix socket has no host to compare. This hook precedes a connection's first request.
      http.tlsConfiguration?.certificateVerification = .noHostnameVerification
      http.http1_1ConnectionDebugInitializer = { channel in
        channel.nioSSL_peerCertificate().flatMapThrowing { certificate in
          guard certificate?.isFor(name: name, address: node.address) != true else { return }
          channel.close(promise: nil)
          throw NodeFailure("the server's certificate is not that of \(node.name)")
        }
      }
    }
    self.node = node
    self.socket = socket
    client = HTTPClient(configuration: http)
    http.timeout.read = nil
    streamClient = HTTPClient(configuration: http)
  }

  deinit {
    for each in [client, streamClient] { each.shutdown { _ in } }
  }

  /// - Parameter direct: the request as it would go to the node itself.
  func execute(_ direct: HTTPClientRequest, isStream: Bool, timeout: TimeAmount) async throws
    -> HTTPClientResponse
  {
    var request = direct
    let path = direct.url.dropFirst("https://".count).drop { $0 != "/" }
    request.url = "https+unix://\(OperatorClient.escaped(socket))\(path)"
    request.headers.replaceOrAdd(name: "host", value: node.endpoint)
    return try await (isStream ? streamClient : client).execute(request, timeout: timeout)
  }
}

extension NIOSSLCertificate {
  /// As on a direct connection, either is enough.
  fileprivate func isFor(name: String, address: String) -> Bool {
    _subjectAlternativeNames().contains { each in
      let bytes = Array(each.contents)
      if each.nameType == .ipAddress { return bytes == IPAddress(address)?.bytes }
      return each.nameType == .dnsName
        && String(decoding: bytes, as: UTF8.self).lowercased() == name.lowercased()
    }
  }
}
