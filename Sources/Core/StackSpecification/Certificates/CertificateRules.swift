/// The rules for the values of a certificate. They end up in lego's arguments, environment and paths, and in HAProxy's
/// configuration. Each function returns the remedy for an invalid value, and nil for a valid one.
public enum CertificateRules {
  /// Let's Encrypt's limit.
  public static let maximumDomains = 100
  public static let maximumPerStack = 100
  public static let maximumVariables = 50
  public static let maximumResolvers = 10
  public static let maximumValueBytes = 16 << 10

  public static let letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
  /// RFC 2606 and RFC 6762, and ICANN's name for private networks.
  private static let reservedDomains = [
    "test", "example", "invalid", "localhost", "local", "internal", "example.com", "example.net",
    "example.org",
  ]

  /// Providers read these variables as paths of files that name neither programs nor further files. Under `secrets`,
  /// each gets the path of a file with the secret's content.
  public static let fileVariables = [
    "ACME_DNS_STORAGE_PATH", "AZURE_CLIENT_CERTIFICATE_PATH", "HYPERONE_PASSPORT_LOCATION",
    "INFOBLOX_CA_CERTIFICATE", "TRANSIP_PRIVATE_KEY_PATH",
  ]

  public static func isReserved(_ domain: String) -> Bool {
    reservedDomains.contains { ".\(domain)".hasSuffix(".\($0)") }
  }

  /// A wildcard stands for one label.
  public static func domains(_ domains: [String], cover host: String) -> Bool {
    domains.contains(host) || domains.contains("*" + String(host.drop { $0 != "." }))
  }

  public static func remedy(forDomain domain: String, hasDNS: Bool) -> String? {
    let isWildcard = domain.hasPrefix("*.")
    let labels = domain.dropFirst(isWildcard ? 2 : 0).split(separator: ".", omittingEmptySubsequences: false)
    let isValid = labels.allSatisfy { label in
      consists(label, of: lower + digits + "-", atMost: 63) && label.first != "-" && label.last != "-"
    }
    guard domain.utf8.allSatisfy({ $0 < 0x80 }) else {
      return "write an international name in Punycode, as in xn--bcher-kva.example"
    }
    guard isValid, labels.count > 1, domain.utf8.count <= 253 else {
      return "write one full name such as www.example.org in each item, without scheme, port or path"
    }
    if labels.last?.allSatisfy(\.isNumber) == true { return "name a domain, not an address" }
    return isWildcard && !hasDNS ? "a wildcard needs the DNS challenge: add `dns`" : nil
  }

  public static func remedy(forEmail email: String) -> String? {
    let parts = email.split(separator: "@", omittingEmptySubsequences: false)
    let isValid =
      parts.count == 2 && consists(parts[0], of: letters + digits + "._+-", atMost: 64)
      && isValidHostName(String(parts[1])) && email.utf8.count <= 200
    return isValid ? nil : "write one plain address, such as admin@example.org"
  }

  public static func remedy(forDirectory url: String) -> String? {
    let isValid =
      url.hasPrefix("https://") && isEndpoint(server(ofDirectory: url))
      && consists(url[...], of: letters + digits + ":/._~%-", atMost: 500)
    return isValid ? nil : "write the https URL of the issuer's ACME directory, without a query"
  }

  /// `HOST` or `HOST:PORT`.
  public static func server(ofDirectory url: String) -> String {
    String(url.dropFirst("https://".count).prefix { $0 != "/" })
  }

  public static func remedy(forResolver resolver: String) -> String? {
    isEndpoint(resolver) ? nil : "write a name or an IPv4 address, and optionally :PORT"
  }

  public static func remedy(forProvider provider: String) -> String? {
    guard consists(provider[...], of: lower + digits + "-", atMost: 63) else {
      return "write one of the codes that `lego dnshelp` lists"
    }
    return ["exec", "manual"].contains(provider)
      ? "managers run no program and ask no question for a challenge; use `httpreq`, `rfc2136` or `acme-dns`"
      : nil
  }

  /// Refuses the variables by which lego, its providers' libraries or the loader read files or run programs.
  public static func remedy(forVariable name: String, isSecret: Bool) -> String? {
    let words = name.split(separator: "_").map { String($0) }
    guard consists(name[...], of: upper + digits + "_", atMost: 100), words.count > 1, name.first != "_"
    else {
      return "write one of the variables that `lego dnshelp -c PROVIDER` lists"
    }
    if fileVariables.contains(name) {
      return isSecret ? nil : "move it to `secrets`, and name a secret with the file's content"
    }
    if words.contains(where: { pathWords.contains($0) }) || pathVariables.contains(name) {
      return "a provider may not read a manager's files; give the value itself under `secrets`"
    }
    let isReserved = reservedPrefixes.contains(words[0]) && !name.hasSuffix("_CNAME_SUPPORT")
    return isReserved ? "only the provider's own variables may be set" : nil
  }

  public static func isValid(thumbprint: String) -> Bool {
    consists(thumbprint[...], of: letters + digits + "-_", atMost: 100)
  }

  private static let pathWords = [
    "FILE", "PATH", "DIR", "LOCATION", "HOME", "EDGERC", "PROFILE", "PROCESS", "EXECUTABLES",
  ]
  private static let pathVariables = [
    "AWS_CA_BUNDLE", "AWS_SDK_CLIENT_TLS_CERT", "AWS_SDK_CLIENT_TLS_KEY", "AWS_SDK_LOAD_CONFIG",
    "GOOGLE_APPLICATION_CREDENTIALS", "OS_CACERT", "OS_CERT", "OS_CLOUD", "OS_KEY",
  ]
  private static let reservedPrefixes = [
    "EXEC", "GCONV", "GLIBC", "KRB5", "LC", "LD", "LEGO", "MALLOC", "NSS", "OPENSSL", "RES", "RESOLV", "SSL",
    "XDG",
  ]

  private static let lower = "abcdefghijklmnopqrstuvwxyz"
  private static let upper = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
  private static let letters = lower + upper
  private static let digits = "0123456789"

  private static func consists(_ text: Substring, of allowed: String, atMost limit: Int) -> Bool {
    (1...limit).contains(text.utf8.count) && text.utf8.allSatisfy { allowed.utf8.contains($0) }
  }

  private static func isEndpoint(_ text: String) -> Bool {
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    return isValidHostName(String(parts[0]))
      && parts.dropFirst().allSatisfy { port in UInt16(port).map { $0 > 0 && String($0) == port } ?? false }
  }
}

extension CertificateSpecification {
  /// The first invalid value, with its remedy; nil if all are valid.
  public func error(inStack stack: String) -> String? {
    guard isForRoute == true || isValidName(name), files(inStack: stack).allSatisfy({ $0.error == nil })
    else {
      return "its name is invalid, or too long beside the stack's"
    }
    guard (1...CertificateRules.maximumDomains).contains(domains.count), Set(domains).count == domains.count
    else { return "it needs 1 to \(CertificateRules.maximumDomains) different domains" }
    var checks: [(value: String, remedy: String?)] = domains.map {
      ($0, CertificateRules.remedy(forDomain: $0, hasDNS: dns != nil))
    }
    if isForRoute != true || !email.isEmpty {
      checks.append((email, CertificateRules.remedy(forEmail: email)))
    }
    if let directory { checks.append(("its directory", CertificateRules.remedy(forDirectory: directory))) }
    if let dns {
      let names = (dns.environment + dns.secrets).map(\.name)
      guard names.count <= CertificateRules.maximumVariables, Set(names).count == names.count,
        dns.resolvers.count <= CertificateRules.maximumResolvers,
        dns.environment.allSatisfy({
          $0.value.utf8.count <= CertificateRules.maximumValueBytes && !$0.value.utf8.contains(0)
        })
      else {
        return "`dns` takes up to \(CertificateRules.maximumResolvers) resolvers and "
          + "\(CertificateRules.maximumVariables) different variables, each with up to 16 KiB of text"
      }
      checks.append((dns.provider, CertificateRules.remedy(forProvider: dns.provider)))
      for resolver in dns.resolvers {
        checks.append((resolver, CertificateRules.remedy(forResolver: resolver)))
      }
      for name in names {
        let isSecret = dns.secrets.contains { $0.name == name }
        checks.append((name, CertificateRules.remedy(forVariable: name, isSecret: isSecret)))
      }
    }
    for case (let value, let remedy?) in checks { return "\(value.prefix(100)) is not allowed; \(remedy)" }
    return keys?.error
  }
}

extension CertificateKeys {
  public var error: String? {
    guard CertificateRules.isValid(thumbprint: thumbprint), (1...4_096).contains(accountKey.bytes.count)
    else {
      return "its account is malformed"
    }
    return bundle?.error
  }
}

extension CertificateBundle {
  public static let maximumBytes = 64 << 10

  public var error: String? {
    let isValid =
      [chain, key].allSatisfy { (1...Self.maximumBytes).contains($0.bytes.count) }
      && (1...100).contains(leaf.serial.utf8.count) && leaf.serial.allSatisfy(\.isHexDigit)
      && leaf.issuedMilliseconds >= 0 && leaf.issuedMilliseconds < leaf.notAfterMilliseconds
      && leaf.notAfterMilliseconds <= 1 << 53
    return isValid ? nil : "its chain or key is malformed"
  }
}
