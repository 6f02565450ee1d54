import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Raft
import Support

extension ClusterStateCommand {
  struct Settings: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "settings",
      abstract: "Shows or changes the settings that hold for the whole cluster.",
      discussion: """
        tolerance is how long a node may be silent before its primary, its tasks and its connections are given up: \
        from \(Tolerance.shortest) to \(Tolerance.longest). A new cluster has \(Tolerance.standard), which outlasts the \
        pauses of rented machines.

        Alerts go to webhook (a URL), to sentry (a DSN) and to mail. Mail needs mailServer (smtp://HOST[:PORT] for \
        STARTTLS, smtps:// for TLS) and mailTo, and takes mailUser, mailPassword and mailFrom. The leader requests the \
        URL in heartbeat every minute, so that an outside monitor notices the loss of the whole cluster.

        The webhooks of Discord, Google Chat and Teams are recognised by their URLs. Behind a proxy, set webhookFormat \
        to discord, googleChat or teams; json is the format of all other webhooks.

        accessLog is where HAProxy logs requests: off, stdout, a syslog socket or ADDRESS:PORT. trustedProxies lists \
        the networks that may set X-Forwarded-For, and proxyProtocolFrom those that must send a PROXY header on ports \
        80 and 443.

        NAME= removes a setting. NAME=- asks for the value or reads a line of standard input, and NAME=@FILE reads a \
        file; both keep a secret out of the process list. A value in a node's tercetd.yaml wins on that node, and \
        `tercet doctor` names such values.

        Examples:
          tercet cluster settings
          tercet cluster settings tolerance=600ms
          tercet cluster settings webhook=-
          tercet cluster settings mailPassword=@password.txt
        """)

    @Argument(help: ArgumentHelp("The settings to change.", valueName: "name=value"))
    var changes: [String] = []

    @Option(help: ArgumentHelp("How long to wait for the nodes.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(60), description: "1m")

    @OptionGroup var cluster: ClusterOptions

    func validate() throws { _ = try SettingsRequest(changes, readsValues: false) }

    func run(with client: OperatorClient) async throws {
      let request = try readRequest()
      if !changes.isEmpty { try await apply(request, client) }
      let settings = try await client.settings()
      let remark = settings.isInForce ? "" : " (\(settings.toleranceInForce) is still in force)"
      let lines = SettingName.allCases.compactMap { name in settings[name].map { "\(name.rawValue)=\($0)" } }
      cluster.show(
        settings, or: (["tolerance=\(settings.tolerance)\(remark)"] + lines).joined(separator: "\n"))
      if !request.values.isEmpty { await advise(on: request.values, client) }
    }

    private func readRequest() throws -> SettingsRequest {
      do {
        return try SettingsRequest(changes, readsValues: true)
      } catch let error as ValidationError {
        throw CommandFailure(.error, "nothing was changed: \(error.message)")
      }
    }

    /// Names the nodes on which a change has no effect. `tercet doctor` reports those that do not answer.
    private func advise(on changes: [Setting], _ client: OperatorClient) async {
      for node in await client.inspections().documents {
        for own in node.settings ?? [] where own.source != .cluster && changes[own.name] != nil {
          StandardError.line("tercet: warning: \(node.node) keeps the \(own.name) from its tercetd.yaml")
        }
      }
      let names = changes.filter { !$0.value.isEmpty }.compactMap { SettingName(rawValue: $0.name) }
      if !cluster.json, names.contains(where: \.isForReceiver) {
        StandardError.line("Try the receivers with `tercet alert test`.")
      }
    }

    private func apply(_ request: SettingsRequest, _ client: OperatorClient) async throws {
      Interrupt.announce("the change may still be applied; see `tercet cluster settings`")
      // These come first, because the cluster can still refuse them.
      if !request.values.isEmpty { _ = try await client.submit(.setSettings(request.values)) }
      guard let tolerance = request.tolerance else { return }
      _ = try await client.submit(.setTolerance(milliseconds: UInt32(tolerance.duration.milliseconds)))
      let isInForce = try await waitUntil(every: .milliseconds(200), within: timeout.duration) {
        try await client.settings().isInForce
      }
      guard isInForce else {
        throw CommandFailure(
          .unfinished,
          "the former tolerance stays in force until every node with a primary or an ingress is in touch with the "
            + "leader; see `tercet status`")
      }
    }
  }
}

extension SettingsStatus {
  fileprivate var isInForce: Bool { tolerance == toleranceInForce }
}
