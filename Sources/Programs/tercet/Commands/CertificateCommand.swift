import APIClient
import APIDocuments
import ArgumentParser
import ClusterAuthority
import Foundation

/// `tercet db certificate`: for clusters made before Postgres had its own certificate, and for renewals.
struct CertificateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certificate",
    abstract: "Makes the certificate of a node's Postgres servers.",
    discussion: """
      Writes postgres.pem and postgres.key, valid for ten years. Without them Postgres uses the manager's \
      certificate and can read the manager's key. Nothing is sent anywhere: copy both files to the node.

      Example:
        tercet db certificate a --authority shop/authority --output shop/a
      """)

  @Argument(help: "The node's name.", completion: .names(.node))
  var node: String

  @Option(
    help: ArgumentHelp("The authority's directory, from `init` or `bootstrap`.", valueName: "directory"))
  var authority: String

  @Option(
    help: ArgumentHelp(
      "Where to write the two files. It is made if missing; no file is overwritten.", valueName: "directory"))
  var output: String

  @Option(
    name: .customLong("address"),
    help: ArgumentHelp(
      "An IP address or DNS name at which clients reach the node; once for each. "
        + "The default is the node's address in operator.yaml, otherwise in the cluster.",
      valueName: "address"))
  var addresses: [String] = []

  @OptionGroup var cluster: ClusterOptions

  @concurrent
  func run() async throws {
    let (issuer, addresses) = try await authorityAndAddresses()
    let issued = try issuer.issuePostgres(node: node, addresses: addresses)
    guard mkdir(output, 0o700) == 0 || errno == EEXIST else {
      throw AuthorityError.cannotWrite(path: output, reason: String(cString: strerror(errno)))
    }
    let directory = output.hasSuffix("/") ? String(output.dropLast()) : output
    var files = NewFiles()
    files.addPostgres(certificate: issued.certificatePEM, key: issued.keyPEM, in: directory)
    try files.write()
    let report = Report(
      node: node, addresses: addresses, certificate: "\(directory)/\(PostgresIdentity.certificateFileName)",
      key: "\(directory)/\(PostgresIdentity.keyFileName)")
    cluster.show(report, or: report.instructions)
  }

  /// With `--address`, neither an operator's directory nor a running cluster is needed.
  private func authorityAndAddresses() async throws -> (Authority, [String]) {
    guard addresses.isEmpty else { return (try Authority.read(from: authority, of: nil), addresses) }
    let known = try OperatorHome.find(cluster.home).read()
    let issuer = try Authority.read(from: authority, of: known.cluster)
    if let manager = known.managers.first(where: { $0.name == node }) { return (issuer, [manager.address]) }
    let address = try await addressInCluster()
    return (issuer, [address])
  }

  private func addressInCluster() async throws -> String {
    let client = try cluster.client()
    let status: ClusterStatus
    do throws(ClientError) {
      status = try await client.status()
    } catch {
      throw CommandFailure(
        .error,
        "operator.yaml names no node \(node), and the cluster cannot be asked; give its address with --address\n"
          + error.description)
    }
    guard let address = status.nodes.first(where: { $0.name == node })?.address else {
      let names = status.nodes.map(\.name).joined(separator: ", ")
      throw CommandFailure(
        .error,
        "there is no node \(node); there are \(names). For a new node, give its address with --address")
    }
    return address
  }

  /// The result, and the document that `--json` prints.
  private struct Report: Encodable {
    let node: String
    let addresses: [String]
    let certificate: String
    let key: String

    var instructions: String {
      """
      Wrote \(certificate) and \(key) for node \(node) (\(addresses.joined(separator: ", "))).

      On \(node):
        copy both files to /etc/tercet/, beside manager.pem, and keep the key's mode 0600;
        run `tercetd --check`;
        restart tercetd.

      If \(node) had no Postgres certificate, the manager's key was readable by the user postgres until now.
      `tercet manager replace \(node)` gives the manager a new key.
      """
    }
  }
}
