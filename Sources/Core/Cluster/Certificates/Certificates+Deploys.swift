import Timing

extension Certificates {
  /// Returns a refusal, after which the state is to be discarded.
  mutating func declareCertificates(of stack: Stack, time: Int64) -> String? {
    let desired = (stack.certificates ?? []).filter { $0.isForRoute != true }
    guard desired.count <= CertificateRules.maximumPerStack, Set(desired.map(\.name)).count == desired.count
    else {
      return "a stack has at most \(CertificateRules.maximumPerStack) certificates, with different names"
    }
    if let reason = removeCertificates(of: stack.name, keeping: desired.map(\.name)) { return reason }
    for specification in desired {
      let fresh = CertificateState(specification.withoutKeys, stack: stack.name)
      if let error = specification.error(inStack: stack.name) ?? fileConflict(of: fresh) {
        return "certificate \(specification.name.prefix(63)): \(error)"
      }
      if certificates[fresh.name]?.isForRoute == true { certificates[fresh.name] = nil }
      if !certificates.has(fresh.name) { setMountedVersions(of: fresh.files, pinning: false) }
      declare(specification, as: certificates[fresh.name] ?? fresh, time: time)
    }
    return nil
  }

  /// Stores a certificate with new settings, and with the keys that these bring.
  mutating func declare(_ specification: CertificateSpecification, as known: CertificateState, time: Int64) {
    var certificate = known
    if certificate.specification != specification.withoutKeys {
      if log.level >= .sharesACMEAccounts, certificate.accountKey != nil, specification.directory != nil,
        !certificate.specification.hasAccount(of: specification)
      {
        certificate.isAccountRetired = true
      }
      // The running order and the failures were those of other settings.
      certificate.specification = specification.withoutKeys
      certificate.isRequested = certificate.isRequested || certificate.order != nil
      certificate.order = nil
      certificate.forgetFailures()
    }
    if let keys = specification.keys { adopt(keys, for: &certificate, time: time) }
    certificates[certificate.name] = certificate
  }

  /// The stack's own secrets of these names are no conflict: they serve until the first certificate is issued.
  private func fileConflict(of new: CertificateState) -> String? {
    for id in new.files {
      let isTaken =
        certificates.providing(id).map { $0.stack != new.stack }
        ?? (secrets[id]?.current != nil && secrets[id]?.stack != new.stack)
      if isTaken { return "\(id) exists already; remove it, or give the certificate another name" }
    }
    return nil
  }

  /// Why a certificate could not be ordered after the stack's deploy.
  func orderObstacle(in stack: Stack) -> String? {
    let blocker = services.serviceBlockingChallenges
    let declared = certificates.declared
    for certificate in declared {
      if let blocker, certificate.specification.usesHTTPChallenge,
        blocker.stack == stack.name || certificate.stack == stack.name
      {
        let hasAddress = services[blocker]?.specification.template.ports.contains {
          $0.published == HTTPChallenge.port && $0.address != nil
        }
        return "certificate \(certificate.name) needs HTTP on port 80, which \(blocker) publishes with "
          + (hasAddress == true ? "an address" : "`mode: host` or as plain TCP")
          + "; publish it as an ordinary port, or use the DNS challenge"
      }
      guard certificate.stack == stack.name else { continue }
      if let id = certificate.specification.usedSecrets.first(where: { secrets.content(of: $0) == nil }) {
        return "certificate \(certificate.name): \(SecretRefusal.missing(id).reason)"
      }
      for other in declared where other.name != certificate.name {
        guard let domain = certificate.domain(sharedWith: other) else { continue }
        return "certificate \(certificate.name): \(domain) belongs to certificate \(other.name); "
          + "remove it there, or mount that certificate's secrets"
      }
    }
    return nil
  }

  /// Turns the certificates' secrets into ordinary ones, which stay while a rollback could need them.
  ///
  /// - Returns: a refusal, before any change, if another stack's service would be left without renewals.
  mutating func removeCertificates(of stack: String, keeping kept: [String] = []) -> String? {
    let gone = certificates.declared.filter { $0.stack == stack && !kept.contains($0.specification.name) }
    for certificate in gone {
      let users = services(using: certificate) + certificate.files.flatMap { services.routing(with: $0) }
      guard let user = users.first(where: { $0.stack != stack }) else { continue }
      return "certificate \(certificate.name) is used by \(user); change that service first"
    }
    for certificate in gone {
      setMountedVersions(of: certificate.files, pinning: true)
      certificates[certificate.name] = nil
    }
    return nil
  }

  /// Changes all revisions alike, so no rollout follows.
  private mutating func setMountedVersions(of ids: [SecretID], pinning: Bool) {
    for id in ids {
      let version = pinning ? secrets[id]?.current : nil
      services.updateAll { service in
        service.specification.template.setVersion(version, of: id)
        for place in service.revisions.indices {
          service.revisions[place].template.setVersion(version, of: id)
        }
      }
    }
  }
}

extension TaskTemplate {
  package mutating func setVersion(_ version: String?, of id: SecretID) {
    for place in (secrets ?? []).indices where secrets?[place].id == id { secrets?[place].version = version }
  }
}

extension CertificateState {
  /// Between stacks, a wildcard also claims the names that it covers.
  fileprivate func domain(sharedWith other: CertificateState) -> String? {
    func wildcard(_ domain: String) -> String { "*" + String(domain.drop { $0 != "." }) }
    let theirs = Set(other.specification.domains)
    let theirWildcards = Set(theirs.map(wildcard))
    return specification.domains.first { domain in
      theirs.contains(domain)
        || stack != other.stack && (theirs.contains(wildcard(domain)) || theirWildcards.contains(domain))
    }
  }
}
