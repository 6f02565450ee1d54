package import APIDocuments
import APITransport
package import AsyncAlgorithms
package import NIOCore

// A node's requests for an image of another node. The key is `ImageRequest.key`.

extension OperatorClient {
  package func offer(ofImage key: String, at manager: Manager) async throws -> ImageOffer {
    try await document(
      "/v1/images/offer" + Self.query([("key", key)]), nil, at: manager, within: .seconds(30))
  }

  /// Streams the image's archive, no faster than `load` reads it.
  ///
  /// - Throws: the error of the side that fails first.
  package func export(
    image key: String, at manager: Manager,
    load: @escaping @Sendable (AsyncChannel<ByteBuffer>) async throws -> Void
  ) async throws {
    let chunks = AsyncChannel<ByteBuffer>()
    defer { chunks.finish() }
    // Each task returns whether the image is loaded. The engine need not read an archive's padding.
    try await withThrowingTaskGroup(of: Bool.self) { group in
      group.addTask {
        try await self.download(image: key, at: manager, into: chunks)
        return false
      }
      group.addTask {
        try await load(chunks)
        return true
      }
      while try await group.next() == false {}
      group.cancelAll()
    }
  }

  private func download(image key: String, at manager: Manager, into chunks: AsyncChannel<ByteBuffer>)
    async throws
  {
    var isComplete = false
    try await readFrames("/v1/images/export" + Self.query([("key", key)]), nil, at: manager) { frame in
      switch frame {
      case .output(let bytes): await chunks.send(bytes)
      case .exited: isComplete = true
      case .failed(let reason): throw NodeFailure(reason)
      case .keepAlive, .started, .errors: break
      }
    }
    guard isComplete else { throw NodeFailure("it has ended the stream early") }
    chunks.finish()
  }
}
