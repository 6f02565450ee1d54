import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation
import Support

struct Init: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Starts a new cluster on this machine.",
    discussion: """
      Creates the certificate authority, the first admin's directory, and this manager's configuration for \
      the Docker, Postgres, HAProxy and Varnish that it finds. Then it starts tercetd, enables the cluster \
      network, and prints the commands for two more managers. The cluster works without them. Run it as root; \
      `machine add` does the same over ssh.

      Example:
        tercet init --cluster shop --zone a
      """)

  @Option(help: "The cluster's name; eight hexadecimal digits are added to make it unique.")
  var cluster: String

  @OptionGroup var node: NodeOptions

  @Option(name: .customLong("operator"), help: "The name of the first admin.")
  var operatorName = "admin"

  @Option(
    help: ArgumentHelp(
      "The admin's directory; otherwise TERCET_HOME, otherwise ~/.tercet.", valueName: "directory"))
  var home: String?

  @Flag(help: "Print JSON.")
  var json = false

  @concurrent
  func run() async throws {
    let home = OperatorHome.find(home)
    var report = try await write(home)
    report.started = try await node.start()
    if report.started {
      let client = try OperatorClient(try home.read())
      report.tokens = try await tokens(from: client)
      if report.network != nil { await awaitNetwork(client) }
    }
    guard !json else { return Terminal.standardOutput.line(JSON.text(report)) }
    let next =
      report.tokens.map { tokens in
        "To grow to three machines, run one of these on each of the others within an hour; add --witness on one that\n"
          + "is to run no tasks or databases. Later, `tercet token create manager` prints new ones.\n\n"
          + tokens.map { "  tercet join \($0) --zone ZONE" }.joined(separator: "\n")
      }
      ?? "Start it with `\(node.startAdvice)`. Then `tercet token create manager` prints a token for another machine."
    Terminal.standardOutput.line(
      """
      \(report.text)

      \(operatorName)'s certificate is in \(home.path). Move \(node.directory)/authority/ to a safe place once the cluster
      runs: it opens exports and renews expired certificates.

      \(next)
      """)
  }

  private func write(_ home: OperatorHome) async throws -> SetupReport {
    let identity = "\(cluster)-\(randomSecret().prefix(8))"
    let authority = try Authority.create(cluster: identity)
    let admin = try authority.issueOperator(name: operatorName)
    let own = try node.prepare(toward: nil)
    let authorityPath = node.directory + "/authority"
    try NewFiles.prepare(authorityPath, for: ["authority.pem", "authority.key"], remedy: "move it away")
    try home.prepare()
    let varnish = node.varnish ? try await VarnishSetup.onThisMachine() : nil
    do throws(VarnishSetup.Problem) { try await varnish?.apply(restarts: !node.noStart) } catch {
      throw VarnishSetup.failure(error.text)
    }
    let programs = node.detect(own, isWorker: false, varnish: varnish)
    let member = own.member(id: 1)
    var configuration = DaemonConfigurationText(
      cluster: identity, node: member, membership: .foundingManager, managers: [member],
      dataDirectory: node.dataDirectory)
    configuration.authorityKey = "authority/authority.key"
    // The network takes HAProxy over, and one that serves a site must wait for its migration.
    let managed = programs.filter { $0.section != nil }.map(\.program)
    if managed.contains("Docker"), managed.contains("HAProxy"), !LocalPrograms.onThisMachine.hasBusyHAProxy {
      configuration.initialNetwork = .forThisMachine(at: node.bound(own.address))
    } else {
      StandardError.line(
        "tercet: the cluster network needs Docker and an unused HAProxy, so it waits for `tercet network enable`"
      )
    }
    var files = NewFiles()
    try files.addAuthority(authority, in: authorityPath)
    files.addOperator(
      .init(cluster: identity, operatorName: operatorName, managers: [member.operatorsEndpoint]), admin,
      in: home.path)
    try files.addManager(
      node.completed(configuration, with: programs), from: authority, validity: .years(1), in: node.directory)
    try files.write()
    return SetupReport(
      cluster: identity, role: "manager", name: own.name, zone: own.zone, address: own.address,
      directory: node.directory, programs: programs,
      firewall: HostFirewall(on: .onThisMachine, programs: programs), network: configuration.initialNetwork)
  }

  /// A deploy that follows at once needs it. The cluster exists by now, so a failure is only a warning.
  private func awaitNetwork(_ client: OperatorClient) async {
    do {
      _ = try await NetworkCommand.Enable.waitUntilActive(
        client, limit: TimeLimit(duration: .seconds(60), description: "1m"), detach: false, isSilent: true)
    } catch {
      StandardError.line("tercet: warning: \((error as? CommandFailure)?.message ?? "\(error)")")
    }
  }

  /// The new manager needs a moment to elect itself and to store the authority's key.
  private func tokens(from client: OperatorClient) async throws -> [String] {
    var tokens: [String] = []
    do {
      try await retry(every: .milliseconds(250), within: .seconds(60)) {
        while tokens.count < 2 {
          tokens.append(try await client.createToken(TokenRequest(.manager, seconds: 3_600)).token)
        }
      } while: { _ in
        true
      }
    } catch let error as ClientError {
      throw CommandFailure(
        .unfinished,
        "tercetd runs, but makes no tokens: \(error)\nsee `journalctl -u tercetd`, then run `tercet token create manager`"
      )
    }
    return tokens
  }
}
