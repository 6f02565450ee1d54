import APIDocuments
import Cluster
import ClusterAuthority
import HTTPTypes
import Hummingbird
import ServerSupport

extension OperatorRoutes {
  /// Managers ask each other too, to agree on uptime and alerts.
  func addMonitoringRoutes(to router: Router<OperatorContext>) {
    if let inspect = configuration.inspect {
      route(router, .get, "/v1/inspection", for: .viewer) { request, _ in
        .json(await inspect(request.flag("probe"), request.flag("programs")))
      }
    }
    if let missingPaths = configuration.missingPaths {
      route(router, .post, "/v1/missing-paths", for: .deployer) { request, context in
        let grant = try context.requireCaller().grant
        guard grant?.role == .admin || grant?.isPrivileged == true else {
          throw APIFailure.forbidden("a node's paths are only for privileged deployers and admins")
        }
        let paths = try await body(HostPaths.self, of: request).paths
        guard paths.count <= HostPaths.maximumCount,
          paths.allSatisfy({ $0.hasPrefix("/") && !$0.utf8.contains(0) })
        else {
          throw APIFailure(.badRequest, .badRequest, "name at most \(HostPaths.maximumCount) absolute paths")
        }
        return .json(HostPaths(await missingPaths(paths)))
      }
    }
    if let restartDue = configuration.restartDue {
      route(router, .post, "/v1/restarts", for: .admin) { _, _ in .json(try await restartDue()) }
    }
    guard let monitoring else { return }
    route(router, .get, "/v1/monitoring", for: .observer) { request, context in
      if let stack = request.parameter("refresh") {
        try context.require(stack: stack)
        await monitoring.refresh(stack: stack)
      }
      return .json(await monitoring.monitoring())
    }
    route(router, .post, "/v1/monitoring/refused-store", for: .node) { request, context in
      guard case .manager(_, let id, _) = try context.requireCaller().identity else {
        throw APIFailure.forbidden("this is for managers only")
      }
      var notice = try await body(NodeMonitoring.RefusedStore.self, of: request, atMost: 4_096)
      notice.manager = id
      monitoring.note(notice)
      return .json(notice)
    }
    route(router, .get, "/v1/usage", for: .observer) { request, _ in
      .json(await monitoring.usage(historySince: try request.number("since", as: Int64.self)))
    }
    guard !configuration.isWorker else { return }
    route(router, .post, "/v1/alerts/test", for: .admin) { _, _ in
      // The settings may have just changed. Without a quorum, the test uses those that alerts would use.
      try? await gateway.barrier()
      return .json(await monitoring.testReceivers())
    }
  }
}
