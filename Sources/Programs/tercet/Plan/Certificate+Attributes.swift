import Cluster

extension CertificateSpecification {
  var attributes: [Attribute] {
    var all = [Attribute("domains", domains.joined(separator: ", ")), Attribute("email", email)]
    all += Attribute.optional("directory", directory) + Attribute.optional("authority", authority)
    guard let dns else { return all }
    all += [Attribute("dns.provider", dns.provider)] + Attribute.settings("dns.environment", dns.environment)
    all += dns.secrets.map { Attribute("dns.secrets.\($0.name)", $0.value) }
    all += Attribute.list("dns.resolvers", dns.resolvers)
    return all + Attribute.optional("dns.check_propagation", dns.checksPropagation ? nil : "false")
  }

  /// The consequence of deploying it in place of an earlier version, for `plan`.
  func effect(replacing old: CertificateSpecification?) -> String? {
    guard directory != nil, old?.directory != directory || Set(old?.domains ?? []) != Set(domains) else {
      return nil
    }
    return dns == nil
      ? "it is ordered; the issuer must reach port 80 of a node at each domain"
      : "it is ordered, by DNS challenge"
  }
}
