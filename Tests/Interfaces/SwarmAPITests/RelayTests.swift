import Foundation
import TestTraits
import Testing

@testable import SwarmAPI

@Suite(.timed(.proxies)) struct RelayTests {
  private let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"

  @Test("one connection mixes the cluster's responses with the engine's, in order")
  func keepAlive() async throws {
    try await Sockets.with { sockets in
      let client = try await sockets.client(
        "GET /version HTTP/1.1\r\n\r\nPOST /services/create HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}"
          + "HEAD /_ping HTTP/1.1\r\n\r\nGET /networks HTTP/1.1\r\n\r\nGET /nodes/b HTTP/1.0\r\n\r\n")
      let version = "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}\n"
      try await sockets.engine.accept(expecting: "GET /version").send(version)
      try await sockets.engine.accept(expecting: "HEAD /_ping").send(
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n")
      try await sockets.engine.accept(expecting: "GET /networks").send(
        chunked + "2\r\n[7\r\n1\r\n]\r\n0\r\n\r\n")

      #expect(try await client.read(through: "}\n") == version)
      #expect(try await client.read(through: "}\n").hasPrefix("HTTP/1.1 501"))
      #expect(try await client.read(through: "\r\n\r\n").contains("Swarm: active/manager"))
      let networks = try await client.read(through: "]\n")
      #expect(networks.contains("[7,{") && networks.contains("shop_inner") && !networks.contains("chunked"))
      #expect(try await client.read().contains("10.0.0.2"))
    }
  }

  @Test(
    "only a version below the engine's minimum is raised to it",
    arguments: [("1.24", 400, "1.44"), ("1.9", 400, "1.44"), ("1.24", 200, "1.24"), ("1.99", 400, "1.99")],
    ["version", "networks"])
  func minimumVersion(_ test: (asked: String, ping: Int, sent: String), path: String) async throws {
    try await Sockets.with { sockets in
      let client = try await sockets.client("GET /v\(test.asked)/\(path)?a=1 HTTP/1.0\r\n\r\n")
      try await sockets.engine.accept(expecting: "HEAD /v\(test.asked)/_ping ").send(
        "HTTP/1.1 \(test.ping) \r\n\r\n")
      if test.ping == 400 {
        try await sockets.engine.accept(expecting: "GET /version ").send(
          "HTTP/1.1 200 OK\r\nContent-Length: 24\r\n\r\n" + #"{"MinAPIVersion":"1.44"}"#)
      }
      try await sockets.engine.accept(expecting: "GET /v\(test.sent)/\(path)?a=1 ").send(
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n[]")
      #expect(try await client.read().hasPrefix("HTTP/1.1 200"))
    }
  }

  @Test("both bodies stream at once, and a client that leaves ends the engine's idle stream")
  func streams() async throws {
    try await Sockets.with { sockets in
      let client = try await sockets.client("POST /build HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n")
      let engine = try await sockets.engine.accept(expecting: "POST /build")
      let progress = "HTTP/1.1 100 Continue\r\n\r\n" + chunked + "4\r\nstep\r\n"
      try await engine.send(progress)
      #expect(try await client.read(through: "step\r\n") == progress)
      try await client.send("3\r\ntar\r\n0\r\n\r\n")
      #expect(try await engine.read(through: "\r\n\r\n") == "3\r\ntar\r\n0\r\n\r\n")
      client.end(SHUT_RDWR)
      #expect(try await engine.read() == "")
    }
  }

  @Test(
    "a hijacked connection keeps early input, and output after the input's end",
    arguments: ["101 UPGRADED", "200 OK"])
  func hijack(status: String) async throws {
    try await Sockets.with { sockets in
      let client = try await sockets.client("POST /exec/1/start HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}input")
      client.end()
      let engine = try await sockets.engine.accept(expecting: "POST /exec")
      try await engine.send("HTTP/1.1 \(status)\r\n\r\n")
      #expect(try await engine.read() == "{}input")
      try await engine.send("output")
      engine.end()
      #expect(try await client.read() == "HTTP/1.1 \(status)\r\n\r\noutput")
    }
  }

  @Test("a receiver that does not read stops the sender, and loses nothing", arguments: [true, false])
  func backpressure(isUpload: Bool) async throws {
    try await Sockets.with { sockets in
      let length = "Content-Length: \(1 << 30)\r\n\r\n"
      let client = try await sockets.client("PUT /archive HTTP/1.1\r\n" + length)
      let engine = try await sockets.engine.accept(expecting: "PUT /archive")
      try await engine.send("HTTP/1.1 200 OK\r\n" + length)
      _ = try await client.read(through: length)
      let (sender, receiver) = isUpload ? (client, engine) : (engine, client)
      var sent = 0
      for _ in 0..<200 {
        sent += sender.offer([UInt8](repeating: 65, count: 1 << 20))
        try await Task.sleep(for: .milliseconds(1))
      }
      #expect((1..<16 << 20).contains(sent))
      sender.end()
      #expect(try await receiver.read().utf8.count == sent)
    }
  }

  @Test("without the engine its requests fail, and the cluster's are answered")
  func engineDown() async throws {
    try await Sockets.with { sockets throws in
      unlink(sockets.enginePath)
      #expect(try await sockets.client("GET /version HTTP/1.0\r\n\r\n").read().hasPrefix("HTTP/1.1 502"))
      #expect(try await sockets.client("GET /services HTTP/1.0\r\n\r\n").read().contains("shop_web"))
    }
  }

  @Test(
    "a malformed request is refused and its connection closed",
    arguments: [
      "hello\r\n\r\n", "GET / HTTP/1.1\r\nno colon\r\n\r\n", "GET / HTTP/1.1\r\nNamé: 1\r\n\r\n",
      "POST /build HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
      "POST /build HTTP/1.1\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
      "POST /services HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffffff\r\n",
    ])
  func malformed(request: String) async throws {
    try await Sockets.with { sockets in
      let response = try await sockets.client(request).read()
      #expect(response.hasPrefix("HTTP/1.1 400"))
    }
  }

  @Test("headers and buffered bodies have a size limit")
  func limits() async throws {
    try await Sockets.with { sockets throws in
      let head = String(repeating: "a", count: MessageHead.maximumBytes + 1)
      #expect(try await sockets.client(head).read().hasPrefix("HTTP/1.1 431"))
      let body = String(repeating: "a", count: (1 << 20) + 1)
      let request = "POST /services/create HTTP/1.1\r\nContent-Length: \(body.count)\r\n\r\n" + body
      #expect(try await sockets.client(request).read().hasPrefix("HTTP/1.1 413"))
    }
  }
}
