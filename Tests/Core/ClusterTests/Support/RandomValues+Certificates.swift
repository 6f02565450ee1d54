import Cluster

extension RandomValues {
  mutating func certificateSpecification() -> CertificateSpecification {
    var certificate = CertificateSpecification(name: text(), domains: texts(), email: text())
    certificate.directory = optional { $0.text() }
    certificate.authority = optional { $0.text() }
    certificate.dns = optional { $0.dnsChallenge() }
    certificate.keys = optional { $0.certificateKeys() }
    certificate.isForRoute = bool() ? true : nil
    return certificate
  }

  mutating func hostRoute() -> HostRoute { HostRoute(host: text(), path: text(), port: int()) }

  mutating func routeOptions() -> RouteOptions {
    var options = RouteOptions()
    options.canonicalHost = optional { $0.text() }
    options.password = optional { $0.text() }
    options.allowedNetworks = optional { [$0.text()] + $0.texts() }
    options.compresses = bool()
    options.unavailablePage = optional { $0.text() }
    return options
  }

  mutating func routeTLS() -> RouteTLS {
    var settings = RouteTLS()
    settings.pair = texts()
    settings.email = text()
    settings.directory = optional { $0.text() }
    settings.authority = optional { $0.text() }
    return settings
  }

  private mutating func dnsChallenge() -> DNSChallenge {
    var dns = DNSChallenge(provider: text())
    dns.environment = settings()
    dns.secrets = settings()
    dns.resolvers = texts()
    dns.checksPropagation = bool()
    return dns
  }

  mutating func certificateKeys() -> CertificateKeys {
    CertificateKeys(
      accountKey: secretContent(), thumbprint: text(), bundle: optional { $0.certificateBundle() })
  }

  private mutating func certificateBundle() -> CertificateBundle {
    CertificateBundle(chain: secretContent(), key: secretContent(), leaf: leafCertificate())
  }

  private mutating func leafCertificate() -> LeafCertificate {
    LeafCertificate(
      domains: texts(), directory: optional { $0.text() }, serial: text(), issuedMilliseconds: int64(),
      notAfterMilliseconds: int64())
  }

  mutating func certificateState() -> CertificateState {
    var state = CertificateState(certificateSpecification(), stack: text())
    state.accountKey = optional { $0.secretContent() }
    state.thumbprint = optional { $0.text() }
    state.leaf = optional { $0.leafCertificate() }
    state.order = optional { CertificateState.Order(id: $0.uint(), node: $0.text()) }
    state.replacedAt = uint()
    state.resultIndex = uint()
    state.orderedMilliseconds = int64()
    state.isRequested = bool()
    state.failures = int()
    state.failedNode = text()
    state.failure = failure()
    let omitted = texts()
    state.order?.omittedDomains = omitted
    state.isAccountRetired = bool()
    state.advisedMilliseconds = optional { $0.int64() }
    state.failedDomains = texts()
    state.lapsedDomains = texts()
    state.issuerDelayMilliseconds = int64()
    state.pair = optional { CertificatePair(chain: $0.secretContent(), key: $0.secretContent()) }
    state.isStandIn = bool()
    state.failuresAtArrival = optional { $0.int() }
    return state
  }

  mutating func certificateChange() -> CertificateChange {
    switch below(8) {
    case 0: .renew
    case 1: .prepare(certificateKeys())
    case 2: .begin(node: text())
    case 3: .issue(order: uint(), certificateBundle())
    case 4: .reject(order: uint(), orderRejection())
    case 5: .advise(serial: text(), renewalMilliseconds: int64())
    case 6: .arrive
    default: .fail(order: uint(), reason: failure())
    }
  }

  private mutating func orderRejection() -> OrderRejection {
    var rejection = OrderRejection(reason: failure())
    rejection.domains = texts()
    rejection.retryAfterMilliseconds = int64()
    rejection.closedAccount = optional { $0.text() }
    return rejection
  }
}
