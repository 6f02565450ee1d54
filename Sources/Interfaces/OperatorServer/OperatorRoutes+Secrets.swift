import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Hummingbird
import Logging
import ServerSupport

extension OperatorRoutes {
  @Sendable func getSecrets(_ request: Request, _ context: OperatorContext) async throws -> Response {
    try await gateway.barrier()
    let reader = await reader()
    var list = reader.secretList
    if let grant = context.caller?.grant, grant.role != .admin {
      let ownership = Ownership(grant, in: reader.state)
      list.secrets.removeAll { !ownership.mayList($0.id) }
      for place in list.secrets.indices where !ownership.mayRead(list.secrets[place].id) {
        list.secrets[place].version = nil
      }
    }
    return .json(list)
  }

  /// Fills in the content of the stack's own configs, which its deployers could also read by mounting them.
  func addConfigs(to stack: inout Stack, from state: State, _ context: OperatorContext) throws {
    let caller = try context.requireCaller()
    guard let grant = caller.grant else { return }
    let ownership = Ownership(grant, in: state)
    for (place, config) in (stack.secrets ?? []).enumerated() where config.id.kind == .config {
      guard grant.role == .admin || ownership.mayRead(config.id) else { continue }
      stack.secrets?[place].content = state.secrets[config.id]?.content(of: config.version)
    }
    context.logger.notice(
      "a stack's configs were read", metadata: ["origin": "\(caller.origin)", "stack": "\(stack.name)"])
  }

  /// The only route that gives out the content of secrets, so each use is logged.
  @Sendable func getExport(_ request: Request, _ context: OperatorContext) async throws -> Response {
    let caller = try context.requireCaller()
    try await gateway.barrier()
    context.logger.notice("the cluster's state was exported", metadata: ["origin": "\(caller.origin)"])
    var export = await reader().export
    export.receipt = ExportReceipt(of: export)
    guard request.flag("sealed") else { return .json(export) }
    // Only admins get here, so the manager's seal tells `cluster import` that no other operator wrote the file.
    let credentials = configuration.credentials.current
    let sealed = try refusing { try SealedMessage(Data(JSON.text(export).utf8), from: credentials) }
    return .json(export.outline(sealed: JSON.text(sealed)))
  }
}
