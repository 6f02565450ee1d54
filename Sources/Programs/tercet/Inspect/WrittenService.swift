import Cluster
import Timing
import YAMLReader

/// One service of a `WrittenStack`. Its routes, schedule and update commands follow from its labels.
struct WrittenService {
  let service: Service
  let file: WrittenStack
  let values: HiddenValues.Scope

  init(_ service: Service, in file: WrittenStack) {
    self.service = service
    self.file = file
    values = file.hidden.scope(of: service.name, service.attributes)
  }

  private var template: TaskTemplate { service.template }

  func fields() -> Fields {
    var fields = Fields()
    fields["image"] = .text(template.image)
    addProcess(to: &fields)
    fields["labels"] = values.settings(template.labels, at: "labels")
    fields["ports"] = ports()
    fields["networks"] = file.networks(template.networks, aliases: service.endpoint?.aliases ?? [])
    fields["volumes"] = .list(template.mounts.compactMap(entry(for:)))
    fields["secrets"] = secrets(of: .secret)
    fields["configs"] = secrets(of: .config)
    fields["healthcheck"] = isJobByDependency ? nil : template.healthcheck.map(healthcheck)
    addSurroundings(to: &fields)
    addRights(to: &fields)
    fields["depends_on"] = dependencies()
    fields["deploy"] = deploy()
    fields["x-restart-unstated"] = .flag(service.restart.isUnstated != nil && fields["deploy"] != nil)
    return fields
  }

  private func addProcess(to fields: inout Fields) {
    fields["entrypoint"] = values.command(template.entrypoint, at: "entrypoint")
    fields["command"] = values.command(template.command, at: "command")
    fields["environment"] = values.settings(template.environment, at: "environment")
    fields["user"] = values.text(template.user, at: "user")
    fields["working_dir"] = values.text(template.workingDirectory, at: "working_dir")
    fields["hostname"] = values.text(template.hostname, at: "hostname")
    fields["init"] = template.runsInit.map { .literal("\($0)") }
    fields["tty"] = .flag(template.options?.hasTerminal ?? false)
    fields["stdin_open"] = .flag(template.options?.keepsInputOpen ?? false)
    fields["stop_signal"] = .text(template.stopSignal)
    fields["stop_grace_period"] = .duration(
      template.stopGracePeriod, unless: TaskTemplate(image: "").stopGracePeriod)
  }

  private func addSurroundings(to fields: inout Fields) {
    fields["tmpfs"] = .texts(template.temporaryFilesystems)
    fields["shm_size"] = .size(template.sharedMemoryBytes)
    fields["extra_hosts"] = .list(values.items(template.extraHosts, at: "extra_hosts"))
    fields["dns"] = .texts(template.nameServers)
    fields["dns_search"] = .texts(template.options?.searchDomains)
    fields["dns_opt"] = .texts(template.options?.resolverOptions)
    if let logging = template.logging {
      var keys = Fields()
      keys["driver"] = .text(logging.driver)
      keys["options"] = values.settings(logging.options, at: "logging.options")
      fields["logging"] = keys.mapping
    }
  }

  private func addRights(to fields: inout Fields) {
    fields["read_only"] = .flag(template.isReadOnly)
    fields["cap_add"] = .texts(template.addedCapabilities)
    fields["cap_drop"] = .texts(template.droppedCapabilities)
    fields["group_add"] = .texts(template.options?.addedGroups)
    fields["security_opt"] = .texts(template.securityOptions)
    fields["sysctls"] = values.settings(template.sysctls, at: "sysctls")
    fields["oom_score_adj"] = .number(template.options?.outOfMemoryScore ?? 0, unless: 0)
    var limits = Fields()
    for limit in template.ulimits {
      var keys = Fields()
      keys["soft"] = .number(limit.soft)
      keys["hard"] = .number(limit.hard)
      limits[limit.name] = keys.mapping
    }
    fields["ulimits"] = limits.optionalMapping
  }

  private func healthcheck(_ check: Healthcheck) -> YAMLValue {
    // Without a test, zero keeps the image's value.
    let standard =
      check.test.isEmpty
      ? Healthcheck(test: [], interval: .zero, timeout: .zero, retries: 0) : Healthcheck(test: [])
    let form = check.test.prefix(1).compactMap { YAMLValue.text($0) }
    var fields = Fields()
    fields["test"] = .list(form + values.items(Array(check.test.dropFirst()), at: "healthcheck.test"))
    fields["interval"] = .duration(check.interval, unless: standard.interval)
    fields["timeout"] = .duration(check.timeout, unless: standard.timeout)
    fields["start_period"] = .duration(check.startPeriod, unless: standard.startPeriod)
    fields["retries"] = .number(check.retries, unless: standard.retries)
    return fields.mapping
  }

  private func ports() -> YAMLValue? {
    var http = (service.endpoint?.httpPorts ?? [])[...]
    var tcp = (service.endpoint?.tcpPorts ?? [])[...]
    var entries: [YAMLValue] = []
    for port in template.ports {
      var application: String?
      if http.first == port.target {
        application = http.popFirst().map { _ in "http" }
      } else if tcp.first == port.target {
        application = tcp.popFirst().map { _ in "tcp" }
      }
      let transport = port.transport == .tcp ? nil : "\(port.transport)"
      guard application != nil || port.mode == .host || port.address != nil else {
        let published = port.published == 0 ? "" : "\(port.published):"
        entries.append(.string("\(published)\(port.target)" + (transport.map { "/\($0)" } ?? "")))
        continue
      }
      var fields = Fields()
      fields["target"] = .number(port.target)
      fields["published"] = .number(port.published, unless: 0)
      fields["protocol"] = .text(transport)
      fields["host_ip"] = .text(port.address)
      fields["mode"] = .text(port.mode == .host ? "host" : nil)
      fields["app_protocol"] = .text(application)
      entries.append(fields.mapping)
    }
    return .list(entries)
  }

  private func entry(for mount: Mount) -> YAMLValue? {
    let key = "volumes.\(mount.target)"
    let isVolume = mount.kind != .bind && mount.kind != .temporary
    let source =
      mount.source.isEmpty ? nil : isVolume ? file.declarations.key(forVolumeOf: mount) : mount.source
    let hidesSource = !isVolume && values.hides(key)
    let options = mount.options
    var bind = Fields()
    bind["propagation"] = .text(options?.propagation)
    var volume = Fields()
    volume["nocopy"] = .flag(options?.skipsCopy ?? false)
    var temporary = Fields()
    temporary["size"] = .size(options?.sizeBytes ?? 0, unless: 0)
    temporary["mode"] = .mode(options?.permissions ?? 0, unless: 0)
    if let source, !hidesSource, !(source + mount.target).utf8.contains(UInt8(ascii: ":")),
      [bind, volume].allSatisfy({ $0.optionalMapping == nil })
    {
      return .text("\(source):\(mount.target)" + (mount.isReadOnly ? ":ro" : ""))
    }
    var fields = Fields()
    fields["type"] = .text(isVolume ? "volume" : mount.kind == .bind ? "bind" : "tmpfs")
    fields["source"] = hidesSource ? values.text(source, at: key) : .text(source)
    fields["target"] = .text(mount.target)
    fields["read_only"] = .flag(mount.isReadOnly)
    fields["bind"] = bind.optionalMapping
    fields["volume"] = volume.optionalMapping
    fields["tmpfs"] = temporary.optionalMapping
    return fields.mapping
  }

  private func secrets(of kind: SecretID.Kind) -> YAMLValue? {
    let entries = (template.secrets ?? []).filter { $0.id.kind == kind }.map { mount -> YAMLValue in
      var fields = Fields()
      fields["source"] = file.declarations.reference(to: kind, mount.id.name)
      fields["target"] = .text(mount.target)
      fields["uid"] = .text(mount.user == 0 ? nil : "\(mount.user)")
      fields["gid"] = .text(mount.group == 0 ? nil : "\(mount.group)")
      fields["mode"] = .mode(mount.mode, unless: 0o444)
      return fields.mapping
    }
    return .list(entries)
  }
}
