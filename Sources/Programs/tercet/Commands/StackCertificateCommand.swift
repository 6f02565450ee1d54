import APIClient
import APIDocuments
import ArgumentParser
import Cluster

/// `tercet certificate`: the certificates from stacks' routes and `x-certificates`.
struct StackCertificateCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "certificate", abstract: "Lists and renews the stacks' TLS certificates.",
    discussion: """
      `tercet deploy` creates them from routes and `x-certificates`. The cluster renews each after two thirds of its \
      lifetime.
      """,
    subcommands: [List.self, Renew.self], defaultSubcommand: List.self)

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the certificates with their expiry and next order.",
      discussion: """
        Times are in this machine's time zone.

        Examples:
          tercet certificate ls
          tercet certificate ls --json
        """)

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await client.requireMinimumLevel()
      let status = try await client.status()
      let report = CertificateReport(certificates: status.certificates ?? [])
      AgeWarning.show(status.freshness)
      cluster.show(report, or: report.text)
    }
  }

  struct Renew: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "renew",
      abstract: "Orders a certificate now, and waits until it is served.",
      discussion: """
        It orders all domains, does not wait out the delay after a failure, and joins an order that is running. Issuers limit orders: \
        Let's Encrypt issues five certificates a week for the same domains.

        Exit codes: 1 if the order fails, 3 if a service was rolled back, 4 if the wait timed out or a rollout is \
        paused.

        Examples:
          tercet certificate renew plone/site
          tercet certificate renew site/www.example.org --detach
        """)

    @Argument(help: ArgumentHelp("The certificate.", valueName: "stack/name"))
    var certificate: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      try await Change(client: client, cluster: cluster, waiting: waiting, followUp: "tercet certificate ls")
        .make(
          .renewCertificate(certificate), interrupted: "the order continues; see `tercet certificate ls`"
        ) { CertificateGoal(index: $0.index, name: certificate) }
    }
  }
}

/// The document that `tercet certificate ls --json` prints.
struct CertificateReport: Encodable {
  let certificates: [CertificateStatus]

  var text: String {
    func time(_ milliseconds: Int64?) -> String {
      milliseconds.map { String(ClockTime.text($0).dropLast(4)) } ?? "-"
    }
    var table = TextTable(["name", "state", "expires", "next order", "used by", "domains"])
    var errors = ""
    for entry in certificates {
      var users = entry.services.map { entry.outdatedServices.contains($0) ? "\($0) (outdated)" : $0 }
      if entry.hosts != nil { users.append("routes") }
      let domains = entry.domains.map { entry.missingDomains?.contains($0) == true ? "\($0) (missing)" : $0 }
      table.add([
        entry.name, entry.state == .selfSigned ? "self-signed" : entry.state.description,
        time(entry.notAfterMilliseconds),
        entry.orderingOn.map { "running on \($0)" } ?? time(entry.nextOrderMilliseconds),
        users.isEmpty ? "-" : users.joined(separator: ", "), domains.joined(separator: ", "),
      ])
      if let error = entry.lastError { errors += "\n\(entry.name): the last order failed \(error)" }
    }
    return table.text + errors.escapingControls(keeping: ["\n"])
  }
}
