import Foundation
package import NIOCore

extension Mutator {
  /// An HTTP request that is damaged in one of its parts, or anywhere.
  ///
  /// - Parameter requests: each has its method with its target, its header fields, and its body.
  package mutating func mutate(oneOf requests: [(String, String, String)], words: String)
    -> [UInt8]
  {
    let (line, headers, body) = pick(requests)
    var parts = [line, headers, body].map { Array($0.utf8) }
    let place = pick([0, 0, 1, body.isEmpty ? 0 : 2, 3])
    if place < parts.count { parts[place] = mutate(oneOf: [parts[place].text], words: words) }
    let length = headers.contains("chunked") ? "" : "Content-Length: \(parts[2].count)\r\n"
    let whole = [parts[0], Array(" HTTP/1.1\r\n".utf8), parts[1], Array("\r\n\(length)\r\n".utf8), parts[2]]
    return place < parts.count ? Array(whole.joined()) : mutate(Array(whole.joined()))
  }
}

extension Mutation {
  /// Sends bytes on a new connection, and returns the status of the first response, or nil if the server only closes
  /// the connection. It blocks a thread of its own.
  ///
  /// - Parameter patienceMilliseconds: how long to wait for a response before the input is ended.
  package static func status(of request: [UInt8], at address: SocketAddress, patienceMilliseconds: Int32 = 20)
    async throws -> Int?
  {
    let response: [UInt8] = try await withCheckedThrowingContinuation { continuation in
      DispatchQueue.global().async {
        continuation.resume(with: Result { try exchange(request, address, patienceMilliseconds) })
      }
    }
    guard !response.isEmpty else { return nil }
    guard response.starts(with: "HTTP/1.".utf8), let status = Int(Array(response.dropFirst(9).prefix(3)).text)
    else { throw POSIXError(.EBADMSG) }
    return status
  }

  private static func exchange(_ request: [UInt8], _ address: SocketAddress, _ patience: Int32) throws
    -> [UInt8]
  {
    let descriptor = socket(address.protocol.rawValue, Int32(SOCK_STREAM.rawValue), 0)
    defer { close(descriptor) }
    guard address.withSockAddr({ connect(descriptor, $0, socklen_t($1)) }) == 0 else {
      throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .ECONNREFUSED)
    }
    // The server may close the connection before all is sent.
    _ = send(descriptor, request, request.count, Int32(MSG_NOSIGNAL))
    var readable = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    poll(&readable, 1, patience)
    shutdown(descriptor, Int32(SHUT_WR))
    var response = [UInt8]()
    var piece = [UInt8](repeating: 0, count: 65_536)
    while case let count = recv(descriptor, &piece, piece.count, 0), count > 0 { response += piece[..<count] }
    return response
  }
}
