import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation

struct AuthorityCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "authority", abstract: "Manages how the cluster issues and renews certificates.",
    subcommands: [Import.self, Lifetime.self, Renew.self])

  struct Import: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "import",
      abstract: "Gives the authority's key to the managers of a cluster from `tercet bootstrap`.",
      discussion: """
        From then on machines can join with tokens, and nodes renew their certificates. The key stays in the managers' \
        encrypted logs for good, so root on a manager can issue any certificate.

        Example:
          tercet authority import shop/authority
        """)

    @Argument(help: ArgumentHelp("The authority's directory.", valueName: "directory"))
    var directory: String

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let authority = try Authority.read(from: directory, of: try await client.status().cluster)
      try await cluster.submit(
        .storeAuthority(key: SecretContent(Array(authority.keyPEM.utf8))), with: client,
        saying: "the managers issue and renew certificates now")
    }
  }

  struct Lifetime: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "lifetime",
      abstract: "Sets how long the nodes' certificates last; a year by default.",
      discussion: """
        Nodes renew them after about half of that time. A worker that is off for longer than a third of it may need \
        `tercet authority renew`.

        Example:
          tercet authority lifetime 90d
        """)

    @Argument(help: ArgumentHelp("From 1m to 3650d.", valueName: "time"))
    var time: TimeLimit

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await cluster.submit(
        .certificateLifetime(seconds: Int(time.duration.components.seconds)), with: client,
        saying: "node certificates last \(time)")
    }
  }

  struct Renew: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "renew",
      abstract: "Renews a node's certificate file in place.",
      discussion: """
        For an expired certificate of a worker, or of a manager without the authority's key. \
        The certificate keeps its names and its key, and is not \
        secret. The managers sign it; with --authority no running cluster is needed, and it lasts a year. Restart tercetd \
        with the new file.

        Examples:
          tercet authority renew worker.pem
          tercet authority renew manager.pem --authority shop/authority
        """)

    @Argument(help: "The certificate.")
    var file: String

    @Option(help: ArgumentHelp("The authority's directory.", valueName: "directory"))
    var authority: String?

    @Option(help: ArgumentHelp("Also certify the node's new address.", valueName: "ip"))
    var address: String?

    @OptionGroup var cluster: ClusterOptions

    @concurrent
    func run() async throws {
      let issuer = try authority.map { try Authority.read(from: $0, of: nil) }
      guard let old = try? String(contentsOfFile: file, encoding: .utf8) else {
        throw CommandFailure(
          .error, "\(file) cannot be read; name a certificate such as /etc/tercet/manager.pem")
      }
      let renewed = try await renew(old, by: issuer)
      try SecretFile.write(renewed, to: file, overwriting: true)
      let until = try CertificateDetails(pem: renewed).expiry.ISO8601Format()
      cluster.show(["file": file, "validUntil": until], or: "\(file) is valid until \(until)")
    }

    private func renew(_ old: String, by issuer: Authority?) async throws -> String {
      if let issuer {
        let validity: Validity = PostgresIdentity(certificatePEM: old) == nil ? .years(1) : .postgres
        return try issuer.renew(old, validity: validity, address: address)
      }
      // Only the certificate is sent, whatever else the file holds.
      let certificate = try CertificateDetails(pem: old).pem
      let client = try cluster.client()
      do throws(ClientError) {
        return try await client.renew(certificate: certificate, address: address).certificate
      } catch {
        throw CommandFailure(
          CommandFailure(error).code,
          "\(error)\nwithout the managers, name the authority's directory with --authority")
      }
    }
  }
}
