import APIDocuments
import Cluster
import HTTPTypes
import Hummingbird
import Manager
import ServerSupport

extension OperatorRoutes {
  /// The route is read-only. It is a POST because a stack is too large for a query string. It asks the same
  /// questions as `POST /v1/intents`, in the same order.
  @Sendable func postPlan(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let sent = try await body(Stack.self, of: request)
    try context.require(stack: sent.name)
    let caller = try context.requireCaller()
    try await gateway.barrier()
    let reader = await reader()
    let stack = sent.restoringBackupSecrets(from: reader.state)
    let review: RouteReview
    switch try IntentAdmission(of: .deploy(stack), by: caller, in: reader.view) {
    case .refused(let reason): return .json(PlacementForecast(refusal: reason))
    case .admitted(let result): review = result
    }
    guard case .deploy(let proposed) = Intent.deploy(stack).completed(in: reader.state) else {
      preconditionFailure("a deploy stays a deploy")
    }
    let located = try located(in: request, reader.state)
    let view = reader.view
    let origin = caller.origin
    // An unreachable repository takes nearly all of the client's patience, so the forecast does not wait for it.
    async let planned = PlanQueue.run {
      ViewReader(view).forecast(for: proposed, located: located, origin: origin)
    }
    if request.flag("repositories") {
      do {
        try await checkPassphrases(of: .deploy(stack), by: caller)
      } catch GatewayError.refused(let reason) {
        return .json(PlacementForecast(refusal: reason))
      }
    }
    var forecast = await planned
    forecast.opening = review.unrequestedOpening
    let opening = forecast.opening.map {
      [DeployWarning(.refusalAhead, "\($0); a deploy needs --prune for that")]
    }
    if case let warnings = (opening ?? []) + review.faults + review.warnings, !warnings.isEmpty {
      forecast.routeWarnings = warnings.map(\.text)
    }
    return .json(forecast)
  }

  /// By new volume, the node on which the client has found its data.
  private func located(in request: Request, _ state: State) throws -> [String: String] {
    var located: [String: String] = [:]
    for pair in request.parameter("located")?.split(separator: ",") ?? [] {
      let parts = pair.split(separator: ":").map(String.init)
      guard parts.count == 2, state.nodes.has(parts[1]) else {
        throw APIFailure(.badRequest, .badRequest, "located is a list of VOLUME:NODE, with known nodes")
      }
      located[parts[0]] = parts[1]
    }
    return located
  }
}

extension Stack {
  /// Clients may send placeholders for a backup's secrets, which is no change of the backup.
  fileprivate func restoringBackupSecrets(from state: State) -> Stack {
    var stack = self
    for (place, database) in databases.enumerated() {
      guard let deployed = state.databases[database.name], deployed.stack == name else { continue }
      var masked = deployed.specification
      masked.replaceSecretsByPlaceholders()
      if masked.backup == database.backup { stack.databases[place].backup = deployed.specification.backup }
      if masked.roles == database.roles { stack.databases[place].roles = deployed.specification.roles }
    }
    for (place, volume) in (volumes ?? []).enumerated() {
      guard let deployed = state.volumes["\(name)/\(volume.name)"]?.specification else { continue }
      var masked = deployed
      masked.replaceSecretsByPlaceholders()
      if masked.backup == volume.backup { stack.volumes?[place].backup = deployed.backup }
    }
    return stack
  }
}
