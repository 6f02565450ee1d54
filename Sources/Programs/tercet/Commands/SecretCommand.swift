import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import StackFile

/// Tells `tercet secret` from `tercet config`, which work alike.
protocol SecretNamespace: Sendable {
  static var kind: SecretID.Kind { get }
}

struct SecretCommand: AsyncParsableCommand, SecretNamespace {
  static let kind = SecretID.Kind.secret
  static let configuration = CommandConfiguration(
    commandName: "secret", abstract: "Manages secrets, which stack files declare as `external`.",
    discussion: """
      Examples:
        tercet secret create smtp_password password.txt
        tercet secret create smtp_password - --replace
        tercet secret ls
      """,
    subcommands: [ListSecrets<Self>.self, CreateSecret<Self>.self, RemoveSecrets<Self>.self],
    defaultSubcommand: ListSecrets<Self>.self)
}

struct ConfigCommand: AsyncParsableCommand, SecretNamespace {
  static let kind = SecretID.Kind.config
  static let configuration = CommandConfiguration(
    commandName: "config", abstract: "Manages configs, which stack files declare as `external`.",
    discussion: """
      Examples:
        tercet config create site_vcl default.vcl
        tercet config ls
      """,
    subcommands: [ListSecrets<Self>.self, CreateSecret<Self>.self, RemoveSecrets<Self>.self],
    defaultSubcommand: ListSecrets<Self>.self)
}

struct ListSecrets<Namespace: SecretNamespace>: ClusterCommand {
  static var configuration: CommandConfiguration {
    CommandConfiguration(
      commandName: "ls", abstract: "Lists the \(Namespace.kind.rawValue)s and their users.")
  }

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    var entries = try await client.secrets().secrets.filter { $0.kind == Namespace.kind }
    for place in entries.indices { entries[place].version = nil }
    var table = TextTable(["name", "bytes", "stack", "updated", "used by"])
    for entry in entries {
      let users =
        entry.services + entry.databases.map { "database \($0)" }
        + (entry.volumes ?? []).map { "volume \($0)" }
      table.add([
        entry.name, "\(entry.bytes)", entry.stack ?? "-",
        String(ClockTime.text(entry.updatedMilliseconds).dropLast(4)),
        users.isEmpty ? "-" : users.joined(separator: ", "),
      ])
    }
    cluster.show(entries, or: table.text)
  }
}

struct CreateSecret<Namespace: SecretNamespace>: ClusterCommand {
  static var configuration: CommandConfiguration {
    CommandConfiguration(
      commandName: "create", abstract: "Stores a file of at most 1 MiB as a \(Namespace.kind.rawValue).",
      discussion: """
        With --replace, the services that use it are updated, and the command waits for them. Exit codes: 3 when a \
        service was rolled back to the old content, 4 when the update was not finished in time.
        """)
  }

  @Argument(help: "The name that stack files use.")
  var name: String
  @Argument(help: "The file with the content, or - for standard input.", completion: .file())
  var file: String
  @Flag(help: "Change the content if the name exists.")
  var replace = false
  @Option(help: "With golang, each task gets the content rendered as a template.")
  var templateDriver: String?

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  private var id: SecretID { SecretID(Namespace.kind, name) }

  func validate() throws {
    if let error = id.error { throw ValidationError(error) }
    guard templateDriver ?? "golang" == "golang" else {
      throw ValidationError("the only --template-driver is golang")
    }
  }

  func run(with client: OperatorClient) async throws {
    let secret = SecretDefinition(id, content: try content(), isTemplate: templateDriver != nil)
    let known = try await client.secrets()[id]
    let users = known?.services ?? []
    var change = Change(client: client, cluster: cluster, waiting: waiting)
    if replace, let known, known.version != secret.version, !known.databases.isEmpty {
      await warnOfPasswords(in: known.databases, client)
      let working = ((try? await client.status())?.databases ?? []).filter {
        $0.writable && $0.setupFailure == nil
      }
      change.sideEffects = await SideEffects(
        databases: working.map(\.name).filter(known.databases.contains), client)
    }
    try await change.make(
      .createSecret(secret, replaces: replace), interrupted: "the update continues; see `tercet ps`"
    ) { ServicesGoal(index: $0.index, names: $0.outcome == .unchanged ? [] : users) }
  }

  /// A deployer may not be allowed to read a database's stack, and then gets no warning.
  private func warnOfPasswords(in databases: [String], _ client: OperatorClient) async {
    for name in databases {
      let stack = try? await client.stack(named: client.status(isCurrent: true).database(named: name).stack)
      for login in stack?.databases.first(where: { $0.name == name })?.logins ?? []
      where login.passwordSecret == id.name {
        StandardError.line(
          "tercet: warning: \(login.name) in database \(name) gets a new password, and the former one stops working at "
            + "once. For a change without a failed request, see guide/databases.md in the manual.")
      }
    }
  }

  private func content() throws -> SecretContent {
    var bytes: [UInt8] = []
    do {
      let handle = try file == "-" ? .standardInput : FileHandle(forReadingFrom: URL(fileURLWithPath: file))
      while bytes.count <= SecretContent.maximumBytes, let part = try handle.read(upToCount: 65_536),
        !part.isEmpty
      {
        bytes += part
      }
    } catch {
      // The file is not named: people pass the secret itself here by mistake.
      throw CommandFailure(.error, "the file cannot be read; name a file, or - for standard input")
    }
    let content = SecretContent(bytes)
    if let error = content.error ?? (templateDriver == nil ? nil : content.templateError) {
      throw CommandFailure(.error, "nothing was changed: \(error)")
    }
    return content
  }
}

struct RemoveSecrets<Namespace: SecretNamespace>: ClusterCommand {
  static var configuration: CommandConfiguration {
    CommandConfiguration(
      commandName: "remove", abstract: "Removes \(Namespace.kind.rawValue)s that nothing uses.")
  }

  @Argument(help: ArgumentHelp("The names to remove.", valueName: "name"))
  var names: [String]

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    for id in names.map({ SecretID(Namespace.kind, $0) }) {
      try await cluster.submit(.removeSecret(id), with: client, saying: "removed \(id)")
    }
  }
}
