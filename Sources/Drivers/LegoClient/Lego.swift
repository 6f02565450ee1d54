// LegoClient: orders certificates from an ACME issuer by running lego.

package import Cluster
import Foundation
import Subprocess
import Support
import SystemPackage

/// Runs lego once for each order. It keeps nothing between orders: the account's key comes from the log.
package struct Lego: Sendable {
  /// lego runs as this user and group if the daemon is root. No account has the number, which neither Debian nor
  /// systemd assigns, so lego can read only public files and no other process can read its environment.
  private static let user = 61_080
  /// Some DNS providers need many minutes.
  private static let timeLimit = Swift.Duration.seconds(1_800)
  private static let missing = OrderFailure(
    "lego is not installed; run `apt-get install lego` on every manager")

  /// Holds a directory for each running order.
  private let directory: String

  package init(directory: String) { self.directory = directory }

  /// Removes the keys that a killed daemon has left.
  package func removeOrphans() { try? FileManager.default.removeItem(atPath: directory) }

  /// Such as `4.9.1-1`.
  package static func version() async throws -> String {
    let words = try await output(of: try program(), ["--version"]).split(separator: " ")
    if words.count > 2, words[2].contains(where: \.isNumber) { return String(words[2]) }
    // Debian's build calls itself `dev`.
    return (try? await output(of: "/usr/bin/dpkg-query", ["--show", "--showformat=${Version}", "lego"])) ?? ""
  }

  /// - Parameter content: gives the secrets and the config that the certificate names.
  package func order(_ certificate: CertificateState, content: (SecretID) -> SecretContent?)
    async throws(OrderFailure) -> CertificateBundle
  {
    let scratch = "\(directory)/\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: scratch) }
    let invocation = try LegoInvocation(certificate, in: scratch, content: content)
    let files: (chain: String, key: String)
    do {
      let program = try Self.program()
      // lego 5 takes its options after `run`, and replaces an account key that it has not registered itself.
      guard try await Self.output(of: program, ["--help"]).contains("--domains") else {
        throw OrderFailure("this version of lego is not supported; install lego 4, as Debian has it")
      }
      try write(invocation.files, in: scratch)
      try await run(program, invocation, in: scratch)
      files = (
        try String(contentsOfFile: invocation.result + ".crt", encoding: .utf8),
        try String(contentsOfFile: invocation.result + ".key", encoding: .utf8)
      )
    } catch {
      throw error as? OrderFailure ?? OrderFailure(output: "lego: \(error)", secrets: invocation.secrets)
    }
    return try SiteCertificate.verify(chain: files.chain, key: files.key, for: certificate.specification)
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
    for path in created.reversed() where chown(path, uid_t(Self.user), gid_t(Self.user)) != 0 {
      throw OrderFailure("the owner of \(path) cannot be set: \(String(cString: strerror(errno)))")
    }
  }

  private func run(_ program: String, _ invocation: LegoInvocation, in scratch: String) async throws {
    let user = ["--reuid", "\(Self.user)", "--regid", "\(Self.user)", "--clear-groups"]
    let arguments = (geteuid() == 0 ? user : []) + ["--no-new-privs", "--", program] + invocation.arguments
    try await withDeadline(Self.timeLimit, throwing: OrderFailure("lego did not finish within 30 minutes")) {
      var variables: [Environment.Key: String] = [:]
      for (name, value) in invocation.environment { variables[Environment.Key(stringLiteral: name)] = value }
      let result = try await Subprocess.run(
        .path("/usr/bin/setpriv"), arguments: Arguments(arguments), environment: .custom(variables),
        workingDirectory: FilePath(scratch), output: .discarded, error: .string(limit: 4 << 20))
      guard !result.terminationStatus.isSuccess else { return }
      throw OrderFailure(output: result.standardError, secrets: invocation.secrets)
    }
  }

  private static func program() throws -> String {
    let path = (ProcessInfo.processInfo.environment["PATH"] ?? "") + ":/usr/bin"
    let candidates = path.split(separator: ":").filter { $0.hasPrefix("/") }.map { "\($0)/lego" }
    guard let found = candidates.first(where: { FileManager.default.isExecutableFile(atPath: $0) }) else {
      throw missing
    }
    return found
  }

  private static func output(of program: String, _ arguments: [String]) async throws -> String {
    try await Subprocess.run(
      .path(FilePath(program)), arguments: Arguments(arguments), output: .string(limit: 1 << 20)
    ).standardOutput
  }
}
