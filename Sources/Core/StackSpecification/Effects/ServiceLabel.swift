/// The keys of `deploy.labels` that Tercet acts on. `*` stands for the name of an uptime check.
package enum ServiceLabel: String, CaseIterable, Sendable {
  case afterUpdate = "tercet.after-update"
  case allowPurge = "tercet.allow-purge"
  case backupFirst = "tercet.backup-first"
  case beforeUpdate = "tercet.before-update"
  case cache = "tercet.cache"
  case disposableVolumes = "tercet.disposable-volumes"
  case flushAfterUpdate = "tercet.flush-after-update"
  case hold = "tercet.hold"
  case httpPorts = "tercet.http-ports"
  case jobAfterIngressMove = "tercet.job.after-ingress-move"
  case jobAfterOutage = "tercet.job.after-outage"
  case jobStartDeadline = "tercet.job.start-deadline"
  case jobTimeLimit = "tercet.job.time-limit"
  case metricsPath = "tercet.metrics.path"
  case metricsPort = "tercet.metrics.port"
  case movable = "tercet.movable"
  case proxyProtocol = "tercet.proxy-protocol"
  case route = "tercet.route"
  case routeAllow = "tercet.route.allow"
  case routeAuthority = "tercet.route.authority"
  case routeCanonical = "tercet.route.canonical"
  case routeCertificate = "tercet.route.certificate"
  case routeCompress = "tercet.route.compress"
  case routeDirectory = "tercet.route.directory"
  case routeEmail = "tercet.route.email"
  case routeFrom = "tercet.route.from"
  case routePassword = "tercet.route.password"
  case routeUnavailablePage = "tercet.route.unavailable-page"
  case swarmAPI = "tercet.swarm-api"
  case tcpPorts = "tercet.tcp-ports"
  case uptimeInterval = "tercet.uptime.*.interval"
  case uptimePush = "tercet.uptime.*.push"
  case uptimePushSecret = "tercet.uptime.*.push-secret"
  case uptimeRoutes = "tercet.uptime.routes"
  case uptimeTimeout = "tercet.uptime.*.timeout"
  case uptimeURL = "tercet.uptime.*.url"

  /// The labels of `RouteOptions`.
  package static let routeOptions: [Self] = [
    .routeAllow, .routeCanonical, .routeCompress, .routePassword, .routeUnavailablePage,
  ]

  /// A `tercet.` label without a case needs an admin, so an omission here opens nothing.
  static func effect(of label: Setting, on service: Service) -> StackEffect? {
    var parts = label.name.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count > 1, parts[0] == "tercet" else { return nil }
    if parts.count == 4, parts[1] == "uptime" { parts[2] = "*" }
    guard let known = ServiceLabel(rawValue: parts.joined(separator: ".")) else {
      return .unknownLabel(label)
    }
    switch known {
    case .afterUpdate, .beforeUpdate: return nil
    case .backupFirst: return .startsBackup(database: label.value)
    case .cache: return label.value == "false" ? nil : .cache(service: service.name, port: label.value)
    case .hold, .jobAfterIngressMove, .jobAfterOutage, .jobTimeLimit: return nil
    // The routes have the effects. Entries of earlier releases have only the label, which was unknown.
    case .route, .routeAuthority, .routeCertificate, .routeDirectory, .routeEmail:
      return service.routes.isEmpty ? .unknownLabel(label) : nil
    // `Policy` knows it from its feature level on, and checks the stack that loses a host.
    case .routeFrom: return .unknownLabel(label)
    // `Policy` knows these labels from their feature levels on.
    case .allowPurge, .disposableVolumes, .flushAfterUpdate, .uptimeRoutes: return .unknownLabel(label)
    // `Policy` knows them from their feature level on, and checks the `ProtectionChange`.
    case .routeAllow, .routeCanonical, .routeCompress, .routePassword, .routeUnavailablePage:
      return .unknownLabel(label)
    case .swarmAPI: return label.value == "write" ? .writesSwarmAPI : nil
    case .uptimePushSecret: return .usesSecret(SecretID(.secret, label.value))
    case .uptimePush, .uptimeURL:
      return namesLocalHost(url: label.value) ? .localRequest(url: label.value) : nil
    case .httpPorts, .jobStartDeadline, .metricsPath, .metricsPort, .movable, .proxyProtocol, .tcpPorts,
      .uptimeInterval, .uptimeTimeout:
      return nil
    }
  }
}
