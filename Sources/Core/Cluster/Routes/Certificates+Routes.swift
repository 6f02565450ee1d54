// A host whose certificate gets another origin keeps its present pair until the new one is issued. Visitors would
// otherwise see a self-signed one meanwhile.

extension Certificates {
  /// Adds, changes and removes the certificates that follow from a stack's routes. Returns a refusal.
  mutating func provideCertificates(
    toStack stack: String, trusted: SortedMap<String, CertificatePair>, imported: [CertificateSpecification],
    time: Int64
  ) -> String? {
    let declared = certificates.declared
    certificates.removeAll {
      $1.stack == stack && $1.isStandIn && $1.issued?.notAfterMilliseconds ?? .max < time
    }
    // The routes' certificates before this change, by host. They are looked up only, never iterated.
    let formerCertificates = Dictionary(
      certificates.values.filter(\.isForRoute).map { ($0.specification.name, $0) }
    ) { first, _ in first }
    for host in certificates.routedHosts(of: services, inStack: stack) where host.settings.pair.isEmpty {
      let name = host.certificateName
      let entry = declared.best(for: host)
      let isNameTaken = certificates[name]?.isForRoute == false
      var specification = host.settings.certificate(for: host.host)
      if let entry {
        guard entry.specification.directory != nil, !entry.isIssued(for: host.host), trusted.has(host.host),
          !isNameTaken
        else {
          if !isNameTaken { certificates[name] = nil }
          continue
        }
        specification.directory = nil
      }
      guard !isNameTaken else { return "certificate \(name) does not cover the host of that name; rename it" }
      specification.keys = imported.first { $0.isForRoute == true && $0.name == host.host }?.keys
      if let error = specification.error(inStack: stack) { return "certificate \(name): \(error)" }
      var certificate = certificates[name] ?? CertificateState(specification.withoutKeys, stack: stack)
      certificate.isStandIn = entry != nil
      if certificate.pair == nil, certificate.isStandIn || specification.directory != nil {
        certificate.pair = trusted[host.host]
      }
      // A proxy in front may accept the former stack's self-signed certificate, but needs a handshake.
      if certificate.pair == nil, log.level >= .handsOverRoutes, let former = formerCertificates[host.host],
        former.leaf != nil, former.issued == nil
      {
        certificate.pair = former.pair
        certificate.leaf = former.leaf
      }
      declare(specification, as: certificate, time: time)
    }
    retireUnusedCertificates()
    return nil
  }

  /// An issued certificate outlasts its route, without renewals, unless another stack takes the host. Docker's client
  /// moves a host between services in two steps, and issuers allow few orders for one name.
  mutating func retireUnusedCertificates() {
    // Looked up only, never iterated.
    let hosts = Dictionary(certificates.routedHosts(of: services).map { ($0.host, $0) }) { $1 }
    for var certificate in certificates.values where certificate.isForRoute {
      let host = hosts[certificate.specification.name]
      guard host?.source != .certificate(certificate.name) else { continue }
      certificate.isStandIn = true
      certificate.isRequested = false
      certificate.specification.directory = nil
      certificate.specification.authority = nil
      certificate.order = nil
      certificate.forgetFailures()
      let isKept = certificate.issued != nil && host?.stack ?? certificate.stack == certificate.stack
      certificates[certificate.name] = isKept ? certificate : nil
    }
  }

  /// By host, the pairs that a stack's routes may have until their own are issued.
  func trustedPairs(for stack: String, spares: [SpareCertificate]) -> SortedMap<String, CertificatePair> {
    var trusted = SortedMap<String, CertificatePair>()
    for spare in spares {
      for host in spare.hosts { trusted[host] = spare.pair }
    }
    for host in certificates.routedHosts(of: services, inStack: log.level >= .handsOverRoutes ? nil : stack) {
      trusted[host.host] = trustedPair(of: host)
    }
    return trusted
  }

  func trustedPair(of host: RoutedHost) -> CertificatePair? {
    certificates.trustedPair(of: host, in: secrets)
  }

  mutating func removeStandIns(for certificate: CertificateState) {
    certificates.removeAll {
      $1.isStandIn && $1.stack == certificate.stack && certificate.isIssued(for: $1.specification.name)
    }
  }
}
