internal import NIOCore
internal import NIOHTTP1

extension ClientSession {
  /// The request with the engine's minimum API version in place of an older one. Traefik before 3.6 asks for 1.24
  /// without negotiating, and Docker 29 refuses that.
  ///
  /// The engine is asked each time, because it can be upgraded at any moment. A ping costs it almost nothing.
  func raisingVersion(of head: MessageHead) async throws -> MessageHead {
    func numbers(_ version: String) -> [Int] { version.split(separator: ".").compactMap { Int($0) } }

    guard let asked = APIRequest(method: head.method, target: head.target, userAgent: nil).version,
      try await askEngine("HEAD /v\(asked)/_ping").head.status == 400,
      case .string(let minimum) = JSON(parsing: try await askEngine("GET /version").body)?["MinAPIVersion"],
      numbers(asked).lexicographicallyPrecedes(numbers(minimum))
    else { return head }
    var head = head
    head.target = head.target.replacing("/v\(asked)/", with: "/v\(minimum)/", maxReplacements: 1)
    return head
  }

  func askEngine(_ request: String, headers: [String] = []) async throws -> (
    head: MessageHead, body: ByteBuffer
  ) {
    let head = try MessageHead(lines: ["\(request) HTTP/1.1", "Host: docker"] + headers)
    return try await EngineRelay(head, from: client, engineSocket: engineSocket).fetch(body: ByteBuffer())
  }
}
