import APIDocuments
import Cluster
import Manager
import Timing

extension ViewReader {
  private static let expiryWarningMilliseconds: Int64 = 14 * 86_400_000

  /// All routes, or those of one stack, by URL.
  func routes(ofStack stack: String? = nil) -> [RouteStatus] {
    let balancers = state.nodes.values.filter { $0.description.runsBalancer && $0.availability == .active }
      .compactMap { node in freshReport(of: node.name).map { RouteLoading(on: node, $0, in: state) } }
    let table = RouteTable(servedIn: state)
    let digests = RouteDigests(state)
    var handovers: [HostRoute: RouteStatus.Handover] = [:]
    for (name, service) in state.services {
      for kept in service.keptRoutes where !table.isDeclared(kept, of: name) {
        guard let route = table.declaredTarget(of: kept.route.location)?.route,
          handovers[route]?.switched != false || kept.route.path == route.path && !kept.isDraining
        else { continue }
        handovers[route] = .init(from: name.description, switched: kept.isDraining)
      }
    }
    var checks: [RoutedHost.Source: CertificateCheck] = [:]
    return state.certificates.routedHosts(of: state.services, inStack: stack).flatMap {
      host -> [RouteStatus] in
      let digest = digests.digest(of: host, in: state)
      let pending = balancers.filter { !$0.hasLoaded(digest) }
      let certificate = state.certificates.certificate(of: host)
      if certificate?.leaf == nil, checks[host.source] == nil {
        checks[host.source] = state.certificates.pair(from: host.source, in: state.secrets).map(
          CertificateCheck.init)
      }
      return host.routes.sorted { $0.path < $1.path }.map { route in
        var status = RouteStatus(
          route, service: table.declaredTarget(of: route.location)?.service.description ?? "")
        status.handover = handovers[route]
        let options = table.options(at: route.location)
        status.redirectsTo = options.canonicalHost
        status.allowedNetworks = options.allowedNetworks
        if options.password != nil { status.hasPassword = true }
        status.certificate = certificate?.name
        if let certificate, certificate.specification.directory != nil, certificate.failures == 0,
          !state.isRehearsal
        {
          status.awaitsOrder =
            certificate.specification.covers(host.host) && !certificate.isIssued(for: host.host)
        }
        if digest != nil { describe(certificate, checks[host.source], in: &status) }
        status.pendingNodes = pending.map(\.node)
        status.obstacle = pending.compactMap { $0.obstacle(to: host) }.first?.encoded
        return status
      }
    }
  }

  /// - Parameter check: of a pair that the cluster has not made for this certificate.
  private func describe(
    _ certificate: CertificateState?, _ check: CertificateCheck?, in status: inout RouteStatus
  ) {
    let now = view.wallClockMilliseconds
    status.notAfterMilliseconds = certificate?.issued?.notAfterMilliseconds ?? check?.notAfterMilliseconds
    if let certificate, let issued = certificate.issued {
      status.certificateState =
        !certificate.isIssued(for: status.host)
        ? .mismatched : issued.notAfterMilliseconds <= now ? .expired : .issued
      return
    }
    status.certificateState =
      switch check?.fault(for: status.host, at: now) {
      case .otherNames: .mismatched
      case .expired: .expired
      case .notYetValid: .notYetValid
      case nil: certificate == nil ? .own : certificate?.leaf == nil ? .kept : .selfSigned
      }
  }

  /// The problems of the certificates that `tercet.route.certificate` names, which no order will repair.
  func problems(ofRoutes routes: [RouteStatus]) -> [Problem] {
    routes.hosts.compactMap { route in
      let managed = route.certificate.flatMap { state.certificates[$0] }
      guard managed?.specification.covers(route.host) != true else { return nil }
      var text = route.fault
      if let end = route.notAfterMilliseconds,
        end < view.wallClockMilliseconds + Self.expiryWarningMilliseconds
      {
        text =
          text
          ?? "the certificate of \(route.host) expires in \(DurationText(milliseconds: end - view.wallClockMilliseconds).rounded())"
      }
      return text.map { Problem(.certificateUnfit, FailureText($0), subject: route.host) }
    }
  }
}
