internal import Cluster
internal import Manager
internal import Synchronization

/// Answers the questions that a list asks for each of its objects, without a search of the whole view each time. Each
/// part is built at its first use, because most requests need none.
final class ViewIndex: Sendable {
  struct Networks: Sendable {
    /// The networks that were created, those of services, and those that tasks of earlier revisions are still attached
    /// to; sorted.
    let names: [String]
    let ofServices: Set<String>
    let internalNames: Set<String>
    /// Whether a stack or a client has taken the name of Swarm's own network.
    let hidesIngress: Bool

    fileprivate init(_ state: State) {
      ofServices = Set(state.services.flatMap { $1.specification.template.networks(inStack: $0.stack) })
      let attached: [String] = state.network?.attachments.values.flatMap(\.networks) ?? []
      names = ofServices.union(state.createdNetworks + attached).sorted()
      internalNames = Set(state.internalNetworks)
      hidesIngress = names.contains(SwarmView.ingress)
    }
  }

  private struct Tasks: Sendable {
    let byService: [ServiceName: [DesiredTask]]
    /// By node.
    var reported: [String: [TaskID: TaskReport]] = [:]
    /// By service, from the reports that are recent enough.
    let placementProblems: [String?: FailureText]

    init(_ view: ClusterView) {
      byService = Dictionary(grouping: view.state.tasks.values, by: \.service)
      let problems = view.reports.filter { $0.age <= view.maximumReportAge }.flatMap(\.report.problems)
      let unplaceable = problems.filter { $0.code == .taskUnplaceable }.map { ($0.subject, $0.message) }
      placementProblems = Dictionary(unplaceable) { first, _ in first }
      for report in view.reports.map(\.report) {
        reported[report.description.name] = Dictionary(report.tasks.map { ($0.task, $0) }) { first, _ in first
        }
      }
    }
  }

  private let view: ClusterView
  private let builtNetworks = Mutex<Networks?>(nil)
  private let builtTasks = Mutex<Tasks?>(nil)
  private let builtStacks = Mutex<[String]?>(nil)

  init(_ view: ClusterView) { self.view = view }

  var networks: Networks {
    builtNetworks.withLock { built in
      let networks = built ?? Networks(view.state)
      built = networks
      return networks
    }
  }

  var stacks: [String] {
    builtStacks.withLock { built in
      let stacks = built ?? view.state.stacks
      built = stacks
      return stacks
    }
  }

  private var tasks: Tasks {
    builtTasks.withLock { built in
      let tasks = built ?? Tasks(view)
      built = tasks
      return tasks
    }
  }

  /// The service's tasks, by ID.
  func tasks(of service: ServiceName) -> [DesiredTask] { tasks.byService[service] ?? [] }

  /// Why the leader finds no node for a task of the service.
  func placementProblem(of service: ServiceName) -> FailureText? {
    tasks.placementProblems[service.description]
  }

  /// The task's entry in its node's last report, however old that is.
  func report(of task: DesiredTask) -> TaskReport? { tasks.reported[task.node]?[task.id] }
}
