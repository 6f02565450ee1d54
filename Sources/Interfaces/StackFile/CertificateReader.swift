internal import APIDocuments
internal import Cluster

/// Reads `x-certificates`.
struct CertificateReader {
  private static let keys = Keys(known: ["domains", "email", "directory", "authority", "dns"])
  private static let dnsKeys = Keys(
    known: ["provider", "environment", "secrets", "resolvers", "check_propagation"])

  private let stackName: String
  private let entries: [Field]

  /// Like any extension key, `x-certificates` may hold something else in files for Swarm and for earlier
  /// versions. Those deploy as before, with a warning.
  init(_ root: Record, stackName: String) {
    self.stackName = stackName
    guard let key = root.keyElement("x-certificates"), let element = root["x-certificates"] else {
      entries = []
      return
    }
    let fields = element.isMapping ? element.fields() ?? [] : []
    let hasSettings = fields.contains { field in Self.keys.known.contains { field.value.value($0) != nil } }
    let hasAnchor = element.definesAnchor(under: key)
    entries = hasSettings && !hasAnchor ? fields.filter { !$0.key.hasPrefix("x-") } : []
    if hasAnchor, hasSettings {
      key.refuse(
        "the key defines a YAML anchor, so its certificates would be ignored",
        remedy: "remove the anchor, or rename the key")
    } else if !hasAnchor, !hasSettings, !element.isMapping || !fields.isEmpty {
      key.warning(
        .foreignExtension,
        "the key is ignored because it defines no certificate",
        remedy: "write `x-certificates: {site: {domains: [DOMAIN], email: ADDRESS}}`")
    }
  }

  /// Lets services mount `NAME.crt` and `NAME.key`.
  func provide(to secrets: inout SecretDefinitions) {
    for entry in entries {
      for key in ["\(entry.key).crt", "\(entry.key).key"] {
        guard !secrets.provide(SecretID(.secret, "\(stackName)_\(key)"), as: key) else { continue }
        entry.keyElement.error(
          "the secret `\(key)` is also defined under `secrets`", remedy: "remove it there, or rename one")
      }
    }
  }

  /// The certificates, sorted by name; nil if there are none.
  func read(_ secrets: SecretDefinitions, services: [Service]) -> [CertificateSpecification]? {
    var result: [CertificateSpecification] = []
    for entry in entries {
      guard result.count < CertificateRules.maximumPerStack else {
        entry.keyElement.error("a stack has at most \(CertificateRules.maximumPerStack) certificates")
        break
      }
      guard let certificate = read(entry, secrets, besides: result) else { continue }
      if !entry.value.reading.hasErrors, let error = certificate.error(inStack: stackName) {
        entry.keyElement.error(error)
      }
      checkUsers(of: certificate, among: services, at: entry.keyElement)
      result.append(certificate)
    }
    return result.isEmpty ? nil : result.sorted { $0.name < $1.name }
  }

  private func read(_ entry: Field, _ secrets: SecretDefinitions, besides others: [CertificateSpecification])
    -> CertificateSpecification?
  {
    guard let record = Record(entry.value, Self.keys) else { return nil }
    var certificate = CertificateSpecification(name: entry.key, domains: [], email: "")
    let items = record["domains"]?.oneOrMore ?? []
    if items.isEmpty {
      entry.keyElement.error("the certificate has no `domains`", remedy: "add `domains: [www.example.org]`")
    }
    for item in items {
      guard let domain = item.nonEmptyText().map({ Punycode.host($0) }) else { continue }
      Self.check(domain, at: item, CertificateRules.remedy(forDomain: domain, hasDNS: record["dns"] != nil))
      if let other = others.first(where: { $0.domains.contains(domain) }) {
        item.error("`\(domain)` belongs to the certificate `\(other.name)` already", remedy: "list it once")
      }
      if !certificate.domains.contains(domain) { certificate.domains.append(domain) }
    }
    // Let's Encrypt refuses an order with a name that one of its wildcards covers.
    let wildcards = certificate.domains.filter { $0.hasPrefix("*.") }
    certificate.domains.removeAll {
      !wildcards.contains($0) && CertificateRules.domains(wildcards, cover: $0)
    }
    if record["email"] == nil {
      entry.keyElement.error(
        "the certificate has no `email`", remedy: "add an address for the issuer's notices")
    } else if let element = record["email"], let email = element.nonEmptyText() {
      Self.check(email, at: element, CertificateRules.remedy(forEmail: email))
      certificate.email = email
    }
    certificate.directory = Self.directory(in: record, of: entry, domains: certificate.domains)
    certificate.authority = record["authority"].flatMap { secrets.resolve($0, kind: .config)?.id.name }
    certificate.dns = record["dns"].flatMap { Self.readDNS($0, secrets) }
    return certificate
  }

  /// Let's Encrypt is the default only where it can be meant: an empty value, as from an unset variable, a private
  /// authority and a reserved domain all keep the cluster from contacting it.
  private static func directory(in record: Record, of entry: Field, domains: [String]) -> String? {
    if let element = record["directory"], let url = element.optionalText() {
      // The URL is not quoted: it may hold a password.
      if let remedy = CertificateRules.remedy(forDirectory: url) {
        element.error("the URL is invalid", remedy: remedy)
      }
      return url
    }
    let reason: String
    if record.keyElement("directory") != nil {
      reason = "its `directory` is empty"
    } else if record["authority"] != nil {
      reason = "it has an `authority` but no `directory`"
    } else if let domain = domains.first(where: CertificateRules.isReserved) {
      reason = "Let's Encrypt does not issue for the reserved name `\(domain)`"
    } else {
      return CertificateRules.letsEncrypt
    }
    entry.keyElement.warning(
      .untrustedCertificate,
      "the certificate stays self-signed, because \(reason)", remedy: "name an issuer's URL in `directory`")
    return nil
  }

  private static func readDNS(_ element: Element, _ secrets: SecretDefinitions) -> DNSChallenge? {
    guard let record = Record(element, dnsKeys) else { return nil }
    guard let naming = record["provider"] else {
      element.error("the DNS challenge has no `provider`", remedy: "`lego dnshelp` lists them")
      return nil
    }
    guard let provider = naming.nonEmptyText()?.lowercased() else { return nil }
    check(provider, at: naming, CertificateRules.remedy(forProvider: provider))
    var dns = DNSChallenge(provider: provider)
    dns.environment =
      record["environment"]?.settings(check: { place, variable in
        check(variable.name, at: place, CertificateRules.remedy(forVariable: variable.name, isSecret: false))
        guard ["_SECRET", "_TOKEN", "_PASSWORD", "_API_KEY"].contains(where: { variable.name.hasSuffix($0) })
        else { return }
        place.warning(
          .asWritten, "the stack's deployers can read this credential", remedy: "move it to `secrets`")
      }) ?? []
    for field in record["secrets"]?.fields() ?? [] {
      check(field.key, at: field.keyElement, CertificateRules.remedy(forVariable: field.key, isSecret: true))
      if dns.environment[field.key] != nil {
        field.keyElement.error("the variable is also under `environment`", remedy: "remove it there")
      }
      // The value is not quoted: people put the credential itself here by mistake.
      guard let id = field.value.quietText.flatMap({ secrets.id(of: $0, kind: .secret) }) else {
        field.value.error("the secret is not defined", remedy: "name a key of the top-level `secrets`")
        continue
      }
      dns.secrets.append(Setting(field.key, id.name))
    }
    dns.secrets.sort()
    for item in record["resolvers"]?.oneOrMore ?? [] {
      guard let resolver = item.nonEmptyText() else { continue }
      check(resolver, at: item, CertificateRules.remedy(forResolver: resolver))
      dns.resolvers.append(resolver)
    }
    dns.checksPropagation = record["check_propagation"]?.bool() ?? true
    return dns
  }

  static func check(_ value: String, at element: Element, _ remedy: String?) {
    if let remedy { element.error("`\(value)` is not allowed", remedy: remedy) }
  }

  private func checkUsers(
    of certificate: CertificateSpecification, among services: [Service], at key: Element
  ) {
    let files = certificate.files(inStack: stackName)
    for service in services
    where service.job == nil && service.template.secrets?.contains(where: { files.contains($0.id) }) == true {
      guard service.update.order == .stopFirst,
        service.mode == .replicated(1) || service.update.parallelism == 0
      else { continue }
      key.warning(
        .interruption,
        "each renewal interrupts `\(service.name)`, whose update stops all of its tasks first",
        remedy: "give it `update_config: {order: start-first}`")
    }
  }
}
