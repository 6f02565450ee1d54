import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation

struct OperatorCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "operator", abstract: "Adds operators, sets their roles and revokes their certificates.",
    subcommands: [Add.self, List.self, SetRole.self, Revoke.self])

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "add",
      abstract: "Gives an operator a new key, which lasts until it is revoked.",
      discussion: """
        With --role it prints a token for `tercet join` on the operator's machine, where the key is made. With \
        --authority and --output it writes the operator's directory instead; without --role that needs no running \
        cluster, and a new name is an admin, who is listed after the key's first use.

        Examples:
          tercet operator add ben --role admin
          tercet operator add ci --role deployer --stack shop
          tercet operator add eva --role viewer --expires 90d
          tercet operator add ben --authority shop/authority --output shop/ben
        """)

    @Argument(help: "The operator's name, as the history will show it.")
    var name: String

    @Option(help: "The role.")
    var role: RoleArgument?

    @Option(help: ArgumentHelp("When the key ends, up to 3650d from now.", valueName: "time"))
    var expires: TimeLimit?

    @OptionGroup var rights: DeployerOptions
    @OptionGroup var lifetime: TokenLifetime

    @Option(
      help: ArgumentHelp("The authority's directory, from `init` or `bootstrap`.", valueName: "directory"))
    var authority: String?

    @Option(help: ArgumentHelp("The directory to create; it must not exist.", valueName: "directory"))
    var output: String?

    @OptionGroup var cluster: ClusterOptions

    private var keySeconds: Int? { expires.map { Int($0.duration.components.seconds) } }

    func validate() throws {
      guard keySeconds.map(TokenRequest.possibleKeySeconds.contains) != false else {
        throw ValidationError("--expires takes up to 3650d; without it the key lasts until it is revoked")
      }
      guard (authority == nil) == (output == nil) else {
        throw ValidationError("--authority and --output go together")
      }
      guard role != nil || authority != nil else {
        throw ValidationError("name a --role, or give --authority and --output")
      }
      _ = try rights.grant(role ?? .admin)
    }

    @concurrent
    func run() async throws {
      let grant = try role.map(rights.grant)
      if let authority, let output { return try await write(grant, from: authority, to: output) }
      var request = TokenRequest(.operator, seconds: lifetime.seconds, name: name, grant: grant)
      request.keySeconds = keySeconds
      let reply = try await cluster.client().createToken(request)
      lifetime.show(reply, command: "tercet join TOKEN", json: cluster.json)
    }

    /// The managers check a token, but do not learn the end of a key that is made here until its first use.
    private func checkTemporaryKey(with grant: Grant) async throws {
      let operators = try await cluster.client().access().operators
      guard let known = operators.first(where: { $0.name == name && !$0.revoked }) else { return }
      let hasKeys = !(known.keys ?? []).isEmpty || (known.certificates ?? []).contains { !$0.revoked }
      if let reason = grant.refusal(ofTemporaryKeyFor: name, withRole: known.grant, hasKeys: hasKeys) {
        throw CommandFailure(.error, "nothing was changed: \(reason)")
      }
    }

    private func write(_ grant: Grant?, from directory: String, to output: String) async throws {
      var known = try OperatorHome.find(cluster.home).read()
      try NewFiles.check(output: output)
      let authority = try Authority.read(from: directory, of: known.cluster)
      if let grant, expires != nil { try await checkTemporaryKey(with: grant) }
      let credentials = try authority.issueOperator(
        name: name, validity: keySeconds.map(Validity.seconds) ?? .untilRevoked, needsRecord: grant != nil)
      let configuration = OperatorConfigurationText(
        cluster: known.cluster, operatorName: name, managers: known.managers)
      if let grant {
        let key = try CertificateDetails(pem: credentials.certificatePEM).key
        _ = try await cluster.client().submit(.grantOperator(.init(name: name, grant: grant, key: key)))
        // The cluster learns a key's end from its first request. If this one fails, the operator's own will do.
        known.certificatePEM = credentials.certificatePEM
        known.keyPEM = credentials.keyPEM
        _ = try? await OperatorClient(known, beginningWith: cluster.manager).status()
      }
      var files = NewFiles()
      files.addOperator(configuration, credentials)
      try files.write(output: output)
      cluster.show(
        ["name": name, "directory": output],
        or: "\(output)/ is \(name)'s: copy it to ~/.tercet/ on \(name)'s machine, and delete it here")
    }
  }

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the operators, their roles, and their keys with their ends.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let list = try await client.access()
      guard !cluster.json else { return Terminal.standardOutput.line(JSON.text(list.operators)) }
      var table = TextTable(["operator", "role", "key", "first seen", "ends"])
      if !list.operators.contains(where: { $0.name == list.caller }) {
        table.add([list.caller, "admin", "-", "-", "-"])
      }
      for each in list.operators {
        let keys = (each.certificates ?? []).map {
          [$0.id, $0.listedMilliseconds.map(Self.time) ?? "-", Self.end(of: $0)]
        }
        for key in keys.isEmpty ? [["-", "-", "-"]] : keys {
          table.add([each.name, each.revoked ? "revoked" : each.grant.summary] + key)
        }
      }
      Terminal.standardOutput.line(
        table.text + "\n\nA key that was made with the authority's directory is listed after its first use.")
    }

    private static func end(of key: AccessList.Certificate) -> String {
      guard !key.revoked else { return "revoked" }
      guard let end = key.expiresMilliseconds else { return "unknown until its next use" }
      guard key.untilRevoked != true else { return "with the authority, \(time(end).prefix(10))" }
      return (end < TimeArgument.nowMilliseconds ? "expired " : "") + time(end)
    }

    private static func time(_ milliseconds: Int64) -> String {
      Date(timeIntervalSince1970: Double(milliseconds) / 1_000).ISO8601Format()
    }
  }

  struct SetRole: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "role", abstract: "Changes an operator's role, for all certificates of that name.",
      discussion: """
        A manager's user of that name gets the role at Tercet's Docker socket, and needs no certificate.

        Example:
          tercet operator role ci deployer --stack shop --stack blog
        """)

    @Argument(help: "The operator's name.")
    var name: String

    @Argument(help: "The role.")
    var role: RoleArgument

    @OptionGroup var rights: DeployerOptions
    @OptionGroup var cluster: ClusterOptions

    func validate() throws { _ = try rights.grant(role) }

    func run(with client: OperatorClient) async throws {
      let grant = try rights.grant(role)
      try await OperatorCommand.warnIfUnknown(name, client)
      try await cluster.submit(
        .grantOperator(.init(name: name, grant: grant, key: nil)), with: client,
        saying: "\(name) is \(grant.summary)")
    }
  }

  struct Revoke: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "revoke",
      abstract: "Revokes all keys of an operator or one of them, and closes their connections.",
      discussion: """
        Unused tokens for and by the operator go too. `tercet operator add --role` issues a new certificate under the \
        same name; the revoked ones stay invalid. With --key, the other keys in `tercet operator ls` stay valid.

        Examples:
          tercet operator revoke ben
          tercet operator revoke ci --key 3f9a1c07be52
        """)

    @Argument(help: "The operator's name.")
    var name: String

    @Option(help: ArgumentHelp("Revoke only this key, from `tercet operator ls`.", valueName: "id"))
    var key: String?

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      if let key { return try await revoke(key, with: client) }
      try await OperatorCommand.warnIfUnknown(name, client)
      try await cluster.submit(
        .revokeOperator(name), with: client, saying: "the certificates of \(name) are revoked")
    }

    private func revoke(_ id: String, with client: OperatorClient) async throws {
      let listed = try await client.access().operators.first { $0.name == name }?.certificates ?? []
      guard let key = listed.first(where: { $0.id == id || $0.fingerprint == id }) else {
        throw CommandFailure(
          .error, "nothing was changed: operator \(name) has no key \(id) in `tercet operator ls`")
      }
      try await cluster.submit(
        .revokeKey(operator: name, fingerprint: key.fingerprint), with: client,
        saying: "key \(key.id) of \(name) is revoked")
    }
  }

  /// The cluster does not know all certificates, so a mistyped name is only a warning.
  private static func warnIfUnknown(_ name: String, _ client: OperatorClient) async throws {
    guard try await !client.access().operators.contains(where: { $0.name == name }),
      try await !client.history().records.contains(where: { $0.origin == "operator/\(name)" })
    else { return }
    StandardError.line(
      "tercet: warning: the cluster has no record of an operator \(name); check the spelling")
  }
}

struct DeployerOptions: ParsableArguments {
  @Option(
    name: .customLong("stack"), help: ArgumentHelp("A deployer's stack; may be repeated.", valueName: "name"))
  var stacks: [String] = []

  @Flag(help: "Let a deployer use host mounts and added privileges, which amounts to root on the nodes.")
  var privileged = false

  func grant(_ argument: RoleArgument) throws -> Grant {
    let grant = Grant(argument.role, stacks: Set(stacks).sorted(), isPrivileged: privileged)
    if let error = grant.error { throw ValidationError("\(error); see --stack and --privileged") }
    return grant
  }
}

struct RoleArgument: ExpressibleByArgument {
  let role: Grant.Role

  static let admin = RoleArgument(role: .admin)
  static var allValueStrings: [String] { Grant.Role.allCases.map(\.rawValue) }
}

extension RoleArgument {
  init?(argument: String) {
    guard let role = Grant.Role(rawValue: argument) else { return nil }
    self.role = role
  }
}
