import Cluster
import Foundation

/// The arguments, the whole environment and the input files of one order.
struct LegoInvocation: Sendable {
  enum Version: Sendable {
    case four, five
  }

  let version: Version
  let directory: String
  /// Empty for an account without a contact.
  let email: String
  /// lego insists on an address, but sends it only if it finds no registration.
  private let account: String
  let domains: [String]
  private(set) var authority: SecretContent?
  private(set) var arguments: [String] = []
  private(set) var environment: [String: String]
  /// By path in the order's directory.
  private(set) var files: [String: SecretContent] = [:]
  /// The values to hide in lego's output.
  private(set) var secrets: [String] = []
  /// The path in the order's directory at which lego notes a registered account.
  let accountFile: String

  /// The input and the result, in the order's directory. A domain can be too long for a file's name.
  static let requestFile = "request.pem"
  static let chainFile = "certificates/order.crt"

  /// - Parameter proxy: the daemon's proxy variables.
  init(
    _ certificate: CertificateState, version: Version, in scratch: String, proxy: [String: String],
    content: (SecretID) -> SecretContent?
  ) throws(OrderFailure) {
    let specification = certificate.specification
    // The state has checked them, but perhaps by an earlier version's rules.
    if let error = specification.error(inStack: certificate.stack) { throw OrderFailure(FailureText(error)) }
    // Without `--server`, lego would ask Let's Encrypt.
    guard let directory = specification.directory, let accountKey = certificate.accountKey else {
      throw OrderFailure("it has no issuer or no account")
    }
    func load(_ id: SecretID) throws(OrderFailure) -> SecretContent {
      guard let found = content(id) else { throw OrderFailure("\(id) does not exist") }
      return found
    }
    self.version = version
    self.directory = directory
    email = specification.email
    domains = certificate.orderedDomains
    let server = String(CertificateRules.server(ofDirectory: directory).map { $0 == ":" ? "_" : $0 })
    account = email.isEmpty ? "nobody@tercet.invalid" : email
    accountFile = "accounts/\(server)/\(account)/account.json"
    // Some providers' libraries would look for a cloud's command line tools.
    environment = proxy.merging(["HOME": scratch, "PATH": "/nonexistent"]) { $1 }
    files["accounts/\(server)/\(account)/\(version == .four ? "keys/" : "")\(account).key"] = accountKey
    if let name = specification.authority {
      authority = try load(SecretID(.config, name))
      files["authority.pem"] = authority
      environment["LEGO_CA_CERTIFICATES"] = "\(scratch)/authority.pem"
    }
    var options = ["--path=\(scratch)", "--server=\(directory)", "--email=\(account)", "--accept-tos"]
    options += ["--key-type=ec256", "--cert.timeout=120", "--csr=\(scratch)/\(Self.requestFile)"]
    if let dns = specification.dns {
      options += ["--dns=\(dns.provider)"] + dns.resolvers.map { "--dns.resolvers=\($0)" }
      options += Self.propagationOptions(dns, version)
      try addVariables(of: dns, in: scratch, load: load)
    } else {
      // The load balancers answer, so nobody reads the file that lego writes there.
      options += ["--http", "--http.webroot=\(scratch)"]
    }
    // Stacks share the account, and an issuer would let it order a validated domain again without a challenge.
    let run = ["run", "--always-deactivate-authorizations=true"]
    arguments =
      switch version {
      case .four: options + ["--filename=order"] + run
      case .five: ["--log.format=json"] + run + options + ["--cert.name=order"]
      }
  }

  /// lego 5 would also wait for the resolvers, which may have cached that the record is missing.
  private static func propagationOptions(_ dns: DNSChallenge, _ version: Version) -> [String] {
    switch version {
    case .four: dns.checksPropagation ? [] : ["--dns.disable-cp"]
    case .five:
      ["--dns.propagation.disable-rns"] + (dns.checksPropagation ? [] : ["--dns.propagation.disable-ans"])
    }
  }

  private mutating func addVariables(
    of dns: DNSChallenge, in scratch: String, load: (SecretID) throws(OrderFailure) -> SecretContent
  ) throws(OrderFailure) {
    // lego pauses for a minute between two domains, so that caches forget a record whose name the next domain uses too,
    // as a wildcard and its base do.
    if dns.provider == "rfc2136", domains.count > 20,
      !domains.contains(where: { domains.contains("*.\($0)") })
    {
      environment["RFC2136_SEQUENCE_INTERVAL"] = "1"
    }
    for variable in dns.environment {
      environment[variable.name] = variable.value
      if Setting.soundsSecret(variable.name), variable.value.count >= 6 { secrets.append(variable.value) }
    }
    for variable in dns.secrets {
      let secret = try load(SecretID(.secret, variable.value))
      guard let text = secret.text, text.utf8.count <= CertificateRules.maximumValueBytes else {
        throw OrderFailure("secret \(variable.value) must be text of at most 16 KiB")
      }
      let isFile = CertificateRules.fileVariables.contains(variable.name)
      if isFile { files[variable.name] = secret }
      environment[variable.name] = isFile ? "\(scratch)/\(variable.name)" : text
      secrets.append(text)
    }
  }

  /// The content of `accountFile`. lego 5 uses a key only if it finds its registration there.
  func registration(at url: String) throws -> SecretContent {
    let registration: [String: Any] =
      version == .four ? ["body": ["status": "valid"], "uri": url] : ["status": "valid", "accountURL": url]
    let file: [String: Any] = [
      "id": account, "email": account, "keyType": "EC256", "server": directory, "registration": registration,
    ]
    return SecretContent(Array(try JSONSerialization.data(withJSONObject: file)))
  }

  func withIssuer<Value>(_ body: (Issuer) async throws -> Value) async throws(OrderFailure) -> Value {
    try await Issuer.with(directory: directory, authority: authority, environment: environment, body)
  }
}
