import Raft

// A host whose certificate gets another origin keeps its present pair until the new one is issued. Visitors would
// otherwise see a self-signed one meanwhile.

extension State {
  /// Adds, changes and removes the certificates that follow from a stack's routes. Returns a refusal.
  mutating func provideCertificates(
    toStack stack: String, after old: State, imported: [CertificateSpecification], at index: Index,
    time: Int64
  ) -> String? {
    let declared = declaredCertificates
    var trusted = SortedMap<String, CertificatePair>()
    for host in old.routedHosts(ofStack: stack) { trusted[host.host] = old.trustedPair(of: host) }
    var kept: Set<String> = []
    for host in routedHosts(ofStack: stack) where host.settings.pair.isEmpty {
      let (name, entry) = (host.certificateName, declared.best(for: host))
      let isNameTaken = certificates[name]?.isForRoute == false
      var specification = host.settings.certificate(for: host.host)
      if let entry {
        guard entry.specification.directory != nil, !entry.isIssued(for: host.host), trusted.has(host.host),
          !isNameTaken
        else { continue }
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
      declare(specification, as: certificate, at: index, time: time)
      kept.insert(name)
    }
    certificates.removeAll { $1.stack == stack && $1.isForRoute && !kept.contains($0) }
    return nil
  }

  /// Nil if it is known to be self-signed, or to lack the host.
  private func trustedPair(of host: RoutedHost) -> CertificatePair? {
    if case .certificate(let name) = host.source, let certificate = certificates[name],
      certificate.leaf != nil,
      !certificate.isIssued(for: host.host)
    {
      return nil
    }
    return pair(from: host.source)
  }

  mutating func removeStandIns(for certificate: CertificateState) {
    certificates.removeAll {
      $1.isStandIn && $1.stack == certificate.stack && certificate.isIssued(for: $1.specification.name)
    }
  }
}
