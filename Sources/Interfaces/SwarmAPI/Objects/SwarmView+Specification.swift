internal import Cluster
internal import Manager
internal import Timing

// A service's `Spec` is the document that a client wrote, with whatever has changed in the model since. Without a
// document it is rendered from the model, with its empty fields too, which scripts have read since the first release.

extension SwarmView {
  /// The specification with all values: see `Masks`.
  func specification(of service: NamedService) -> JSON {
    specification(
      of: service.state.specification, in: service.name.stack,
      state.record(of: .service(service.name))?.document)
  }

  func specification(of service: Service, in stack: String, _ document: ObjectRecord.Document?) -> JSON {
    var result = WrittenDocument(document)?.specification ?? completed(rendered(service, in: stack))
    if let basis = document?.service {
      let old = Schema.service.normalized(rendered(basis, in: stack))
      let current = Schema.service.normalized(rendered(service, in: stack))
      result = JSON.merge(result, from: old, to: current) ?? current
      // A cron job's replicas are rendered as 0, whatever was written.
      if (basis.job == nil) != (service.job == nil) { result["Mode"] = current["Mode"] }
    }
    if var container = result.container {
      addSecretIDs(to: &container, of: service.template)
      result.container = container
    }
    return result
  }

  /// The service before its last change. If a release before 0.3.0 made that change, only the template is known.
  func previousVersion(of service: NamedService) -> (Service, ObjectRecord.Document?)? {
    if let record = state.record(of: .service(service.name)), let previous = record.previous {
      return (previous, record.previousDocument)
    }
    guard !view.isWorker, let target = service.state.rollbackTarget,
      let template = service.state.template(of: target)
    else { return nil }
    var previous = service.state.specification
    previous.template = template
    return (previous, nil)
  }

  /// `deploy.labels`, and those that `docker stack deploy` adds.
  static func labels(of service: Service, in stack: String) -> [String: String] {
    var labels = service.labels.dictionary
    guard stack != ServiceName.standaloneStack else { return labels }
    labels[stackLabel] = stack
    labels[imageLabel] = service.template.image
    return labels
  }

  private func rendered(_ service: Service, in stack: String) -> JSON {
    let endpoint: JSON = [
      "Mode": service.endpoint?.resolvesToTasks == true ? "dnsrr" : "vip",
      "Ports": service.template.ports.map(\.swarmDocument),
    ]
    return [
      "Name": ServiceName(stack: stack, service: service.name).swarmName,
      "Labels": Self.labels(of: service, in: stack), "Mode": service.swarmModeDocument,
      "TaskTemplate": taskSpecification(service.template, of: service, stack: stack),
      "UpdateConfig": service.update.swarmDocument, "RollbackConfig": service.rollback.swarmDocument,
      "EndpointSpec": endpoint,
    ]
  }

  private func completed(_ rendering: JSON) -> JSON {
    Self.filled(rendering, Schema.service.normalized(rendering))
  }

  private static func filled(_ value: JSON?, _ defaults: JSON) -> JSON {
    guard var value else { return defaults }
    for (key, standard) in defaults.members { value[key] = filled(value[key], standard) }
    return value
  }

  /// The specification with the values of swarmkit's `api/defaults` where it has none, for `insertDefaults`.
  static func insertingDefaults(into specification: JSON) -> JSON {
    let second = 1_000_000_000
    let policy: JSON = [
      "Parallelism": 1, "FailureAction": "pause", "Monitor": 5 * second, "MaxFailureRatio": 0,
      "Order": "stop-first",
    ]
    let task: JSON = [
      "ContainerSpec": JSON(["StopGracePeriod": 10 * second, "DNSConfig": JSON([:])]), "Resources": JSON([:]),
      "RestartPolicy": JSON(["Condition": "any", "Delay": 5 * second, "MaxAttempts": 0]),
      "Placement": JSON([:]),
    ]
    return filled(specification, ["TaskTemplate": task, "UpdateConfig": policy, "RollbackConfig": policy])
  }
}

extension Schema {
  /// A document of our own, in the form of one that a client wrote.
  func normalized(_ document: JSON) -> JSON {
    // Reading fails only for a field that the schema lacks, which `ReadBackTests` rules out.
    (try? read(document)) ?? document
  }
}

extension Service {
  /// The values of the `mode` filter that find it. A cron job is both a service and a job.
  var swarmModes: [String] {
    let name = mode == .global ? "global" : "replicated"
    return (job?.runsOnDeploy == true ? [] : [name]) + (job == nil ? [] : [name + "-job"])
  }

  /// A job with a schedule or events has the mode of its stack file, as under swarm-cronjob.
  fileprivate var swarmModeDocument: JSON {
    guard case .replicated(let count) = mode else {
      return .object([job?.runsOnDeploy == true ? "GlobalJob" : "Global": JSON([:])])
    }
    guard job?.runsOnDeploy == true else { return ["Replicated": JSON(["Replicas": job == nil ? count : 0])] }
    return ["ReplicatedJob": JSON(["MaxConcurrent": count, "TotalCompletions": count])]
  }
}

extension Port {
  var swarmDocument: JSON {
    [
      "Protocol": "\(transport)", "TargetPort": target, "PublishedPort": published,
      "PublishMode": mode == .host ? "host" : "ingress",
    ]
  }
}

extension UpdatePolicy {
  fileprivate var swarmDocument: JSON {
    let action =
      switch failureAction {
      case .pause: "pause"
      case .proceed: "continue"
      case .rollBack: "rollback"
      }
    // Swarm's monitor of 0 is the default one.
    return [
      "Parallelism": parallelism, "Delay": delay.nanoseconds, "Monitor": max(1, monitor.nanoseconds),
      "FailureAction": action, "MaxFailureRatio": Double(maximumFailurePermille) / 1_000,
      "Order": order == .startFirst ? "start-first" : "stop-first",
    ]
  }
}
