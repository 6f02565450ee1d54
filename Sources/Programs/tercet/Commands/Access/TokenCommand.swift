import APIClient
import APIDocuments
import ArgumentParser
import Foundation

struct TokenCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "token", abstract: "Manages the tokens with which machines join.",
    subcommands: [Create.self, List.self, Remove.self])

  enum Role: String, ExpressibleByArgument, CaseIterable {
    case manager, worker
  }

  struct Create: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "create",
      abstract: "Prints a token for `tercet join`. It works once.",
      discussion: """
        Examples:
          tercet token create worker
          tercet token create manager --replace b
        """)

    @Argument(help: "The role of the joining machine.")
    var role: Role

    @Option(
      help: ArgumentHelp("The manager to replace, with the same name and zone.", valueName: "name"))
    var replace: String?

    @OptionGroup var lifetime: TokenLifetime
    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      guard replace == nil || role == .manager else { throw ValidationError("--replace is for managers") }
    }

    func run(with client: OperatorClient) async throws {
      let request = TokenRequest(
        role == .manager ? .manager : .worker, seconds: lifetime.seconds, name: replace)
      lifetime.show(
        try await client.createToken(request), command: "tercet join TOKEN --zone ZONE", json: cluster.json)
    }
  }

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the tokens, without their secrets.")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let tokens = try await client.access().tokens
      guard !cluster.json else { return Terminal.standardOutput.line(JSON.text(tokens)) }
      var table = TextTable(["id", "for", "created by", "state"])
      for token in tokens {
        let end = Date(timeIntervalSince1970: Double(token.expiresMilliseconds) / 1_000)
        let state = token.used ? "used" : end <= Date() ? "expired" : "valid until \(end.ISO8601Format())"
        table.add([token.id, token.purpose, token.creator, state])
      }
      Terminal.standardOutput.line(table.text)
    }
  }

  struct Remove: ClusterCommand {
    static let configuration = CommandConfiguration(commandName: "remove", abstract: "Revokes a token.")

    @Argument(help: "The token's ID, from `tercet token ls`.")
    var id: String

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      // A whole token must not get into the log.
      guard id.count == 8 else {
        throw ValidationError("name the token by its id of 8 digits; see `tercet token ls`")
      }
    }

    func run(with client: OperatorClient) async throws {
      try await cluster.submit(.removeToken(id: id), with: client, saying: "token \(id) is removed")
    }
  }
}

struct TokenLifetime: ParsableArguments {
  @Option(help: ArgumentHelp("How long the token is valid, up to 30d.", valueName: "time"))
  var ttl = TimeLimit(duration: .seconds(3_600), description: "1h")

  var seconds: Int { Int(ttl.duration.components.seconds) }

  /// The token alone goes to standard output, for scripts.
  func show(_ reply: TokenReply, command: String, json: Bool) {
    Terminal.standardOutput.line(json ? JSON.text(reply) : reply.token)
    if !json { StandardError.line("Within \(ttl), run on the other machine: \(command)") }
  }
}

extension ClusterOptions {
  /// Submits an intent that needs no waiting, and prints the result.
  func submit(_ intent: OperatorIntent, with client: OperatorClient, saying sentence: String) async throws {
    let reply = try await client.submit(intent)
    Terminal.standardOutput.line(json ? JSON.text(reply) : sentence)
  }
}
