import APIDocuments
import APITransport
import AsyncAlgorithms
import Cluster
import ClusterAuthority
import HTTPTypes
import Hummingbird
import Logging
import ServerSupport

// Routes by which a node copies an image from this one.

extension OperatorRoutes {
  func addImageCopyRoutes(to router: Router<OperatorContext>) {
    route(router, .get, "/v1/images/offer", for: .node, offerImage)
    route(router, .get, "/v1/images/export", for: .node, exportImage)
  }

  @Sendable private func offerImage(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let image = try await requestedImage(request, context)
    let engine = try requireEngine()
    return try await answer { try await engine.offer(of: image) }
  }

  /// The frames keep the connection alive while the engine prepares the archive, and mark its proper end.
  @Sendable private func exportImage(_ request: Request, _ context: OperatorContext) async throws -> Response
  {
    let image = try await requestedImage(request, context)
    let engine = try requireEngine()
    let origin = context.origin
    context.logger.info("a node copies an image", metadata: ["origin": "\(origin)", "image": "\(image.key)"])
    return try execStream { frames in
      do {
        try await engine.save(image) { await frames.send(.output($0)) }
        await frames.send(.exited(code: 0))
      } catch {
        await frames.send(.failed("\(error)"))
      }
    }
  }

  private func requestedImage(_ request: Request, _ context: OperatorContext) async throws -> ImageRequest {
    let node = try context.requireCaller().identity.name
    guard let key = request.parameter("key") else {
      throw APIFailure(.badRequest, .badRequest, "the parameter key is missing")
    }
    guard let image = await reader().state.image(withKey: key, for: node) else {
      throw APIFailure(.notFound, .notFound, "no service that fits node \(node) has this image")
    }
    return image
  }
}
