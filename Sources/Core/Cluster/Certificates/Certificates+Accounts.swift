// Issuers limit new accounts, so certificates with the same issuer and contact share one. Each holds a copy of its key,
// which therefore travels in its export and goes with the last of them. A certificate keeps a valid account.

extension Certificates {
  /// `keys` with the account that the cluster already has for the certificate's issuer and contact, if any.
  func sharingAccount(_ keys: CertificateKeys, with certificate: CertificateState) -> CertificateKeys {
    guard log.level >= .sharesACMEAccounts, certificate.needsAccount else { return keys }
    let holders = certificates.values.lazy.filter {
      !$0.needsAccount && $0.specification.hasAccount(of: certificate.specification)
    }
    // Earlier versions made an account for each certificate. The issuer has accepted those that have had an order.
    let holder = holders.first { $0.issued?.directory == $0.specification.directory } ?? holders.first
    guard let accountKey = holder?.accountKey, let thumbprint = holder?.thumbprint else { return keys }
    return CertificateKeys(accountKey: accountKey, thumbprint: thumbprint, bundle: keys.bundle)
  }

  /// Has all certificates with this account get another one.
  mutating func retireAccount(_ thumbprint: String, at directory: String?) {
    for other in certificates.values
    where other.thumbprint == thumbprint && other.specification.directory == directory {
      certificates[other.name]?.isAccountRetired = true
    }
  }
}

extension CertificateState {
  var needsAccount: Bool { accountKey == nil || isAccountRetired }
}

extension CertificateSpecification {
  func hasAccount(of other: CertificateSpecification) -> Bool {
    directory == other.directory && email.lowercased() == other.email.lowercased()
  }
}
