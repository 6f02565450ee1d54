import Foundation
import Mutation
import NIOCore
import TestTraits
import Testing

@Suite("Damaged requests to the Swarm socket", .slow, .timed(.proxies))
struct SwarmMutationTests {
  private static let plain = "Host: docker\r\nUser-Agent: Traefik 3.2.1"
  private static let requests: [(String, String, String)] = [
    ("GET /v1.24/services", plain, ""), ("GET /v1.41/services/shop_web?insertDefaults=1", plain, ""),
    (#"GET /tasks?filters={"service":{"shop_web":true},"desired-state":{"running":true}}"#, plain, ""),
    ("GET /services?status=true&filters=%7B%22label%22%3A%5B%22traefik.enable%3Dtrue%22%5D%7D", plain, ""),
    (#"GET http://docker/nodes?filters={"role":["manager"],"node.label":["rack=a"]}"#, plain, ""),
    ("GET /networks/shop_inner?scope=swarm", "Connection: keep-alive, close", ""), ("HEAD /_ping", plain, ""),
    ("DELETE /networks/public", plain, ""), ("GET /secrets/a/logs", plain, ""), ("GET /swarm", plain, ""),
    (
      "POST /networks/create", "Expect: 100-continue",
      #"{"Name":"public","Driver":"overlay","IPAM":[1.5,null]}"#
    ),
    ("POST /services/create", "Transfer-Encoding: chunked", "7;a=b\r\n{\"a\":1}\r\n0\r\nTrailer: x\r\n\r\n"),
    ("POST /containers/1/attach", "Upgrade: tcp\r\nConnection: Upgrade", "raw"),
  ]

  @Test("each gets a response or a closed connection, and the server goes on")
  func requests() async throws {
    try await Mutation.isolated {
      // Without an engine, a relayed request ends in an error instead of waiting.
      try await Sockets.with(before: { unlink($0.enginePath) }) { sockets in
        _ = try await sockets.client("")
        let address = try SocketAddress(unixDomainSocketPath: sockets.path)
        try await Mutation.forEachInput(seeds: 500) {
          $0.mutate(
            oneOf: Self.requests, words: #"/ /v /v1. %2F %00 %ff & ?filters= [ {"a": networks HTTP/1.1"#)
        } check: {
          try await Mutation.status(of: $0, at: address) == 200
        }
        let request = Array("GET /swarm HTTP/1.1\r\n\r\n".utf8)
        #expect(try await Mutation.status(of: request, at: address, patienceMilliseconds: 60_000) == 200)
      }
    }
  }
}
