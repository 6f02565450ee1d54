import Cluster

// Published ports on which nothing listens.

extension ViewReader {
  /// One problem for each service, as in "service shop/web: nothing listens on port 90 (published as 9090) on
  /// a, b".
  var portProblems: [Problem] {
    state.services.keys.compactMap { name in
      let tasks = state.tasks(of: name).filter {
        report(of: $0.id)?.closedPorts.isEmpty == false && freshReport(of: $0.node) != nil
      }
      let nodes = Set(tasks.map(\.node)).sorted().joined(separator: ", ")
      return portDiagnosis(of: tasks)?.text(place: " on \(nodes)").map {
        Problem(.portClosed, "service \(name): \($0)", subject: name.description)
      }
    }
  }

  /// The message, or nil unless the task has a closed port, listens elsewhere, or waits for a port.
  func closedPortMessage(of task: DesiredTask) -> String? {
    guard let report = report(of: task.id) else { return nil }
    guard report.closedPorts.isEmpty, report.strayListeners.isEmpty else {
      return portDiagnosis(of: [task])?.text()
    }
    guard report.awaitsPorts else { return nil }
    let numbers = report.missingPorts.map(String.init).joined(separator: " and ")
    let ports = numbers.isEmpty ? "" : " on port \(numbers)"
    return "it does not listen\(ports) yet, as other tasks do"
  }

  /// - Parameter tasks: of one service.
  private func portDiagnosis(of tasks: [DesiredTask]) -> PortDiagnosis? {
    guard let first = tasks.first, let service = state.services[first.service] else { return nil }
    return PortDiagnosis(
      of: tasks.compactMap { task in report(of: task.id).map { (task.revision, $0) } }, in: service)
  }
}
