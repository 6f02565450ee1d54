import Cluster

/// The arguments, the whole environment and the input files of one order.
struct LegoInvocation: Sendable {
  private(set) var arguments: [String]
  private(set) var environment: [String: String]
  /// By path in the order's directory.
  private(set) var files: [String: SecretContent] = [:]
  /// The values to hide in lego's output.
  private(set) var secrets: [String] = []
  /// The path of the chain and the key, without their extensions.
  let result: String

  init(_ certificate: CertificateState, in scratch: String, content: (SecretID) -> SecretContent?)
    throws(OrderFailure)
  {
    let specification = certificate.specification
    // The state has checked them, but perhaps by an earlier version's rules.
    if let error = specification.error(inStack: certificate.stack) { throw OrderFailure(error) }
    // Without `--server`, lego would ask Let's Encrypt.
    guard let directory = specification.directory, let accountKey = certificate.accountKey else {
      throw OrderFailure("it has no issuer or no account")
    }
    func load(_ id: SecretID) throws(OrderFailure) -> SecretContent {
      guard let found = content(id) else { throw OrderFailure("\(id) does not exist") }
      return found
    }
    let email = specification.email
    result = "\(scratch)/certificates/" + String(specification.domains[0].map { $0 == "*" ? "_" : $0 })
    arguments = ["--path=\(scratch)", "--server=\(directory)", "--email=\(email)", "--accept-tos"]
    // Some providers' libraries would look for a cloud's command line tools.
    environment = ["HOME": scratch, "PATH": "/nonexistent"]
    arguments += ["--key-type=ec256", "--cert.timeout=120"] + specification.domains.map { "--domains=\($0)" }
    let server = String(CertificateRules.server(ofDirectory: directory).map { $0 == ":" ? "_" : $0 })
    files["accounts/\(server)/\(email)/keys/\(email).key"] = accountKey
    if let authority = specification.authority {
      files["authority.pem"] = try load(SecretID(.config, authority))
      environment["LEGO_CA_CERTIFICATES"] = "\(scratch)/authority.pem"
    }
    guard let dns = specification.dns else {
      // The load balancers answer, so nobody reads the file that lego writes there.
      arguments += ["--http", "--http.webroot=\(scratch)", "run"]
      return
    }
    arguments += ["--dns=\(dns.provider)"] + dns.resolvers.map { "--dns.resolvers=\($0)" }
    arguments += (dns.checksPropagation ? [] : ["--dns.disable-cp"]) + ["run"]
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
}
