internal import Cluster
internal import DockerEngine
internal import Raft

extension SwarmView {
  /// Swarm's `TaskSpec`, without environment values and without the options of log and volume drivers, which may
  /// hold credentials.
  func taskSpecification(_ template: TaskTemplate, of service: Service, stack: String) -> JSON {
    let networks = template.networks(inStack: stack).map { network -> JSON in
      let aliases = service.endpoint?.aliases.filter { $0.network == network }.map(\.name) ?? []
      return ["Target": id(.networks, network), "Aliases": aliases + [service.name]]
    }
    return [
      "ContainerSpec": containerSpecification(template, stack: stack), "Networks": networks,
      "Runtime": "container",
      "Resources": template.resources.swarmDocument, "RestartPolicy": service.restart.swarmDocument,
      "Placement": service.placement.swarmDocument,
      "LogDriver": template.logging.map { JSON(["Name": $0.driver]) },
    ]
  }

  private func containerSpecification(_ template: TaskTemplate, stack: String) -> JSON {
    // Stack files often interpolate one password into both the environment and a command.
    let redact = Redaction(template.environment).apply(toCommand:)
    let healthcheck = template.healthcheck.map { check -> JSON in
      [
        "Test": redact(check.test), "Interval": check.interval.nanoseconds,
        "Timeout": check.timeout.nanoseconds,
        "StartPeriod": check.startPeriod.nanoseconds, "Retries": check.retries,
      ]
    }
    return [
      "Image": template.image, "Labels": (template.labels + [Setting(Self.stackLabel, stack)]).dictionary,
      "Command": template.entrypoint.map(redact), "Args": template.command.map(redact),
      "Env": template.environment.map { "\($0.name)=***" }, "Hostname": template.hostname,
      "Dir": template.workingDirectory, "User": template.user, "Init": template.runsInit,
      "ReadOnly": template.isReadOnly, "Mounts": template.mounts.map(\.swarmDocument),
      "Healthcheck": healthcheck,
      "StopSignal": template.stopSignal, "StopGracePeriod": template.stopGracePeriod.nanoseconds,
      "CapabilityAdd": template.addedCapabilities, "CapabilityDrop": template.droppedCapabilities,
      "Sysctls": template.sysctls.dictionary,
    ]
  }
}

extension Mount {
  fileprivate var swarmDocument: JSON {
    let type =
      switch kind {
      case .bind: "bind"
      case .volume: "volume"
      case .temporary: "tmpfs"
      }
    return ["Type": type, "Source": source, "Target": target, "ReadOnly": isReadOnly]
  }
}

extension Resources {
  fileprivate var swarmDocument: JSON {
    [
      "Limits": JSON(["NanoCPUs": limitNanoCPUs, "MemoryBytes": limitMemoryBytes, "Pids": limitProcesses]),
      "Reservations": JSON(["NanoCPUs": reservedNanoCPUs, "MemoryBytes": reservedMemoryBytes]),
    ]
  }
}

extension RestartPolicy {
  fileprivate var swarmDocument: JSON {
    let name =
      switch condition {
      case .any: "any"
      case .onFailure: "on-failure"
      case .none: "none"
      }
    return [
      "Condition": name, "Delay": delay.nanoseconds, "MaxAttempts": maximumAttempts,
      "Window": window.nanoseconds,
    ]
  }
}

extension Placement {
  fileprivate var swarmDocument: JSON {
    [
      "Constraints": constraints.map(\.description), "MaxReplicas": maximumPerNode,
      "Preferences": spread.map { JSON(["Spread": JSON(["SpreadDescriptor": "node.labels.\($0)"])]) },
    ]
  }
}
