import APIDocuments
import Cluster
import Manager

extension ViewReader {
  private static let expiryWarningMilliseconds: Int64 = 14 * 86_400_000

  /// All routes, or those of one stack, by URL.
  func routes(ofStack stack: String? = nil) -> [RouteStatus] {
    let balancers = state.nodes.values.filter { $0.description.runsBalancer && $0.availability == .active }
      .compactMap { node in freshReport(of: node.name).map { (name: node.name, digests: Set($0.routes)) } }
    var owners: [HostRoute: ServiceName] = [:]
    for (name, service) in state.services {
      for route in service.specification.routes { owners[route] = name }
    }
    var outlines: [RoutedHost.Source: CertificateOutline] = [:]
    return state.certificates.routedHosts(of: state.services, inStack: stack).flatMap {
      host -> [RouteStatus] in
      let (digest, certificate) = (
        state.certificates.digest(of: host, in: state.secrets), certificate(of: host)
      )
      if certificate?.leaf == nil, outlines[host.source] == nil {
        outlines[host.source] = state.certificates.pair(from: host.source, in: state.secrets)?.chain.text
          .flatMap(CertificateOutline.init)
      }
      return host.routes.sorted { $0.path < $1.path }.map { route in
        var status = RouteStatus(route, service: owners[route]?.description ?? "")
        status.certificate = certificate?.name
        if let certificate, certificate.specification.directory != nil, certificate.failures == 0 {
          status.awaitsOrder =
            certificate.specification.covers(host.host) && !certificate.isIssued(for: host.host)
        }
        if digest != nil { describe(certificate, outlines[host.source], in: &status) }
        status.pendingNodes = balancers.filter { digest.map($0.digests.contains) != true }.map(\.name)
        return status
      }
    }
  }

  /// Nil for the user's own.
  func certificate(of host: RoutedHost) -> CertificateState? {
    switch host.source {
    case .certificate(let name): state.certificates[name]
    case .secrets(let files): files.first.flatMap { state.certificates.providing($0) }
    }
  }

  /// - Parameter outline: of a chain that the cluster has not made.
  private func describe(
    _ certificate: CertificateState?, _ outline: CertificateOutline?, in status: inout RouteStatus
  ) {
    let issued = certificate?.issued
    status.notAfterMilliseconds = issued?.notAfterMilliseconds ?? outline?.notAfterMilliseconds
    if let domains = issued?.domains ?? outline?.domains,
      !CertificateRules.domains(domains, cover: status.host)
    {
      status.certificateState = .mismatched
    } else if status.notAfterMilliseconds ?? .max <= view.wallClockMilliseconds {
      status.certificateState = .expired
    } else if let certificate {
      status.certificateState = issued != nil ? .issued : certificate.leaf == nil ? .kept : .selfSigned
    } else {
      status.certificateState = .own
    }
  }

  /// Those of the certificates that `tercet.route.certificate` names, which no order will repair.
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
          ?? "the certificate of \(route.host) expires in \(Self.roughTime(end - view.wallClockMilliseconds))"
      }
      return text.map { Problem(.certificateUnfit, FailureText($0), subject: route.host) }
    }
  }
}
