internal import Cluster
internal import DockerEngine
internal import Raft

extension SwarmView {
  /// Swarm's `TaskSpec`, with masks for environment values and for the options of log and volume drivers,
  /// which may hold credentials.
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
      "LogDriver": template.logging.map { JSON(["Name": $0.driver, "Options": Masks.hiding($0.options)]) },
      "ForceUpdate": 0,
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
    var labels = template.labels.dictionary
    if stack != ServiceName.standaloneStack { labels[Self.stackLabel] = stack }
    let common: JSON = [
      "Image": template.image, "Labels": labels,
      "Command": template.entrypoint.map(redact), "Args": template.command.map(redact),
      "Env": template.environment.map { "\($0.name)=***" }, "Hostname": template.hostname,
      "Dir": template.workingDirectory, "User": template.user, "Init": template.runsInit,
      "ReadOnly": template.isReadOnly, "Mounts": template.mounts.map(\.swarmDocument),
      "Healthcheck": healthcheck,
      "StopSignal": template.stopSignal, "StopGracePeriod": template.stopGracePeriod.nanoseconds,
      "CapabilityAdd": template.addedCapabilities, "CapabilityDrop": template.droppedCapabilities,
      "Sysctls": template.sysctls.dictionary,
    ]
    let options = template.options ?? ContainerOptions()
    let resolver: JSON = [
      "Nameservers": template.nameServers, "Search": options.searchDomains,
      "Options": options.resolverOptions,
    ]
    let hosts = template.extraHosts.map { host -> String in
      let name = host.prefix { $0 != ":" }
      return "\(host.dropFirst(name.count + 1)) \(name)"
    }
    let limits = template.ulimits.map { JSON(["Name": $0.name, "Soft": $0.soft, "Hard": $0.hard]) }
    return common.merging([
      "Secrets": references(.secret, of: template), "Configs": references(.config, of: template),
      "DNSConfig": resolver, "Hosts": hosts, "Ulimits": limits, "Groups": options.addedGroups,
      "TTY": options.hasTerminal, "OpenStdin": options.keepsInputOpen,
    ])
  }
}

extension Mount {
  fileprivate var swarmDocument: JSON {
    let common: JSON = ["Source": source, "Target": target, "ReadOnly": isReadOnly]
    let more = options ?? MountOptions()
    switch kind {
    case .bind:
      return common.merging([
        "Type": "bind", "BindOptions": more.propagation.map { JSON(["Propagation": $0]) },
      ])
    case .volume(let settings):
      var driver: JSON?
      if configuresDriver { driver = JSON(["Name": more.driver, "Options": Masks.hiding(settings)]) }
      let volume: JSON = ["NoCopy": more.skipsCopy, "Labels": more.labels.dictionary, "DriverConfig": driver]
      return common.merging(["Type": "volume", "VolumeOptions": volume])
    case .temporary:
      let temporary: JSON = ["SizeBytes": more.sizeBytes, "Mode": more.permissions]
      return common.merging(["Type": "tmpfs", "TmpfsOptions": temporary])
    }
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
