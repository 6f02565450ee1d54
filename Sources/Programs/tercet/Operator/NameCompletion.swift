import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Support

/// Gives the shell the names of the cluster's stacks, services, databases and nodes.
///
/// The status is read before the parser runs. The parser's own asynchronous completions would rule out the synchronous
/// parsing that the synonyms need.
enum NameCompletion {
  /// The cluster's status, or nil unless the shell asks for completions and a manager has answered.
  @TaskLocal static var status: ClusterStatus?

  /// The shell is blocked meanwhile.
  private static let patience = Swift.Duration.seconds(2)

  /// The cluster's status, or nil for an ordinary command line, and after any error: a message would garble
  /// the line that is being typed.
  static func status(for arguments: [String]) async -> ClusterStatus? {
    guard arguments.first == "---completion" else { return nil }
    let home = OperatorHome.find(home(in: arguments))
    guard var configuration = try? home.read() else { return nil }
    configuration.gateways = SSHGateways.known(in: home, mayLogIn: false)
    guard let client = try? OperatorClient(configuration) else { return nil }
    return try? await withDeadline(patience) { try await client.status() }
  }

  /// The value of `--home`. The shell passes the words unexpanded, and bash splits them at `=`.
  static func home(in words: [String]) -> String? {
    let parts = words.flatMap { $0.hasPrefix("--home=") ? ["--home", String($0.dropFirst(7))] : [$0] }
    guard let place = parts.lastIndex(of: "--home") else { return nil }
    return parts[place...].dropFirst().first { $0 != "=" }.map { NSString(string: $0).expandingTildeInPath }
  }

  static func names(of kinds: [NameKind], startingWith prefix: String) -> [String] {
    guard let status else { return [] }
    // Bash expands the words that it gets, so only those of plain characters pass.
    return kinds.flatMap { $0.names(in: status) }.filter { name in
      name.hasPrefix(prefix) && name.split(separator: "/").allSatisfy { isValidName(String($0)) }
    }
  }
}

extension CompletionKind {
  static func names(_ kinds: NameKind...) -> CompletionKind {
    .custom { _, _, prefix in NameCompletion.names(of: kinds, startingWith: prefix) }
  }

  /// The completion for a service that is followed by a program's own words.
  static var leadingService: CompletionKind {
    .custom { words, position, prefix in
      let services = NameCompletion.names(of: [.service], startingWith: "")
      return words.prefix(position).contains(where: services.contains)
        ? [] : services.filter { $0.hasPrefix(prefix) }
    }
  }
}
