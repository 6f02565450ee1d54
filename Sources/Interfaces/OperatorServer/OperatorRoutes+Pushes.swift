import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import Logging

// Routes that receive an image without the layers that the node has.

extension OperatorRoutes {
  func addPushRoutes(to router: Router<OperatorContext>) {
    route(router, .post, "/v1/images/layers", for: .deployer, findLayers)
    route(router, .post, "/v1/images/assemble", for: .deployer, assembleImage)
    route(router, .post, "/v1/images/claim", for: .deployer, claimImage)
  }

  @Sendable private func findLayers(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = try permittedName(request, context)
    let engine = try requireEngine()
    let query = try await body(LayerList.self, of: request)
    return try await answer { try await engine.heldLayers(among: query.layers, of: name) }
  }

  @Sendable private func claimImage(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = try permittedName(request, context)
    let engine = try requireEngine()
    let claim = try await body(ImageClaim.self, of: request)
    if let stack = claim.stack { try context.require(stack: stack) }
    return try await answer {
      try await engine.claim(claim, of: name)
      return claim
    }
  }

  @Sendable private func assembleImage(_ request: Request, _ context: OperatorContext) async throws
    -> Response
  {
    let name = try permittedName(request, context)
    let engine = try requireEngine()
    let origin = context.origin
    context.logger.info("an operator pushes an image", metadata: ["origin": "\(origin)", "image": "\(name)"])
    return try await answer { try await engine.assemble(request.body, named: name) }
  }

  /// Another stack may run any name but those of the deployer's own stacks.
  private func permittedName(_ request: Request, _ context: OperatorContext) throws -> String {
    guard let name = request.parameter("name"), !name.isEmpty, !ImageName(name).isImmutable else {
      throw APIFailure(.badRequest, .badRequest, "the parameter name must be an image's name with its tag")
    }
    guard let grant = try context.requireCaller().grant,
      grant.role == .admin || grant.isPrivileged || grant.stacks.contains(where: ImageName(name).belongs)
    else {
      throw APIFailure.forbidden(
        "pushing an image needs a privileged deployer or an admin, unless its name begins with "
          + "\(ImageName.buildRegistry)/STACK/ for a stack of yours; a service with `build` and no `image` gets such a name"
      )
    }
    return name
  }
}
