import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation
import Support

struct Join: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "join",
    abstract: "Joins a cluster with a token, as a manager, a worker or an operator.",
    discussion: """
      The token determines the role. The private key is generated here and never leaves this machine. For a \
      node, run it as root: it writes the configuration for the Docker, Postgres, HAProxy and Varnish that \
      it finds, starts tercetd, and waits until the cluster has admitted the node. An operator's token for \
      the name that the directory has already replaces its key.

      Examples:
        tercet join TOKEN --zone b
        tercet join TOKEN --zone c --witness
        tercet join - < token.txt
      """)

  @Argument(help: "From `tercet token create` or `tercet operator add`; - reads it from standard input.")
  var token: String

  @OptionGroup var node: NodeOptions

  @Option(
    help: ArgumentHelp(
      "An operator's directory; otherwise TERCET_HOME, otherwise ~/.tercet.", valueName: "directory"))
  var home: String?

  @Option(help: ArgumentHelp("How long to wait for the cluster.", valueName: "time"))
  var timeout = TimeLimit(duration: .seconds(120), description: "2m")

  @Flag(help: "Print JSON.")
  var json = false

  @concurrent
  func run() async throws {
    let text = (token == "-" ? readLine() ?? "" : token).trimmingCharacters(in: .whitespacesAndNewlines)
    guard let token = TokenText(text) else {
      throw CommandFailure(.error, "that is not a complete token; a token begins with tercet1_")
    }
    guard token.kind != .operator || !node.varnish else {
      throw ValidationError("--varnish is for a node, and this is an operator's token")
    }
    let home = OperatorHome.find(home)
    let report =
      token.kind == .operator
      ? try await Self.joinOperator(token, home, through: SSHGateways.known(in: home), within: timeout)
      : try await joinNode(token)
    let advice = report.started || token.kind == .operator ? "" : "\n\nStart it with `\(node.startAdvice)`."
    Terminal.standardOutput.line(json ? JSON.text(report) : report.text + advice)
    Foundation.exit(0)
  }

  /// Writes an operator's directory, or replaces its key.
  ///
  /// - Throws: `ClientError`, `CommandFailure`.
  @discardableResult
  static func joinOperator(
    _ token: TokenText, _ home: OperatorHome, through gateways: SSHGateways?, within timeout: TimeLimit
  ) async throws
    -> SetupReport
  {
    if let old = (try? home.read()).flatMap(OwnKey.init) {
      return try await renew(old, in: home, with: token, through: gateways, within: timeout)
    }
    try home.prepare()
    let key = KeyPair()
    let (reply, credentials) = try await redeem(token, key, node: nil, through: gateways, within: timeout)
    var files = NewFiles()
    files.addOperator(
      .init(cluster: reply.cluster, operatorName: reply.name, managers: reply.endpoints), credentials,
      in: home.path)
    try files.write()
    return SetupReport(cluster: reply.cluster, role: "operator", name: reply.name, directory: home.path)
  }

  private func joinNode(_ token: TokenText) async throws -> SetupReport {
    let isWorker = token.kind == .worker
    guard !isWorker || !node.witness else {
      throw ValidationError("a worker does not vote, and cannot be a witness")
    }
    let own = try node.prepare(toward: token.managers.first?.address)
    if isWorker, !LocalPrograms.onThisMachine.hasDocker {
      throw CommandFailure(
        .error, "nothing was changed: a worker needs a running Docker (apt install docker.io haproxy)")
    }
    var varnish = node.varnish ? try await VarnishSetup.onThisMachine() : nil
    let key = KeyPair()
    let postgresKey = KeyPair()
    let (reply, credentials) = try await Self.redeem(
      token, key,
      node: .init(
        name: own.name, zone: own.zone, address: own.address,
        postgresKey: isWorker ? nil : postgresKey.publicKeyPEM), within: timeout)
    guard let id = reply.id else { throw CommandFailure(.error, "the manager has given this node no ID") }
    // Only now, so that a bad token leaves Varnish alone. The token is spent, so a failure must not end the join.
    do throws(VarnishSetup.Problem) { try await varnish?.apply(restarts: !node.noStart) } catch {
      StandardError.line("tercet: warning: Varnish stays as it was, and is not managed: \(error.text)")
      varnish = nil
    }
    let programs = node.detect(own, isWorker: isWorker, varnish: varnish)
    let configuration = DaemonConfigurationText(
      cluster: reply.cluster, node: own.member(id: id), membership: isWorker ? .worker : .joiningManager,
      managers: reply.managers, dataDirectory: node.dataDirectory)
    var files = NewFiles()
    if let certificate = reply.postgresCertificate {
      files.addPostgres(certificate: certificate, key: postgresKey.keyPEM, in: node.directory)
    }
    files.addNode(node.completed(configuration, with: programs), credentials, in: node.directory)
    try files.write()
    let started = try await node.start()
    let firewall = HostFirewall(on: .onThisMachine, programs: programs)
    if started { try await awaitMembership(reply, credentials, firewall) }
    return SetupReport(
      cluster: reply.cluster, role: token.kind.rawValue, name: own.name, zone: own.zone, address: own.address,
      directory: node.directory, programs: programs, firewall: firewall, started: started)
  }

  /// The secret goes only to a server that the pinned authority has certified for a manager's address.
  static func redeem(
    _ token: TokenText, _ key: KeyPair, node: JoinRequest.Node?, renews: String? = nil,
    through gateways: SSHGateways? = nil, within timeout: TimeLimit
  ) async throws -> (
    JoinReply, Credentials
  ) {
    let authority = try await pinnedAuthority(of: token, through: gateways)
    let client = try OperatorClient(.joining(token.managers, authorityPEM: authority, gateways: gateways))
    let request = JoinRequest(secret: token.secret, key: key.publicKeyPEM, node: node, renews: renews)
    var hasSaidWhy = false
    let reply = try await retry(every: .seconds(1), within: timeout.duration) {
      try await client.join(request)
    } while: { error in
      if case ClientError.rejected = error { return false }
      if !hasSaidWhy { StandardError.line("tercet: trying again for \(timeout): \(error)") }
      hasSaidWhy = true
      return true
    }
    return (
      reply, Credentials(authorityPEM: authority, certificatePEM: reply.certificate, keyPEM: key.keyPEM)
    )
  }

  private static func pinnedAuthority(of token: TokenText, through gateways: SSHGateways?) async throws
    -> String
  {
    var reasons: [String] = []
    for _ in 0..<3 {
      reasons = []
      for manager in token.managers {
        do throws(ClientError) {
          let certificate = try await OperatorClient(
            .joining([manager], authorityPEM: nil, gateways: gateways)
          ).authority()
            .certificate
          if fingerprint(of: certificate) == token.pin { return certificate }
          reasons.append(
            "\(manager.address): its authority is not the token's; is the token from another cluster?")
        } catch {
          reasons.append("\(manager.address): \(error.reasons)")
        }
      }
      try await Task.sleep(for: .milliseconds(500))
    }
    throw CommandFailure(
      .error,
      (["nothing was changed: no manager of the token can be used"] + reasons).joined(separator: "\n  "))
  }

  private func awaitMembership(_ reply: JoinReply, _ own: Credentials, _ firewall: HostFirewall?) async throws
  {
    let client = try OperatorClient(
      .init(
        cluster: reply.cluster, managers: reply.endpoints.filter { $0.name != reply.name },
        authorityPEM: own.authorityPEM, certificatePEM: own.certificatePEM, keyPEM: own.keyPEM))
    let isMember = try await waitUntil(every: .milliseconds(250), within: timeout.duration) {
      (try? await client.membership())?.isMember == true
    }
    guard isMember else {
      throw CommandFailure(
        .unfinished,
        "tercetd runs, but the cluster has not taken \(reply.name) in within \(timeout); allow TCP ports 7443 and 7444 "
          + "between this machine and the managers, in both directions, and see `journalctl -u tercetd`"
          + (firewall.map { "\n\n" + $0.advice } ?? ""))
    }
  }
}

extension JoinReply {
  fileprivate var endpoints: [NodeEndpoint] { managers.map(\.operatorsEndpoint) }
}

extension ClientError {
  /// Without the names of the managers.
  fileprivate var reasons: String {
    switch self {
    case .noQuorum(let attempts), .unable(_, let attempts): attempts.map(\.reason).joined(separator: "; ")
    default: description
    }
  }
}
