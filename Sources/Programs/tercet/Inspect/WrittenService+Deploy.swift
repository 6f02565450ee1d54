import Cluster
import YAMLReader

/// `deploy` and `depends_on`, which together decide whether a service is a job: see `JobReader`.
extension WrittenService {
  /// Whether the service is a job only because others wait for it to complete. Such a job has a time limit
  /// without a label.
  var isJobByDependency: Bool {
    guard let job = service.job, job.isAwaited == true else { return false }
    return job.timeLimit != nil && service.labels[ServiceLabel.jobTimeLimit.rawValue] == nil
  }

  func dependencies() -> YAMLValue? {
    let services = file.stack.services
    let awaited = services.filter { $0.job?.isAwaited ?? false }.map(\.name)
    // The cluster does not store who has named a job with `required: false`. Any other service has the same effect.
    let optional = awaited.filter { job in
      !services.contains { ($0.dependencies ?? []).contains(job) }
        && services.first { $0.name != job }?.name == service.name
    }
    var all = Fields()
    for name in (service.dependencies ?? []) + optional {
      var fields = Fields()
      fields["condition"] = .text(
        awaited.contains(name) ? "service_completed_successfully" : "service_started")
      fields["required"] = optional.contains(name) ? .literal("false") : nil
      all[name] = fields.mapping
    }
    return all.optionalMapping
  }

  func deploy() -> YAMLValue? {
    // Any `deploy` states that the service is restarted.
    let isUnstated = service.restart.isUnstated == true
    var fields = Fields()
    let isOneOff = service.job?.runsOnDeploy == true && !isJobByDependency
    if case .replicated(let count) = service.mode {
      fields["mode"] = .text(isOneOff ? "replicated-job" : nil)
      // A label has the number of tasks in a scheduled job's run.
      let replicas = service.job?.runsOnDeploy == false ? 0 : count
      fields["replicas"] = .number(replicas, unless: isUnstated ? 1 : nil)
    } else {
      fields["mode"] = .text(isOneOff ? "global-job" : "global")
    }
    fields["endpoint_mode"] = .text(service.endpoint?.resolvesToTasks == true ? "dnsrr" : nil)
    fields["labels"] = values.settings(service.labels, at: "deploy.labels")
    fields["placement"] = placement()
    fields["resources"] = resources()
    fields["restart_policy"] = isUnstated && isJobByDependency ? nil : restartPolicy()
    fields["update_config"] = policy(service.update)
    fields["rollback_config"] = policy(service.rollback)
    return fields.optionalMapping
  }

  private func placement() -> YAMLValue? {
    let preferences = service.placement.spread.map { label -> YAMLValue in
      var fields = Fields()
      fields["spread"] = .text("node.labels.\(label)")
      return fields.mapping
    }
    var fields = Fields()
    fields["constraints"] = .texts(service.placement.constraints.map(\.description))
    fields["preferences"] = .list(preferences)
    fields["max_replicas_per_node"] = .number(service.placement.maximumPerNode, unless: 0)
    return fields.optionalMapping
  }

  private func resources() -> YAMLValue? {
    let resources = service.template.resources
    var limits = Fields()
    limits["cpus"] = .fraction(resources.limitNanoCPUs, digits: 9)
    limits["memory"] = .size(resources.limitMemoryBytes, unless: 0)
    limits["pids"] = .number(resources.limitProcesses, unless: 0)
    var reservations = Fields()
    reservations["cpus"] = .fraction(resources.reservedNanoCPUs, digits: 9)
    reservations["memory"] = .size(resources.reservedMemoryBytes, unless: 0)
    var fields = Fields()
    fields["limits"] = limits.optionalMapping
    fields["reservations"] = reservations.optionalMapping
    return fields.optionalMapping
  }

  private func restartPolicy() -> YAMLValue? {
    let policy = service.restart
    let standard = RestartPolicy()
    var fields = Fields()
    fields["condition"] = .text(policy.condition == standard.condition ? nil : policy.condition.word)
    fields["delay"] = .duration(policy.delay, unless: standard.delay)
    fields["max_attempts"] = .number(policy.maximumAttempts, unless: standard.maximumAttempts)
    fields["window"] = .duration(policy.window, unless: standard.window)
    return fields.optionalMapping
  }

  private func policy(_ policy: UpdatePolicy) -> YAMLValue? {
    let standard = UpdatePolicy()
    var fields = Fields()
    fields["order"] = .text(
      policy.order == standard.order && !policy.isStopFirstWritten ? nil : policy.order.word)
    fields["parallelism"] = .number(policy.parallelism, unless: standard.parallelism)
    fields["delay"] = .duration(policy.delay, unless: standard.delay)
    fields["monitor"] = .duration(policy.monitor, unless: standard.monitor)
    fields["failure_action"] = .text(
      policy.failureAction == standard.failureAction ? nil : policy.failureAction.word)
    fields["max_failure_ratio"] = .fraction(Int64(policy.maximumFailurePermille), digits: 3)
    return fields.optionalMapping
  }
}
