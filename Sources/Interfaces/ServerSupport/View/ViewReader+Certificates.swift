import APIDocuments
import Cluster
import Manager
import Timing

extension ViewReader {
  var certificates: [CertificateStatus] {
    let hosts = Dictionary(grouping: state.certificates.routedHosts(of: state.services)) {
      state.certificates.certificate(of: $0)?.name
    }
    let failing = state.certificates.failingValidations
    return listedCertificates.map { certificate in
      var status = certificateStatus(certificate, among: failing)
      status.hosts = hosts[certificate.name]?.map(\.host)
      return status
    }
  }

  private var listedCertificates: [CertificateState] { state.certificates.values.filter { !$0.isStandIn } }

  private func certificateStatus(_ certificate: CertificateState, among failing: Int) -> CertificateStatus {
    let now = view.wallClockMilliseconds
    var status = CertificateStatus(
      name: certificate.name, state: certificate.leaf == nil ? .pending : .selfSigned,
      domains: certificate.specification.domains)
    if let issued = certificate.issued {
      status.state = now < issued.notAfterMilliseconds ? .issued : .expired
      status.serial = issued.serial
      status.notAfterMilliseconds = issued.notAfterMilliseconds
    }
    if !certificate.missingDomains.isEmpty { status.missingDomains = certificate.missingDomains }
    status.dnsProvider = certificate.specification.dns?.provider
    status.orderingOn = certificate.order?.node
    if certificate.order == nil {
      status.nextOrderMilliseconds = certificate.nextOrderMilliseconds(at: now, among: failing)
    }
    status.resultIndex = certificate.resultIndex
    status.failures = certificate.failures
    if certificate.failures > 0 {
      status.lastError =
        "on \(certificate.failedNode): " + disclose(certificate.failure, ofStack: certificate.stack)
    }
    let services = state.tls.services(using: certificate)
    status.services = services.map(\.description)
    status.outdatedServices = services.filter { isOutdated($0, certificate) }.map(\.description)
    return status
  }

  private func isOutdated(_ service: ServiceName, _ certificate: CertificateState) -> Bool {
    state.tasks(of: service, predating: certificate).contains { state.nodes[$0.node]?.health == .ready }
      || servingOrphans(of: service).contains { $0.task.placedAt < certificate.replacedAt }
  }

  var certificateProblems: [Problem] { listedCertificates.flatMap { certificateProblems(of: $0) } }

  private func certificateProblems(of certificate: CertificateState) -> [Problem] {
    var problems: [Problem] = []
    func add(_ code: ProblemCode, _ text: FailureText) {
      problems.append(Problem(code, "certificate \(certificate.name)\(text)", subject: certificate.name))
    }
    let desired = certificate.specification
    if let issued = certificate.issued {
      let left = issued.notAfterMilliseconds - view.wallClockMilliseconds
      // Half of the time for its renewal has passed.
      if left < issued.lifetimeMilliseconds / 6 {
        add(
          .certificateExpiring,
          left > 0 ? " expires in \(DurationText(milliseconds: left).rounded())" : " has expired")
      }
    }
    if desired.directory == nil {
      let key = certificate.isForRoute ? "tercet.route.directory" : "directory"
      add(.certificateNotIssued, " has no `\(key)`, so it is not ordered")
    } else if certificate.issued == nil {
      add(
        .certificateNotIssued, " is not issued yet" + (certificate.leaf == nil ? "" : ", and is self-signed"))
    } else if certificate.missingDomains.contains(where: certificate.lapsedDomains.contains) {
      add(
        .certificateNotIssued,
        " is issued without \(Self.list(certificate.missingDomains)); make the validation succeed, or change `domains`"
      )
    } else if !certificate.isAsSpecified {
      add(.certificateNotIssued, " is not issued yet for its new domains or by its new issuer")
    }
    if certificate.failures > 0 {
      let count = certificate.failures == 1 ? "an order" : "\(certificate.failures) orders"
      let wait = certificate.issuerDelayMilliseconds
      let hint =
        certificate.failsAlthoughReachable && certificate.failuresSinceArrival != 0
        ? "; the leader reaches the site, so check each of the name's A and AAAA records from outside" : ""
      add(
        .certificateOrderFailed,
        ": \(count) failed, last on \(certificate.failedNode): \(certificate.failure)\(hint)"
          + (wait > 0
            ? "; the issuer asked for a pause of \(DurationText(milliseconds: wait).rounded())" : ""))
    }
    guard let chain = certificate.files.first else { return problems }
    // An update that never ends holds the restart up too.
    let age = view.wallClockMilliseconds - (state.secrets[chain]?.updatedMilliseconds ?? 0)
    let isOverdue = age > min(max((certificate.leaf?.lifetimeMilliseconds ?? 0) / 12, 60_000), 3_600_000)
    for service in state.tls.services(using: certificate) where isOutdated(service, certificate) {
      switch state.services[service]?.rollout?.phase {
      case .paused?, .rolledBack?: break
      default: guard isOverdue else { continue }
      }
      add(.certificateNotInUse, ": \(service) still runs with an earlier one")
    }
    return problems
  }

  private static func list(_ domains: [String]) -> String {
    domains.prefix(3).joined(separator: ", ") + (domains.count > 3 ? " and \(domains.count - 3) more" : "")
  }
}
