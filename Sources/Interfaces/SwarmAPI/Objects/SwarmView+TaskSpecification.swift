internal import Cluster
internal import Timing

extension SwarmView {
  /// Swarm's `TaskSpec` from the model, as `docker stack deploy` would write it.
  func taskSpecification(_ template: TaskTemplate, of service: Service, stack: String) -> JSON {
    let isOfStack = stack != ServiceName.standaloneStack
    var names = template.networks(inStack: stack)
    if !isOfStack, names == ["\(stack)_default"] { names = [] }
    let networks = names.map { network -> JSON in
      let aliases = service.endpoint?.aliases.filter { $0.network == network }.map(\.name) ?? []
      return ["Target": id(.networks, network), "Aliases": aliases + (isOfStack ? [service.name] : [])]
    }
    return [
      "ContainerSpec": containerSpecification(template, stack: stack), "Networks": networks,
      "Resources": template.resources.swarmDocument, "RestartPolicy": service.restart.swarmDocument,
      "Placement": service.placement.swarmDocument,
      "LogDriver": template.logging.map { JSON(["Name": $0.driver, "Options": $0.options.dictionary]) },
    ]
  }

  private func containerSpecification(_ template: TaskTemplate, stack: String) -> JSON {
    let healthcheck = template.healthcheck.map { check -> JSON in
      [
        "Test": check.test, "Interval": check.interval.nanoseconds,
        "Timeout": check.timeout.nanoseconds,
        "StartPeriod": check.startPeriod.nanoseconds, "Retries": check.retries,
      ]
    }
    var labels = template.labels.dictionary
    if stack != ServiceName.standaloneStack { labels[Self.stackLabel] = stack }
    let common: JSON = [
      "Image": template.swarmImage, "Labels": labels,
      "Command": template.entrypoint, "Args": template.command,
      "Env": template.environment.map { "\($0.name)=\($0.value)" }, "Hostname": template.hostname,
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
    let forbidsPrivileges = template.securityOptions.contains(where: TaskTemplate.forbidsNewPrivileges)
    let privileges: JSON? = forbidsPrivileges ? JSON(["NoNewPrivileges": true]) : nil
    return common.merging([
      "Privileges": privileges, "OomScoreAdj": options.outOfMemoryScore,
      "Secrets": references(.secret, of: template), "Configs": references(.config, of: template),
      "DNSConfig": resolver, "Hosts": hosts, "Ulimits": limits, "Groups": options.addedGroups,
      "TTY": options.hasTerminal, "OpenStdin": options.keepsInputOpen,
    ])
  }
}

extension TaskTemplate {
  /// With the digest that it is pinned to, as Docker's client writes it.
  var swarmImage: String { Self.swarmImage(image, pinnedTo: imagePin?.digest) }

  static func swarmImage(_ image: String, pinnedTo digest: String?) -> String {
    guard let digest, case let name = ImageName(image), name.digest == nil else { return image }
    return image + (name.tag == nil ? ":latest@" : "@") + digest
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
      if configuresDriver { driver = JSON(["Name": more.driver, "Options": settings.dictionary]) }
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
    // Swarm's window of 0 has no end.
    return [
      "Condition": name, "Delay": delay.nanoseconds, "MaxAttempts": maximumAttempts,
      "Window": max(1, window.nanoseconds),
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
