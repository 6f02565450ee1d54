import Cluster
import Foundation
import ProgramRunner
import Support

/// The operator's registry logins, found as Docker's CLI finds them: in `credHelpers`, `credsStore` or `auths`.
/// No error quotes the file or a helper's output.
struct DockerLogins {
  let file: String
  private let configuration: Configuration
  private let searchPath: String

  private struct Configuration: Decodable {
    struct Entry: Decodable {
      /// `user:password` in base64.
      var auth: String?
      var identitytoken: String?
    }

    var auths: [String: Entry]?
    var credsStore: String?
    var credHelpers: [String: String]?
  }

  /// - Throws: `CommandFailure` if the file exists and cannot be read.
  init(environment: [String: String]) throws {
    let directory = environment["DOCKER_CONFIG"].flatMap { $0.isEmpty ? nil : $0 }
    file = (directory ?? "\(environment["HOME"] ?? NSHomeDirectory())/.docker") + "/config.json"
    searchPath = environment["PATH"] ?? ""
    guard FileManager.default.fileExists(atPath: file) else {
      configuration = Configuration()
      return
    }
    guard let data = FileManager.default.contents(atPath: file),
      let configuration = data.isEmpty
        ? Configuration() : try? JSONDecoder().decode(Configuration.self, from: data)
    else { throw CommandFailure(.error, "\(file) cannot be read as Docker's configuration; repair it") }
    self.configuration = configuration
  }

  /// - Parameter registry: as `ImageName.registry`.
  /// - Throws: `CommandFailure` if a credential helper is missing or fails.
  func login(for registry: String) async throws -> RegistryLogin? {
    if let helper = Self.value(for: registry, in: configuration.credHelpers) ?? configuration.credsStore,
      !helper.isEmpty
    {
      return try await ask("docker-credential-\(helper)", for: registry)
    }
    guard let entry = Self.value(for: registry, in: configuration.auths) else { return nil }
    if let token = entry.identitytoken, !token.isEmpty {
      return RegistryLogin(registry: registry, username: "", secret: token)
    }
    guard let auth = entry.auth, !auth.isEmpty else { return nil }
    guard let text = Data(base64Encoded: auth).map({ String(decoding: $0, as: UTF8.self) }),
      let colon = text.firstIndex(of: ":")
    else {
      throw CommandFailure(.error, "\(file): the login for \(registry) is damaged; run `docker login` again")
    }
    return RegistryLogin(
      registry: registry, username: String(text[..<colon]), secret: String(text[colon...].dropFirst()))
  }

  /// Older versions of Docker wrote URLs as keys.
  private static func value<Value>(for registry: String, in table: [String: Value]?) -> Value? {
    func host(_ key: String) -> Substring {
      key.trimmingPrefix("https://").trimmingPrefix("http://").prefix { $0 != "/" }
    }
    return table?[registry]
      ?? table?.sorted { $0.key < $1.key }.first { host($0.key) == host(registry) }?.value
  }

  private struct HelperAnswer: Decodable {
    var username: String
    var secret: String

    enum CodingKeys: String, CodingKey {
      case username = "Username"
      case secret = "Secret"
    }
  }

  /// The protocol of docker-credential-helpers: the registry on standard input, JSON on standard output.
  private func ask(_ helper: String, for registry: String) async throws -> RegistryLogin? {
    let candidates = searchPath.split(separator: ":").map { "\($0)/\(helper)" }
    guard let path = candidates.first(where: FileManager.default.isExecutableFile) else {
      throw CommandFailure(.error, "\(file) names the credential helper \(helper), which is not on your PATH")
    }
    let failure = CommandFailure(
      .error, "\(helper) gave no login for \(registry); see why with `echo \(registry) | \(helper) get`")
    // A helper may ask for a passphrase.
    let ending = try await withDeadline(.seconds(120), throwing: failure) {
      do {
        return try await Program([path, "get"]).run(input: Array(registry.utf8), outputLimit: 1 << 20)
      } catch { throw failure }
    }
    if ending.code != 0, ending.text.contains("credentials not found") { return nil }
    guard ending.code == 0,
      let answer = try? JSONDecoder().decode(HelperAnswer.self, from: Data(ending.output))
    else {
      throw failure
    }
    guard !answer.secret.isEmpty else { return nil }
    return RegistryLogin(
      registry: registry, username: answer.username == "<token>" ? "" : answer.username, secret: answer.secret
    )
  }
}
