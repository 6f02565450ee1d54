import APIDocuments
import Cluster
import ClusterAuthority
import HTTPTypes
import Hummingbird
import Logging
import Manager
import ServerSupport

// Routes that receive an image without the layers that the node has.

extension OperatorRoutes {
  func addPushRoutes(to router: Router<OperatorContext>) {
    route(router, .post, "/v1/images/layers", for: .deployer, findLayers)
    route(router, .post, "/v1/images/assemble", for: .deployer, assembleImage)
    route(router, .post, "/v1/images/claim", for: .deployer, claimImage)
  }

  @Sendable private func findLayers(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = try await permittedName(request, context)
    let engine = try requireEngine()
    let query = try await body(LayerList.self, of: request)
    return try await answer { try await engine.heldLayers(among: query.layers, of: name) }
  }

  @Sendable private func claimImage(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let name = try await permittedName(request, context)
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
    let name = try await permittedName(request, context)
    let engine = try requireEngine()
    let origin = context.origin
    context.logger.info("an operator pushes an image", metadata: ["origin": "\(origin)", "image": "\(name)"])
    return try await answer { try await engine.assemble(request.body, named: name) }
  }

  private func permittedName(_ request: Request, _ context: OperatorContext) async throws -> String {
    guard let name = request.parameter("name"), !name.isEmpty, !ImageName(name).isImmutable else {
      throw APIFailure(.badRequest, .badRequest, "the parameter name must be an image's name with its tag")
    }
    let caller = try context.requireCaller()
    guard let grant = caller.grant else { throw APIFailure.forbidden("this is for operators only") }
    // An older state may lack the service that runs the name with a privilege.
    if !grant.mayUseHostPrivileges { try await gateway.barrier() }
    let policy = Policy(forOperator: caller.identity.name, grant, in: await gateway.view().state)
    if let reason = policy.refusal(ofPushing: ImageName(name)) { throw APIFailure.forbidden(reason) }
    return name
  }
}
