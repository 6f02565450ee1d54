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
      abstract: "Sets how long the nodes' certificates last; a year by default.",
      discussion: """
        Nodes renew them after about half of that time. A node that is off for longer than a third of it may need \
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
      abstract: "Renews a certificate file in place, for a year, without a running cluster.",
      discussion: """
        For a node that was off while its certificate expired. The certificate keeps its names and its key, and is not \
        secret. Restart tercetd with the new file.

        Example:
          tercet authority renew manager.pem --authority shop/authority
        """)

    @Argument(help: "The certificate.")
    var file: String

    @Option(help: ArgumentHelp("The authority's directory.", valueName: "directory"))
    var authority: String

    func run() async throws {
      let issuer = try Authority.read(from: authority, of: nil)
      guard let old = try? String(contentsOfFile: file, encoding: .utf8) else {
        throw CommandFailure(
          .error, "\(file) cannot be read; name a certificate such as /etc/tercet/manager.pem")
      }
      let expiry = try CommandFailure.wrapping {
        let renewed = try issuer.renew(
          old, validity: PostgresIdentity(certificatePEM: old) == nil ? .years(1) : .postgres)
        try SecretFile.write(renewed, to: file, overwriting: true)
        return try CertificateDetails(pem: renewed).expiry
      }
      Terminal.standardOutput.line("\(file) is valid until \(expiry.ISO8601Format())")
    }
  }
}
