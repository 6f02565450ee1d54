import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Raft
import StackFile
import Support

extension ClusterStateCommand {
  struct Settings: ClusterCommand {
    static let configuration = CommandConfiguration(
      abstract: "Shows or changes the settings that hold for the whole cluster.",
      discussion: """
        tolerance is how long a node may be silent before its primary, its tasks and its connections are given up: \
        from \(Tolerance.shortest) to \(Tolerance.longest). A new cluster has \(Tolerance.standard), which outlasts the \
        pauses of rented machines. A value under `timings` in a node's tercetd.yaml wins over it.

        Examples:
          tercet cluster settings
          tercet cluster settings tolerance=600ms
        """)

    @Argument(
      help: ArgumentHelp("The setting to change.", valueName: "name=value"), transform: Self.intent(parsing:))
    var change: OperatorIntent?

    @Option(help: ArgumentHelp("How long to wait for the nodes.", valueName: "time"))
    var timeout = TimeLimit(duration: .seconds(60), description: "1m")

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      if let change { try await apply(change, client) }
      let settings = try await client.settings()
      let remark = settings.isInForce ? "" : " (\(settings.toleranceInForce) is still in force)"
      cluster.show(settings, or: "tolerance=\(settings.tolerance)\(remark)")
    }

    private func apply(_ change: OperatorIntent, _ client: OperatorClient) async throws {
      // A cluster that was just created or upgraded raises its level within a moment.
      let isSupported = try await waitUntil(
        every: .milliseconds(200), within: min(timeout.duration, .seconds(10))
      ) {
        try await client.nodes()?.featureLevel ?? 0 >= FeatureLevel.storesSettings.rawValue
      }
      guard isSupported else {
        throw CommandFailure(
          .error, "settings can be changed once all managers run version 0.5.0 or later; see `tercet status`")
      }
      Interrupt.announce("the change may still be applied; see `tercet cluster settings`")
      _ = try await client.submit(change)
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

    /// - Throws: `ValidationError` with the form that is expected.
    static func intent(parsing text: String) throws -> OperatorIntent {
      let sides = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      guard sides.count == 2, sides[0] == "tolerance" else {
        throw ValidationError("write NAME=VALUE, such as tolerance=5s; the settings are: tolerance")
      }
      guard let duration = try? Quantity.duration(String(sides[1])),
        (Tolerance.shortest...Tolerance.longest).contains(Tolerance(duration))
      else {
        throw ValidationError(
          "the tolerance is a time with its unit between \(Tolerance.shortest) and \(Tolerance.longest), such as tolerance=5s"
        )
      }
      return .setTolerance(milliseconds: UInt32(duration.milliseconds))
    }
  }
}

extension SettingsStatus {
  fileprivate var isInForce: Bool { tolerance == toleranceInForce }
}
