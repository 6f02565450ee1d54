package import Cluster
package import Manager
import Timing

/// Turns a manager's view into the API's documents. Pure.
package struct ViewReader {
  package let view: ClusterView
  /// Whether the view is taken to be the cluster's present state.
  package let isCurrent: Bool
  /// The operator who asks. Without one, no document quotes a container's output.
  private let grant: Grant?
  private let taskReports: [TaskID: TaskReport]
  private let freshReports: [String: Report]
  /// Running tasks that were removed from the state. Their nodes stop them, at once or when enough others
  /// serve.
  private let leavingTasks: [TaskReport]

  /// - Parameter lacksQuorum: a quorum was asked to confirm the view, and did not.
  package init(_ view: ClusterView, lacksQuorum: Bool = false, grant: Grant? = nil) {
    self.view = view
    self.grant = grant
    isCurrent = view.isCurrent && !lacksQuorum && view.unconfirmedFor <= view.maximumReportAge
    var tasks: [TaskID: TaskReport] = [:]
    var reports: [String: Report] = [:]
    for received in view.reports where received.age <= view.maximumReportAge {
      reports[received.report.description.name] = received.report
      for task in received.report.tasks { tasks[task.task] = task }
    }
    taskReports = tasks
    freshReports = reports
    leavingTasks = tasks.values.filter { !$0.phase.hasEnded && view.state.tasks[$0.task] == nil }
  }

  package var state: State { view.state }

  /// A node's report; nil if there is no recent one.
  func freshReport(of node: String) -> Report? { freshReports[node] }

  /// A task's entry in its node's fresh report.
  func report(of task: TaskID) -> TaskReport? { taskReports[task] }

  /// Whether a container of the service still runs although its task was removed.
  func hasLeavingTasks(_ name: ServiceName) -> Bool { leavingTasks.contains { $0.isOf(name) } }

  /// The service's containers that still get traffic although their tasks were removed.
  func servingOrphans(of name: ServiceName) -> [TaskReport] {
    leavingTasks.filter { $0.getsTraffic && $0.isOf(name) }
  }

  func hasServingOrphan(_ name: ServiceName) -> Bool { !servingOrphans(of: name).isEmpty }

  /// A task's message, with the container's output only if the operator may read the stack's logs.
  func message(_ text: FailureText, of service: ServiceName) -> String? {
    guard !text.isEmpty else { return nil }
    guard grant?.covers(stack: service.stack) == true else { return text.withoutContainerOutput.encoded }
    return disclose(text, ofStack: service.stack).escapingControls
  }

  /// Shows the quotes in a `FailureText` to the stack's deployers. The operator API shows other quotes only to admins.
  func disclose(_ text: FailureText, ofStack stack: String) -> String {
    guard let grant, grant.covers(stack: stack) else { return text.encoded }
    return text.disclosed(to: grant, in: state)
  }

  func zone(of node: String) -> String? { state.nodes[node]?.zone }
}
