internal import AsyncHTTPClient
internal import Foundation
internal import NIOCore
internal import NIOFoundationCompat
internal import NIOHTTP1
internal import Support
internal import Synchronization
internal import Timing

/// HTTP over the engine's unix socket: requests with a deadline, answers in JSON, streams.
package final class EngineClient: Sendable {
  /// The API version that this driver is written for, that of Docker 20.10. With an engine that has dropped
  /// it, the driver uses the oldest supported version; the fields read here are unchanged.
  private static let preferredVersion = EngineVersion(major: 1, minor: 41)
  private static let oldestVersion = EngineVersion(major: 1, minor: 40)
  private static let maximumAnswerBytes = 64 << 20

  let socket: String
  private let http: HTTPClient
  /// The API versions of the engine that answered last.
  private let versions = Mutex<ClosedRange<EngineVersion>?>(nil)

  init(socket: String) {
    self.socket = socket
    var configuration = HTTPClient.Configuration()
    configuration.timeout.connect = .seconds(1)
    configuration.decompression = .disabled
    // Fail at once when the engine is down; the caller decides when to retry.
    configuration.connectionPool.retryConnectionEstablishment = false
    // Streams of events and logs and waits for stopping containers hold a connection each.
    configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 512
    // Despite its name, this is the client's only way to add a handler to its connections.
    configuration.http1_1ConnectionDebugInitializer = { BodyJoiner.add(to: $0) }
    http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
  }

  func shutdown() async throws { try await http.shutdown() }

  /// The engine may come back from an outage with another version.
  func forgetVersion() { versions.withLock { $0 = nil } }

  /// Sends a request and waits for the whole answer, whatever its status.
  package func send(_ request: EngineRequest) async throws -> EngineAnswer {
    try await withDeadline(request.timeout, what: request.what) {
      let response = try await self.execute(request)
      let body = try await self.translated { try await response.body.collect(upTo: Self.maximumAnswerBytes) }
      return EngineAnswer(request: request, status: Int(response.status.code), body: body)
    }
  }

  /// Sends a long-running request whose response reports progress line by line.
  ///
  /// - Returns: the response, whose body is empty unless the engine refused.
  /// - Throws: the error of `take`, or `DockerError.timedOut` when nothing arrives for the request's timeout.
  package func follow(
    _ request: EngineRequest, _ take: @escaping @Sendable ([UInt8]) throws -> Void
  ) async throws -> EngineAnswer {
    let pulse = Pulse()
    return try await withDeadline(request.timeout, after: pulse, what: request.what) {
      let response = try await self.execute(request)
      let status = Int(response.status.code)
      return try await self.translated {
        guard (200..<300).contains(status) else {
          return EngineAnswer(
            request: request, status: status, body: try await response.body.collect(upTo: 1 << 20))
        }
        var splitter = LineSplitter()
        for try await chunk in response.body {
          pulse.beat()
          for line in splitter.lines(in: chunk.readableBytesView) { try take(line) }
        }
        try take(splitter.finish())
        return EngineAnswer(request: request, status: status, body: ByteBuffer())
      }
    }
  }

  /// Sends a request and returns as soon as the body begins. The timeout applies only until then.
  /// - Throws: an error for every unsuccessful status.
  func stream(_ request: EngineRequest) async throws -> HTTPClientResponse.Body {
    let response = try await withDeadline(request.timeout, what: request.what) {
      try await self.execute(request)
    }
    if (200..<300).contains(response.status.code) { return response.body }
    let body = try await translated { try await response.body.collect(upTo: 1 << 20) }
    throw EngineAnswer(request: request, status: Int(response.status.code), body: body).refusal
  }

  /// Converts the HTTP client's errors to `DockerError`.
  func translated<Value>(_ operation: () async throws -> Value) async throws -> Value {
    do { return try await operation() } catch { throw explain(error) }
  }

  private func execute(_ request: EngineRequest) async throws -> HTTPClientResponse {
    var prefix = ""
    if !request.usesNewestVersion {
      let offered = try await offeredVersions()
      let desired = request.desiredVersion ?? Self.preferredVersion
      prefix = "/v\(max(offered.lowerBound, min(offered.upperBound, desired)))"
    }
    return try await translated { try await self.execute(request, prefix: prefix) }
  }

  private func execute(_ request: EngineRequest, prefix: String) async throws -> HTTPClientResponse {
    var http = HTTPClientRequest(url: "http+unix://\(percentEncoded(socket))\(prefix)\(request.target)")
    http.method = HTTPMethod(rawValue: request.method.rawValue)
    http.headers.add(name: "Host", value: "docker")
    if let body = request.streamedBody ?? request.body.map({ .bytes(ByteBuffer(bytes: $0)) }) {
      http.headers.add(name: "Content-Type", value: request.contentType)
      http.body = body
    }
    for header in request.headers { http.headers.add(name: header.name, value: header.value) }
    return try await self.http.execute(http, deadline: .distantFuture)
  }

  func offeredVersions() async throws -> ClosedRange<EngineVersion> {
    if let known = versions.withLock({ $0 }) { return known }
    let request = EngineRequest(.get, "/version", what: "ask for its version")
    let response = try await translated { try await self.execute(request, prefix: "") }
    let body = try await translated { try await response.body.collect(upTo: 1 << 20) }
    let answer = EngineAnswer(request: request, status: Int(response.status.code), body: body)
    let offered = try answer.decode(VersionAnswer.self)
    guard let newest = EngineVersion(offered.newest), newest >= Self.oldestVersion else {
      throw DockerError.unsupportedVersion(offered.newest)
    }
    let oldest = offered.oldest.flatMap { EngineVersion($0) } ?? Self.oldestVersion
    let range = min(oldest, newest)...newest
    versions.withLock { $0 = range }
    return range
  }

  private func explain(_ error: any Error) -> any Error {
    switch error {
    case is DockerError, is CancellationError: return error
    case let error as IOError where error.errnoCode == ENOENT: return DockerError.socketMissing(path: socket)
    case let error as IOError where error.errnoCode == EACCES || error.errnoCode == EPERM:
      return DockerError.permissionDenied(path: socket)
    case let error as IOError where error.errnoCode == ECONNREFUSED:
      return DockerError.unavailable(path: socket, reason: "connection refused")
    case let error as HTTPClientError where error == .cancelled: return CancellationError()
    case let error as HTTPClientError:
      return DockerError.unavailable(path: socket, reason: error.shortDescription)
    default: return DockerError.unavailable(path: socket, reason: "\(error)")
    }
  }
}

/// A version of the engine's interface, such as 1.41.
struct EngineVersion: Comparable, CustomStringConvertible, Sendable {
  var major: Int
  var minor: Int

  var description: String { "\(major).\(minor)" }

  static func < (left: EngineVersion, right: EngineVersion) -> Bool {
    (left.major, left.minor) < (right.major, right.minor)
  }
}

extension EngineVersion {
  init?(_ text: String) {
    let parts = text.split(separator: ".").map { Int($0) }
    guard parts.count == 2, let major = parts[0], let minor = parts[1] else { return nil }
    self.init(major: major, minor: minor)
  }
}
