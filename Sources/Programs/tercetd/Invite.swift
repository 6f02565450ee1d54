import APIDocuments
import ArgumentParser
import ClusterAuthority
import OperatorServer
import StandardStreams

struct Invite: ParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Prints an admin's token for root on a manager.",
    discussion: """
      The token is for `tercet join`, and works once, at this manager, within ten minutes. `tercet login` does both \
      steps over ssh.

      Example:
        tercetd invite ana
      """)

  @ParentCommand var daemon: Daemon

  @Argument(help: "The admin's name, as the history will show it.")
  var name: String

  func run() throws {
    let node = try DaemonConfiguration.read(file: daemon.configurationFile)
    guard !node.isWorker else { throw DaemonFailure("a worker cannot admit operators; use a manager") }
    try PeerIdentity.operator(cluster: node.cluster, name: name).checkName()
    let own = NodeEndpoint(name: node.name, zone: node.zone, address: node.address, port: node.operators.port)
    let token = TokenText(
      kind: .operator, managers: [own],
      pin: fingerprint(of: try CertificateDetails(pem: node.credentials.authorityPEM).pem),
      secret: randomSecret())
    do {
      try Invitation(secret: token.secret, in: node.dataDirectory).write(admin: name)
    } catch {
      throw DaemonFailure("cannot write to \(node.dataDirectory): \(error); run this as root")
    }
    Daemon.output.line(token.text)
  }
}
