internal import Cluster
internal import Timing

/// A service's `deploy`: how many, where, and how they change.
enum DeployReader {
  static func read(_ element: Element, into service: inout Service) {
    guard let record = Record(element, ServiceKeys.deploy) else { return }
    if let mode = readMode(record) {
      service.mode = mode
      service.replicaOrigin = nil
    }
    service.labels = record["labels"]?.settings(check: checkLabel) ?? []
    if let update = record["update_config"] { readUpdate(update, isRollback: false, into: &service.update) }
    if let rollback = record["rollback_config"] {
      readUpdate(rollback, isRollback: true, into: &service.rollback)
    }
    if let restart = record["restart_policy"] { readRestart(restart, into: &service.restart) }
    if let placement = record["placement"] { readPlacement(placement, into: &service.placement) }
    if let resources = record["resources"] { readResources(resources, into: &service.template.resources) }
  }

  /// Checks the labels that Tercet itself reads. With an invalid cache label, for example, the service's
  /// tasks would be caches that are never purged.
  private static func checkLabel(_ element: Element, _ label: Setting) {
    if [Service.httpPortsLabel, Service.tcpPortsLabel, Service.proxyProtocolLabel].contains(label.name),
      Service.ports(inLabel: label.value) == nil
    {
      element.error(
        "`\(label.value)` is not a list of ports", remedy: "write container ports, such as `80,8080`")
    }
    let switches: [ServiceLabel] = [.allowPurge, .disposableVolumes, .flushAfterUpdate, .hold, .movable]
    if switches.contains(where: { $0.rawValue == label.name }),
      !["true", "false"].contains(label.value)
    {
      element.error("`\(label.value)` is neither `true` nor `false`")
    }
    if label.name == ServiceLabel.swarmAPI.rawValue, !["read", "write"].contains(label.value) {
      element.error("`\(label.value)` is neither `read` nor `write`")
    }
    guard label.name == Service.cacheLabel, Service.cachePort(of: label.value) == nil else { return }
    element.error(
      "`\(label.value)` is not a valid Varnish CLI port",
      remedy: "write a port from 1 to 65535, or `true` for 6082, or leave the label out")
  }

  /// The service's mode, or nil for a replicated service without `replicas`.
  private static func readMode(_ record: Record) -> Service.Mode? {
    let replicas = record["replicas"]?.integer(0...Service.maximumReplicas)
    guard let element = record["mode"] else { return replicas.map(Service.Mode.replicated) }
    switch element.optionalText() {
    case "global", "global-job":
      if replicas != nil {
        record.keyElement("replicas")?.error(
          "a global service has one task per node", remedy: "leave out `replicas`, or `mode: global`")
      }
      return .global
    case "replicated", "replicated-job", nil: break
    case let mode?:
      element.error(
        "`\(mode)` is neither `replicated` nor `global`",
        remedy: "a job has the mode `replicated-job` or `global-job`")
    }
    return replicas.map(Service.Mode.replicated)
  }

  private static func readUpdate(_ element: Element, isRollback: Bool, into policy: inout UpdatePolicy) {
    guard let record = Record(element, ServiceKeys.update) else { return }
    if let parallelism = record["parallelism"]?.integer(0...Int(Int32.max)) {
      policy.parallelism = parallelism
    }
    if let delay = record["delay"]?.duration() { policy.delay = delay }
    if let monitor = record["monitor"]?.duration() { policy.monitor = monitor }
    if let ratio = record["max_failure_ratio"]?.permille() { policy.maximumFailurePermille = ratio }
    if let order = record["order"]?.choice([
      "stop-first": UpdatePolicy.Order.stopFirst, "start-first": .startFirst,
    ]) {
      policy.order = order
      policy.isStopFirstWritten = !isRollback && order == .stopFirst
    }
    let actions: KeyValuePairs = [
      "pause": UpdatePolicy.FailureAction.pause, "continue": .proceed, "rollback": .rollBack,
    ]
    guard let element = record["failure_action"], let action = element.choice(actions) else { return }
    if isRollback, action == .rollBack {
      return element.warning(
        .adjustedPolicy,
        "a failed rollback cannot be rolled back, so it pauses", remedy: "write `pause` or `continue`")
    }
    policy.failureAction = action
  }

  private static func readRestart(_ element: Element, into policy: inout RestartPolicy) {
    guard let record = Record(element, ServiceKeys.restartPolicy) else { return }
    // As in Docker, it replaces the service's `restart` entirely.
    policy = RestartPolicy()
    let conditions: KeyValuePairs = [
      "any": RestartPolicy.Condition.any, "on-failure": .onFailure, "none": .none,
    ]
    if let condition = record["condition"]?.choice(conditions) { policy.condition = condition }
    if let delay = record["delay"]?.duration() { policy.delay = delay }
    if let attempts = record["max_attempts"]?.integer(0...Int(Int32.max)) {
      policy.maximumAttempts = attempts
    }
    if let window = record["window"]?.duration() { policy.window = window }
  }

  private static func readResources(_ element: Element, into resources: inout Resources) {
    guard let record = Record(element, ServiceKeys.resources) else { return }
    if let limits = record["limits"].flatMap({ Record($0, ServiceKeys.limits) }) {
      resources.limitNanoCPUs = limits["cpus"]?.nanoCPUs() ?? 0
      resources.limitMemoryBytes = limits["memory"]?.byteCount() ?? 0
      resources.limitProcesses = Int64(max(0, limits["pids"]?.integer(-1...Int(Int32.max)) ?? 0))
      if (1..<EngineRules.minimumNanoCPUs).contains(resources.limitNanoCPUs) {
        limits["cpus"]?.error("Docker's smallest CPU limit is 0.01")
      }
      if (1..<EngineRules.minimumMemoryBytes).contains(resources.limitMemoryBytes) {
        limits["memory"]?.error("Docker's smallest memory limit is 6M", remedy: "add a unit, as in 512M")
      }
    }
    if let reservations = record["reservations"].flatMap({ Record($0, ServiceKeys.reservations) }) {
      resources.reservedNanoCPUs = reservations["cpus"]?.nanoCPUs() ?? 0
      resources.reservedMemoryBytes = reservations["memory"]?.byteCount() ?? 0
    }
    for (limit, reserved, name) in [
      (resources.limitNanoCPUs, resources.reservedNanoCPUs, "cpus"),
      (resources.limitMemoryBytes, resources.reservedMemoryBytes, "memory"),
    ] where limit > 0 && reserved > limit {
      element.error("the \(name) reservation exceeds the limit")
    }
  }
}
