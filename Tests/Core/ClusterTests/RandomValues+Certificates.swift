import Cluster

extension RandomValues {
  mutating func certificateSpecification() -> CertificateSpecification {
    var certificate = CertificateSpecification(name: text(), domains: texts(), email: text())
    certificate.directory = optional { $0.text() }
    certificate.authority = optional { $0.text() }
    certificate.dns = optional { $0.dnsChallenge() }
    certificate.keys = optional { $0.certificateKeys() }
    return certificate
  }

  private mutating func dnsChallenge() -> DNSChallenge {
    var dns = DNSChallenge(provider: text())
    (dns.environment, dns.secrets) = (settings(), settings())
    (dns.resolvers, dns.checksPropagation) = (texts(), bool())
    return dns
  }

  private mutating func certificateKeys() -> CertificateKeys {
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
    (state.replacedAt, state.resultIndex, state.orderedMilliseconds) = (uint(), uint(), int64())
    (state.isRequested, state.failures) = (bool(), int())
    (state.failedNode, state.failure) = (text(), text())
    return state
  }

  mutating func certificateChange() -> CertificateChange {
    switch below(5) {
    case 0: .renew
    case 1: .prepare(certificateKeys())
    case 2: .begin(node: text())
    case 3: .issue(order: uint(), certificateBundle())
    default: .fail(order: uint(), reason: text())
    }
  }
}
