import Cluster
import Quantities
import Timing

extension TaskTemplate {
  /// All attributes but the image.
  var attributes: [Attribute] {
    Attribute.optional("image.build", imagePin?.summary) + processAttributes
      + Attribute.settings("environment", environment) + Attribute.settings("labels", labels)
      + placeAttributes + healthAttributes + limitAttributes + safetyAttributes + (options?.attributes ?? [])
  }

  private var processAttributes: [Attribute] {
    (entrypoint.map { [Attribute.words("entrypoint", $0)] } ?? [])
      + (command.map { [Attribute.words("command", $0)] } ?? [])
      + Attribute.freeText("user", user) + Attribute.freeText("working_dir", workingDirectory)
      + Attribute.freeText("hostname", hostname) + Attribute.optional("init", runsInit.map { "\($0)" })
      + [Attribute("stop_grace_period", stopGracePeriod.text)] + Attribute.optional("stop_signal", stopSignal)
      + Attribute.optional("logging.driver", logging?.driver)
      + Attribute.settings("logging.options", logging?.options ?? [])
  }

  private var placeAttributes: [Attribute] {
    mounts.map(\.attribute)
      + (secrets ?? []).map(\.attribute) + Attribute.list("networks", networks)
      + ports.map { Attribute("ports.\($0.key)/\($0.transport)", "to \($0.target), \($0.words)") }
      + Attribute.list("tmpfs", temporaryFilesystems)
      + Attribute.freeText("extra_hosts", extraHosts.isEmpty ? nil : extraHosts.joined(separator: ", "))
      + Attribute.list("dns", nameServers)
  }

  private var healthAttributes: [Attribute] {
    guard let healthcheck else { return [] }
    return [
      Attribute.words("healthcheck.test", healthcheck.test),
      Attribute("healthcheck.interval", healthcheck.interval.text),
      Attribute("healthcheck.timeout", healthcheck.timeout.text),
      Attribute("healthcheck.start_period", healthcheck.startPeriod.text),
      Attribute("healthcheck.retries", "\(healthcheck.retries)"),
    ]
  }

  private var limitAttributes: [Attribute] {
    let amounts: [(String, Int64, (Int64) -> String)] = [
      ("resources.limits.cpus", resources.limitNanoCPUs, Self.processors),
      ("resources.limits.memory", resources.limitMemoryBytes, DockerSize.text),
      ("resources.limits.pids", resources.limitProcesses, { "\($0)" }),
      ("resources.reservations.cpus", resources.reservedNanoCPUs, Self.processors),
      ("resources.reservations.memory", resources.reservedMemoryBytes, DockerSize.text),
      ("shm_size", sharedMemoryBytes ?? 0, DockerSize.text),
    ]
    return amounts.filter { $0.1 > 0 }.map { Attribute($0.0, $0.2($0.1)) }
      + ulimits.map { Attribute("ulimits.\($0.name)", "\($0.soft):\($0.hard)") }
  }

  private var safetyAttributes: [Attribute] {
    (isReadOnly ? [Attribute("read_only", "true")] : []) + Attribute.list("cap_add", addedCapabilities)
      + Attribute.list("cap_drop", droppedCapabilities)
      + Attribute.settings("sysctls", sysctls) { _ in false }
      + Attribute.list("security_opt", securityOptions)
  }

  private static func processors(_ nano: Int64) -> String { "\(Double(nano) / 1e9)" }
}

extension Mount {
  fileprivate var attribute: Attribute {
    var settings = options?.labels ?? []
    if case .volume(let driverOptions) = kind { settings += driverOptions }
    return Attribute(
      "volumes.\(target)", text, isSecret: Attribute.carriesSecret(text), isFreeText: !settings.isEmpty)
  }

  private var text: String {
    let what =
      switch kind {
      case .bind: source
      case .volume(let options): "volume \(source)" + options.map { ", \($0.name)=\($0.value)" }.joined()
      case .temporary: "tmpfs"
      }
    return what + (options?.words.map { ", \($0)" }.joined() ?? "") + (isReadOnly ? ", read-only" : "")
  }
}

extension MountOptions {
  fileprivate var words: [String] {
    [
      driver.map { "driver \($0)" }, skipsCopy ? "nocopy" : nil, propagation,
      sizeBytes > 0 ? "size \(sizeBytes)" : nil,
      permissions > 0 ? "mode \(String(permissions, radix: 8))" : nil,
    ].compactMap(\.self) + labels.map { "label \($0.name)=\($0.value)" }
  }
}

extension ContainerOptions {
  fileprivate var attributes: [Attribute] {
    Attribute.list("dns_search", searchDomains) + Attribute.list("dns_opt", resolverOptions)
      + Attribute.list("group_add", addedGroups) + Attribute.optional("tty", hasTerminal ? "true" : nil)
      + Attribute.optional("stdin_open", keepsInputOpen ? "true" : nil)
      + Attribute.optional("oom_score_adj", outOfMemoryScore == 0 ? nil : "\(outOfMemoryScore)")
  }
}

extension Port {
  fileprivate var key: String { published == 0 ? "assigned:\(target)" : "\(published)" }

  fileprivate var words: String {
    (mode == .balanced ? "balanced" : "on the task's own node") + (address.map { ", only on \($0)" } ?? "")
  }
}
