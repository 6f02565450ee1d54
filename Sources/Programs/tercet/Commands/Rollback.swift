import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Rollback: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "rollback",
    abstract:
      "Returns a service, or a stack's last deploy, to the last earlier version that was fully rolled out.",
    discussion: """
      Restores the previous container settings and the exact image, following `rollback_config`. Replicas \
      and placement stay. Once a rollback has finished, a second one undoes it. The second is refused if the \
      version that you rolled back from was never fully rolled out. The next `tercet deploy` applies \
      the file again.

      With --stack, it rolls back each service that the stack's last deploy has updated, or none if one is \
      refused. Services that the deploy has added or removed stay as they are.

      Examples:
        tercet rollback shop/web
        tercet rollback --stack shop
      """)

  @Argument(help: ArgumentHelp("The service.", valueName: "stack/service"), completion: .names(.service))
  var service: ServiceArgument?

  @Option(
    help: ArgumentHelp("Roll back this stack's last deploy.", valueName: "name"), completion: .names(.stack))
  var stack: String?

  @Flag(help: "Also return to a version whose ports get past a route's password or allowed networks.")
  var prune = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    guard (service == nil) != (stack == nil) else {
      throw ValidationError("Name either a service, as in shop/web, or a stack, as in --stack shop.")
    }
  }

  var submittedNames: [(kind: NameKind, name: String?)] { [(.service, service?.onlyName), (.stack, stack)] }

  func run(with client: OperatorClient) async throws {
    if let stack {
      try await Change(client: client, cluster: cluster, waiting: waiting, stack: stack, prunes: prune).make(
        .rollBackStack(stack), interrupted: "the rollback of \(stack) continues; see `tercet ps \(stack)`"
      ) { StackRollbackGoal(index: $0.index, stack: stack) }
    } else if let name = try await service?.name(in: client) {
      try await Change(client: client, cluster: cluster, waiting: waiting, stack: name.stack, prunes: prune)
        .make(
          .rollBack(name), interrupted: "the rollback of \(name) continues; see `tercet ps \(name.stack)`"
        ) { RollbackGoal(services: ServicesGoal(index: $0.index, names: [name.description])) }
    }
  }
}

/// A rollback returns to an old revision, so `ServicesGoal` would take its pause for an earlier change's.
struct RollbackGoal: Goal {
  let services: ServicesGoal

  var index: UInt64 { services.index }

  func progress(in report: ProgressReport) -> Progress {
    let paused = report.services.first { services.names.contains($0.name) && $0.rollout?.phase == .paused }
    guard let paused else { return services.progress(in: report) }
    let subject = services.names.count > 1 ? "the rollback of \(paused.name)" : "the rollback"
    return .stuck("\(subject) is paused: \(paused.rollout?.reason ?? "no reason was given")")
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] { services.items(in: report) }
  func warnings(in report: ProgressReport) -> [String] { services.warnings(in: report) }
  func remaining(in report: ProgressReport) -> [String] { services.remaining(in: report) }
  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    services.startingServices(in: report)
  }
}

/// The rollbacks of the services that a stack's last deploy has updated.
struct StackRollbackGoal: Goal {
  let index: UInt64
  let stack: String

  func progress(in report: ProgressReport) -> Progress {
    let goal = goal(in: report)
    guard !goal.services.names.isEmpty else {
      return .failed("\(stack) was changed meanwhile; see `tercet log`")
    }
    return goal.progress(in: report)
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] { goal(in: report).items(in: report) }
  func warnings(in report: ProgressReport) -> [String] { goal(in: report).warnings(in: report) }
  func remaining(in report: ProgressReport) -> [String] { goal(in: report).remaining(in: report) }
  func startingServices(in report: ProgressReport) -> [ServiceStatus] {
    goal(in: report).startingServices(in: report)
  }

  private func goal(in report: ProgressReport) -> RollbackGoal {
    let names = report.services.filter { $0.inLastDeploy ?? false }.map(\.name).filter {
      $0.hasPrefix(stack + "/")
    }
    return RollbackGoal(services: ServicesGoal(index: index, names: names))
  }
}
