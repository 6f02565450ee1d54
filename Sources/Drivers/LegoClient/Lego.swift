// LegoClient: orders certificates from an ACME issuer by running lego.

package import Cluster
import Foundation
import ProgramRunner
import Support
internal import Timing

/// Runs lego once for each order. It keeps nothing between orders: the account's key comes from the log.
package struct Lego: Sendable {
  /// lego runs as this user and group if the daemon is root. No account has the number, which neither Debian nor
  /// systemd assigns, so lego can read only public files and no other process can read its environment.
  private static let user: UInt32 = 61_080
  private static let missing = OrderFailure(
    "lego is not installed; run `apt-get install lego` on every manager")

  /// Holds a directory for each running order.
  private let directory: String
  private let proxy: [String: String]
  private let searchPath: String
  private let registrations = RegistrationQueue()

  /// - Parameter environment: the daemon's, for `PATH` and the proxy variables.
  package init(directory: String, environment: [String: String] = ProcessInfo.processInfo.environment) {
    self.directory = directory
    searchPath = environment["PATH"] ?? ""
    proxy = OutboundProxy.settings(in: environment)
  }

  /// Removes the keys that a killed daemon has left.
  package func removeOrphans() { try? FileManager.default.removeItem(atPath: directory) }

  /// The version, such as `4.9.1-1`.
  package static func version() async throws -> String {
    let program = try program(in: ProcessInfo.processInfo.environment["PATH"] ?? "")
    let words = try await output(of: program, ["--version"]).split(separator: " ")
    if words.count > 2, words[2].contains(where: \.isNumber) { return String(words[2]) }
    // Debian's build calls itself `dev`.
    return (try? await output(of: "/usr/bin/dpkg-query", ["--show", "--showformat=${Version}", "lego"])) ?? ""
  }

  /// Orders the certificate's `orderedDomains`.
  ///
  /// - Parameter content: gives the secrets and the config that the certificate names.
  package func order(_ certificate: CertificateState, content: (SecretID) -> SecretContent?)
    async throws(OrderFailure) -> CertificateBundle
  {
    let first = try await attempt(certificate, content: content)
    // An interrupted order leaves its authorisations valid, and its domains may since have passed to another stack.
    let unproven = first.output.reused(among: certificate.orderedDomains).filter {
      certificate.issued?.directory != certificate.specification.directory
        || certificate.missingDomains.contains($0)
    }
    guard let domain = unproven.first else { return first.bundle }
    guard !first.output.keptAuthorizations else {
      throw OrderFailure("the issuer relies on an earlier validation of \(domain), and did not deactivate it")
    }
    return try await attempt(certificate, content: content).bundle
  }

  /// Asks the issuer when to renew the certificate. Debian's lego cannot.
  package func renewalInformation(for certificate: CertificateState, content: (SecretID) -> SecretContent?)
    async throws(OrderFailure) -> RenewalInformation
  {
    guard let chain = (certificate.pair?.chain ?? certificate.files.first.flatMap(content))?.text,
      let identifier = SiteCertificate.identifier(ofChain: chain)
    else { return RenewalInformation() }
    // The invocation is not run, and only says how an order would reach the issuer.
    let invocation = try LegoInvocation(
      certificate, version: .four, in: directory, proxy: proxy, content: content)
    return try await invocation.withIssuer { try await $0.renewalInformation(forCertificate: identifier) }
  }

  private func attempt(_ certificate: CertificateState, content: (SecretID) -> SecretContent?)
    async throws(OrderFailure) -> (bundle: CertificateBundle, output: LegoOutput)
  {
    let scratch = "\(directory)/\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: scratch) }
    var secrets: [String] = []
    do {
      let program = try Self.program(in: searchPath)
      // lego 5 takes its options after `run`. Debian's build does not tell its version.
      let isFour = try await Self.output(of: program, ["--help"]).contains("--domains")
      let invocation = try LegoInvocation(
        certificate, version: isFour ? .four : .five, in: scratch, proxy: proxy, content: content)
      secrets = invocation.secrets
      let account = try AccountKey(of: certificate)
      let (key, request) = try SiteCertificate.request(for: invocation.domains)
      let limit = certificate.specification.orderLimitMilliseconds
      let result: (isSuccess: Bool, output: LegoOutput)
      do {
        result = try await withDeadline(.milliseconds(limit)) {
          try await run(program, invocation, as: account, request: request, in: scratch)
        }
      } catch is DeadlineExceeded {
        // Newer versions of lego sleep for the time in `Retry-After`.
        let failure = OrderFailure("lego did not finish within \(DurationText(milliseconds: limit))")
        throw await complete(failure, of: invocation, as: account, isThrottled: true)
      }
      guard result.isSuccess else { throw await failure(in: result.output, of: invocation, as: account) }
      let chain = try String(contentsOfFile: "\(scratch)/\(LegoInvocation.chainFile)", encoding: .utf8)
      let bundle = try SiteCertificate.verify(
        chain: chain, key: key, for: invocation.domains, from: invocation.directory)
      return (bundle, result.output)
    } catch {
      throw error as? OrderFailure ?? OrderFailure(output: "lego: \(error)", secrets: secrets)
    }
  }

  private func failure(in output: LegoOutput, of invocation: LegoInvocation, as account: AccountKey) async
    -> OrderFailure
  {
    var failure = OrderFailure(output: output.error, secrets: invocation.secrets)
    failure.rejection.domains = output.failed(among: invocation.domains)
    guard output.isThrottled || output.isUnauthorized && failure.rejection.domains.isEmpty else {
      return failure
    }
    return await complete(failure, of: invocation, as: account, isThrottled: output.isThrottled)
  }

  /// Repeats the refused request, because lego does not show `Retry-After`, and because its output, which quotes DNS
  /// providers, must not be able to close an account that other stacks use.
  private func complete(
    _ failure: OrderFailure, of invocation: LegoInvocation, as account: AccountKey, isThrottled: Bool
  ) async -> OrderFailure {
    var failure = failure
    do {
      _ = try await invocation.withIssuer {
        try await $0.register(
          account, email: invocation.email, ordering: isThrottled ? invocation.domains : nil)
      }
    } catch {
      failure.rejection.retryAfterMilliseconds = error.rejection.retryAfterMilliseconds
      failure.rejection.closedAccount = error.rejection.closedAccount
    }
    return failure
  }

  private func run(
    _ program: String, _ invocation: LegoInvocation, as account: AccountKey, request: SecretContent,
    in scratch: String
  ) async throws -> (isSuccess: Bool, output: LegoOutput) {
    let accountFile = "\(scratch)/\(invocation.accountFile)"
    return try await registrations.inTurn(
      for: account.thumbprint, order: scratch, isRegistered: { access(accountFile, F_OK) == 0 },
      {
        var files = invocation.files
        files[LegoInvocation.requestFile] = request
        if invocation.version == .five || invocation.email.isEmpty {
          let url = try await invocation.withIssuer {
            try await $0.register(account, email: invocation.email)
          }
          files[invocation.accountFile] = try invocation.registration(at: url)
        }
        try write(files, in: scratch)
        return try await launch(program, invocation, in: scratch)
      })
  }

  private func write(_ files: [String: SecretContent], in scratch: String) throws {
    mkdir(directory, 0o711)
    chmod(directory, 0o711)
    var created = [scratch]
    guard mkdir(scratch, 0o700) == 0 else {
      throw OrderFailure("\(scratch) cannot be created: \(String(cString: strerror(errno)))")
    }
    for (name, content) in files {
      var path = scratch
      for part in name.split(separator: "/").dropLast() {
        path += "/\(part)"
        if mkdir(path, 0o700) == 0 { created.append(path) }
      }
      try Data(content.bytes).write(to: URL(fileURLWithPath: "\(scratch)/\(name)"))
      created.append("\(scratch)/\(name)")
    }
    guard geteuid() == 0 else { return }
    // The top directory goes last: until then nobody else can put a link into it.
    for path in created.reversed() where chown(path, Self.user, Self.user) != 0 {
      throw OrderFailure("the owner of \(path) cannot be set: \(String(cString: strerror(errno)))")
    }
  }

  private func launch(_ program: String, _ invocation: LegoInvocation, in scratch: String) async throws
    -> (isSuccess: Bool, output: LegoOutput)
  {
    var lego = Program([program] + invocation.arguments, environment: invocation.environment, in: scratch)
    if geteuid() == 0 { lego.user = (Self.user, Self.user) }
    lego.forbidsNewPrivileges = true
    let ending = try await lego.run(outputLimit: 4 << 20, errorLimit: 4 << 20)
    // lego 5 logs to its standard output, where lego 4 only advises a backup.
    let log = (invocation.version == .five ? ending.text : "") + ending.error
    return (ending.code == 0, LegoOutput(log))
  }

  private static func program(in searchPath: String) throws -> String {
    guard let found = Program.find("lego", in: searchPath, fallback: "/usr/bin") else { throw missing }
    return found
  }

  private static func output(of program: String, _ arguments: [String]) async throws -> String {
    try await Program([program] + arguments).run(outputLimit: 1 << 20).text
  }
}
