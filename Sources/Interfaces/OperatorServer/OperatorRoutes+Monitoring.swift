import APIDocuments
import Hummingbird
import ServerSupport

extension OperatorRoutes {
  /// Managers ask each other too, to agree on uptime and alerts.
  func addMonitoringRoutes(to router: Router<OperatorContext>) {
    guard let monitoring else { return }
    router.get("/v1/monitoring") { _, _ in Response.json(await monitoring.monitoring()) }
    router.get("/v1/usage") { request, _ in
      Response.json(await monitoring.usage(historySince: try request.number("since", as: Int64.self)))
    }
  }
}
