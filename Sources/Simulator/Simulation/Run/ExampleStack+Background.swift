import Cluster
import Timing

/// Why the scheduler's replacement has to wait for its end.
public enum SchedulerKind: String, Hashable, Sendable, CaseIterable {
  case noPort = "no-port"
  /// The scheduler listens on a port, and its file says `order: stop-first`.
  case stopFirst = "stop-first"
}

// MARK: Services that no visitor needs

extension ExampleStack {
  static let backgroundStackName = "background"
  static let scheduler = ServiceName(stack: backgroundStackName, service: "scheduler")
  static let large = ServiceName(stack: backgroundStackName, service: "large")
  static let neighbour = ServiceName(stack: backgroundStackName, service: "neighbour")
  /// The memory limit of each node's cgroup. It has room for one task of `large` and one of `neighbour`.
  static let memoryLimitBytes: Int64 = 1 << 30
  /// The scheduler runs on no node with this label.
  private static let exclusion = Setting("scheduler", "no")

  static func labelling(_ node: String, isExcluded: Bool) -> Intent {
    .label(
      isExcluded
        ? LabelChange(node: node, set: [exclusion]) : LabelChange(node: node, remove: [exclusion.name]))
  }

  static func excludedNodes(in state: State) -> [String] {
    state.nodes.values.filter { $0.labels.contains(exclusion) }.map(\.name)
  }

  /// The background stack, or nil if the settings ask for none of its services.
  static func backgroundStack(for settings: [Scenario.ScenarioSetting]) -> Stack? {
    var template = TaskTemplate(image: "background:1")
    template.healthcheck = Healthcheck(
      test: ["CMD", "true"], interval: .seconds(1), timeout: .seconds(1), retries: 2)
    var services: [Service] = []
    if settings.contains(.tightMemory) {
      // Global, so that a replacement has no other node to go to.
      for (name, mebibytes) in [(large, 600), (neighbour, 300)] {
        var service = Service(name: name.service, template: template, mode: .global)
        service.template.resources.limitMemoryBytes = Int64(mebibytes) << 20
        services.append(service)
      }
    }
    for case .scheduler(let kind) in settings {
      var service = Service(name: scheduler.service, template: template)
      service.placement.constraints = [
        Constraint(attribute: .label(exclusion.name), isEqual: false, value: exclusion.value)
      ]
      service.update.isStopFirstWritten = kind == .stopFirst
      services.append(service)
    }
    if settings.contains(.latePorts) { services.append(searchService(for: "shop:1")) }
    for place in services.indices where settings.contains(.anonymousVolumes(.disposable)) {
      services[place].labels = [Setting(Service.disposableVolumesLabel, "true")]
    }
    return services.isEmpty ? nil : Stack(name: backgroundStackName, services: services)
  }
}

extension ClusterSimulation {
  /// The ports on which a program listens, although its stack file declares none.
  func undeclaredPorts(of launch: TaskLaunch) -> [Int] {
    if Team(rawValue: launch.task.service.stack) != nil, launch.template.ports.isEmpty {
      return [RouteRequest.port]
    }
    guard launch.task.service.stack == ExampleStack.backgroundStackName,
      launch.task.service != ExampleStack.search
    else { return [] }
    return launch.task.service == ExampleStack.scheduler && lifecycle.scheduler == .noPort ? [] : [9000]
  }
}

extension ContainerObservation {
  var isOfBackground: Bool { identity.service.stack == ExampleStack.backgroundStackName }
}
