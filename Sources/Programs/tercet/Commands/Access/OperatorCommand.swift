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
      abstract: "Gives an operator a new certificate, valid for two years.",
      discussion: """
        With --role it prints a token for `tercet join` on the operator's machine, where the key is made. With \
        --authority and --output it writes the operator's directory instead; without --role that needs no running \
        cluster, and a new name is an admin.

        Examples:
          tercet operator add ben --role admin
          tercet operator add ci --role deployer --stack shop
          tercet operator add ben --authority shop/authority --output shop/ben
        """)

    @Argument(help: "The operator's name, as the history will show it.")
    var name: String

    @Option(help: "The role.")
    var role: RoleArgument?

    @OptionGroup var rights: DeployerOptions
    @OptionGroup var lifetime: TokenLifetime

    @Option(
      help: ArgumentHelp("The authority's directory, from `init` or `bootstrap`.", valueName: "directory"))
    var authority: String?

    @Option(help: ArgumentHelp("The directory to create; it must not exist.", valueName: "directory"))
    var output: String?

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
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
      let request = TokenRequest(.operator, seconds: lifetime.seconds, name: name, grant: grant)
      lifetime.show(
        try await cluster.client().createToken(request), command: "tercet join TOKEN", json: cluster.json)
    }

    private func write(_ grant: Grant?, from directory: String, to output: String) async throws {
      let known = try OperatorHome.find(cluster.home).read()
      try NewFiles.check(output: output)
      let authority = try Authority.read(from: directory, of: known.cluster)
      let credentials = try authority.issueOperator(name: name, needsRecord: grant != nil)
      let configuration = OperatorConfigurationText(
        cluster: known.cluster, operatorName: name, managers: known.managers)
      if let grant {
        let key = try CertificateDetails(pem: credentials.certificatePEM).key
        _ = try await cluster.client().submit(.grantOperator(.init(name: name, grant: grant, key: key)))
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
      commandName: "ls", abstract: "Lists the operators and their roles.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let list = try await client.access()
      guard !cluster.json else { return Terminal.standardOutput.line(JSON.text(list.operators)) }
      var table = TextTable(["operator", "role"])
      if !list.operators.contains(where: { $0.name == list.caller }) { table.add([list.caller, "admin"]) }
      for each in list.operators { table.add([each.name, each.revoked ? "revoked" : each.grant.summary]) }
      Terminal.standardOutput.line(
        table.text + "\n\nAny other name from `init`, `bootstrap` or `operator add --authority` is an admin.")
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
      abstract: "Revokes all certificates of an operator, and closes their connections.",
      discussion: """
        Unused tokens for and by the operator go too. `tercet operator add --role` issues a new certificate under the \
        same name; the revoked ones stay invalid.
        """)

    @Argument(help: "The operator's name.")
    var name: String

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await OperatorCommand.warnIfUnknown(name, client)
      try await cluster.submit(
        .revokeOperator(name), with: client, saying: "the certificates of \(name) are revoked")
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
