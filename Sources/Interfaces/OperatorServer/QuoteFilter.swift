import APIDocuments
import Cluster
import ClusterAuthority
import Glibc
import HTTPTypes
import Hummingbird
import Manager
import NIOCore
import ServerSupport

/// Gives each `FailureText` in a response the form that the caller may read. It works on the JSON of every route, so
/// that a new document cannot forget it.
struct QuoteFilter: Sendable {
  let caller: Caller?
  let audience: Audience
  let gateway: any ManagerGateway

  private final class Collector: ResponseBodyWriter {
    var bytes = ByteBuffer()

    func write(_ buffer: ByteBuffer) { bytes.writeImmutableBuffer(buffer) }
    func finish(_ trailingHeaders: HTTPFields?) {}
  }

  func apply(to response: Response) async throws -> Response {
    guard ["application/json", "text/event-stream"].contains(response.headers[.contentType]) else {
      return response
    }
    var response = response
    if response.body.contentLength == nil {
      // Each event is written as a whole.
      response.body = response.body.map { try await filter($0) }
    } else {
      let collector = Collector()
      try await response.body.write(collector)
      let bytes = try await filter(collector.bytes)
      response.body = ResponseBody(byteBuffer: bytes)
      response.headers[.contentLength] = String(bytes.readableBytes)
    }
    return response
  }

  private func form(of text: FailureText, in state: State) -> String {
    if case .manager? = caller?.identity { return text.relayed(in: state) }
    // A route for deployers answers only about their own stacks.
    guard let grant = caller?.grant, grant.role == .admin || audience == .deployer else {
      return text.summary
    }
    return text.disclosed(to: grant, in: state)
  }

  private func filter(_ json: ByteBuffer) async throws -> ByteBuffer {
    let mayQuote = json.withUnsafeReadableBytes { bytes in
      bytes.baseAddress.flatMap { memchr($0, CInt(FailureText.leadingByte), bytes.count) } != nil
    }
    guard mayQuote else { return json }
    let state = await gateway.view().state
    let bytes = Array(buffer: json)
    var result = ByteBuffer()
    // The last quotation mark, and the end of the bytes that `result` has.
    var index = 0
    var start = 0
    var done = 0
    var isCandidate = false
    while index < bytes.count {
      switch bytes[index] {
      case UInt8(ascii: "\\"): index += 1
      case FailureText.leadingByte: isCandidate = true
      case UInt8(ascii: "\"") where isCandidate:
        let text = try JSON.decode(String.self, from: bytes[start...index])
        result.writeBytes(bytes[done..<start])
        result.writeString(JSON.text(form(of: FailureText(text), in: state)))
        done = index + 1
        isCandidate = false
      case UInt8(ascii: "\""): start = index
      default: break
      }
      index += 1
    }
    result.writeBytes(bytes[done...])
    return result
  }
}
