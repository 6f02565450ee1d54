import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Rollback: ClusterCommand {
  static let configuration = CommandConfiguration(
    abstract: "Returns a service to the last earlier version that was fully rolled out.",
    discussion: """
      Restores the previous container settings and the exact image, following `rollback_config`. Replicas \
      and placement stay. Once a rollback has finished, a second one undoes it. The second is refused if the \
      version that you rolled back from was never fully rolled out. The next `tercet deploy` applies \
      the file again.

      Examples:
        tercet rollback shop/web
      """)

  @Argument(help: ArgumentHelp("The service.", valueName: "stack/service"))
  var service: ServiceArgument

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    let name = try await service.name(in: client)
    try await Change(client: client, cluster: cluster, waiting: waiting, stack: name.stack).make(
      .rollBack(name), interrupted: "the rollback of \(name) continues; see `tercet ps \(name.stack)`"
    ) { RollbackGoal(services: ServicesGoal(index: $0.index, names: [name.description])) }
  }
}

/// A rollback returns to an old revision, so `ServicesGoal` would take its pause for an earlier change's.
struct RollbackGoal: Goal {
  let services: ServicesGoal

  var index: UInt64 { services.index }

  func progress(in report: ProgressReport) -> Progress {
    let rollout = report.services.first { services.names.contains($0.name) }?.rollout
    guard let rollout, rollout.phase == .paused else { return services.progress(in: report) }
    return .stuck("the rollback is paused: \(rollout.reason ?? "no reason was given")")
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] { services.items(in: report) }
}
