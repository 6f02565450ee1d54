internal import Cluster
internal import NIOHTTP1

extension ServiceTranslation {
  static let containerKeys = """
    Image Labels Command Args Hostname Env Dir User Groups Privileges Init StopSignal TTY OpenStdin ReadOnly
    Mounts StopGracePeriod Healthcheck Hosts DNSConfig Secrets Configs Isolation Sysctls CapabilityAdd
    CapabilityDrop Ulimits OomScoreAdj
    """

  /// Keys whose values need no conversion.
  private static let plainKeys = [
    "Hostname": "hostname", "Dir": "working_dir", "User": "user", "Groups": "group_add", "Init": "init",
    "StopSignal": "stop_signal", "TTY": "tty", "OpenStdin": "stdin_open", "ReadOnly": "read_only",
    "Isolation": "isolation", "Sysctls": "sysctls",
  ]

  /// The stack file's keys for a `ContainerSpec`, without the image.
  mutating func container(_ container: Fields) throws(APIError) -> JSON {
    var keys: [String: JSON] = [:]
    for (field, key) in Self.plainKeys { keys[key] = container[field] }
    let template = stored?.template
    var labels = try container.dictionary("Labels")
    labels[SwarmView.stackLabel] = nil
    keys["labels"] = labels.json
    keys["environment"] = try environment(of: container).json
    let entrypoint = try masks.restore(container.texts("Command"), from: template?.entrypoint, in: "Command")
    if !entrypoint.isEmpty { keys["entrypoint"] = entrypoint.json }
    keys["command"] = try masks.restore(container.texts("Args"), from: template?.command, in: "Args").json
    keys["healthcheck"] = try healthcheck(of: container)
    keys["stop_grace_period"] = try container.quantity("StopGracePeriod", unit: "ns", keepsZero: true)?.json
    for (field, key) in [("CapabilityAdd", "cap_add"), ("CapabilityDrop", "cap_drop")] {
      keys[key] = try container.texts(field).map { String($0.uppercased().trimmingPrefix("CAP_")) }.json
    }
    if try container.object("Privileges", known: "NoNewPrivileges").given("NoNewPrivileges") != nil {
      keys["security_opt"] = .array([.string("no-new-privileges")])
    }
    // Older clients drop this field from a service that they write back.
    keys["oom_score_adj"] = container.given("OomScoreAdj") ?? template?.options?.outOfMemoryScore.json
    let resolver = try container.object("DNSConfig", known: "Nameservers Search Options")
    keys["dns"] = resolver["Nameservers"]
    keys["dns_search"] = resolver["Search"]
    keys["dns_opt"] = resolver["Options"]
    keys["extra_hosts"] = try Self.hosts(of: container).json
    var limits: [String: JSON] = [:]
    for limit in try container.objects("Ulimits", known: "Name Soft Hard") {
      let name = try limit.text("Name") ?? ""
      limits[name] = ["soft": limit["Soft"] ?? JSON.integer(0), "hard": limit["Hard"] ?? JSON.integer(0)]
    }
    keys["ulimits"] = .object(limits)
    keys["volumes"] = .array(try mounts(of: container))
    keys["secrets"] = .array(try files(.secret, of: container))
    keys["configs"] = .array(try files(.config, of: container))
    return .object(keys)
  }

  func logging(of task: Fields) throws(APIError) -> JSON? {
    guard task.given("LogDriver") != nil else { return nil }
    let driver = try task.object("LogDriver", known: "Name Options")
    let options = try masks.restore(
      driver.dictionary("Options"), from: stored?.template.logging?.options, in: "LogDriver.Options")
    return JSON(["driver": driver["Name"], "options": options])
  }

  /// A name without a value is left unset, as by Docker.
  private func environment(of container: Fields) throws(APIError) -> [String: String] {
    var values: [String: String] = [:]
    for entry in try container.texts("Env") {
      let scalars = entry.unicodeScalars
      guard let sign = scalars.firstIndex(of: "=") else { continue }
      values[String(scalars[..<sign])] = String(scalars[sign...].dropFirst())
    }
    return try masks.restore(values, from: stored?.template.environment, in: "Env")
  }

  private func healthcheck(of container: Fields) throws(APIError) -> JSON? {
    guard container.given("Healthcheck") != nil else { return nil }
    let check = try container.object(
      "Healthcheck", known: "Test Interval Timeout StartPeriod StartInterval Retries")
    let test = try masks.restore(
      check.texts("Test"), from: stored?.template.healthcheck?.test, in: "Healthcheck.Test")
    let keys: JSON = [
      "test": test, "retries": check.given("Retries"), "interval": try check.quantity("Interval", unit: "ns"),
      "timeout": try check.quantity("Timeout", unit: "ns"),
      "start_period": try check.quantity("StartPeriod", unit: "ns"),
      "start_interval": try check.quantity("StartInterval", unit: "ns"),
    ]
    return keys
  }

  /// Swarm has lines of a hosts file: an address, then its names.
  private static func hosts(of container: Fields) throws(APIError) -> [String] {
    var hosts: [String] = []
    for line in try container.texts("Hosts") {
      let words = line.split(whereSeparator: \.isWhitespace)
      guard words.count > 1 else { throw container.error("Hosts", "write each as an address and its names") }
      for name in words.dropFirst() { hosts.append("\(name)=\(words[0])") }
    }
    return hosts
  }

  // MARK: Mounts

  private mutating func mounts(of container: Fields) throws(APIError) -> [JSON] {
    var mounts: [JSON] = []
    let known = "Type Source Target ReadOnly Consistency BindOptions VolumeOptions TmpfsOptions"
    for mount in try container.objects("Mounts", known: known) {
      let type = try mount.text("Type") ?? "volume"
      let bind = try mount.object("BindOptions", known: "Propagation")
      let volume = try mount.object("VolumeOptions", known: "NoCopy Labels DriverConfig")
      let temporary = try mount.object("TmpfsOptions", known: "SizeBytes Mode")
      var source = try mount.text("Source")
      if type == "volume", let name = source {
        let definition = try volumeDefinition(name, volume)
        // Each mount of a volume has its own options.
        source = define(definition, in: "volumes", as: "\(name) of mount \(mounts.count)")
      } else if volume.given("Labels") != nil || volume.given("DriverConfig") != nil {
        throw mount.error("VolumeOptions", "only a named volume has labels or a driver; name it")
      }
      mounts.append([
        "type": type, "source": source, "target": mount["Target"], "read_only": mount["ReadOnly"],
        "bind": JSON(["propagation": bind["Propagation"]]), "volume": JSON(["nocopy": volume["NoCopy"]]),
        "tmpfs": JSON(["size": temporary["SizeBytes"], "mode": temporary["Mode"]]),
      ])
    }
    return mounts
  }

  private func volumeDefinition(_ name: String, _ volume: Fields) throws(APIError) -> JSON {
    let driver = try volume.object("DriverConfig", known: "Name Options")
    var known: [Setting] = []
    for mount in stored?.template.mounts ?? [] where mount.source == name {
      if case .volume(let options) = mount.kind { known += options }
    }
    let options = try masks.restore(driver.dictionary("Options"), from: known, in: driver.path + ".Options")
    var labels = try volume.dictionary("Labels")
    labels[SwarmView.stackLabel] = nil
    return ["name": name, "driver": driver["Name"], "driver_opts": options, "labels": labels]
  }

  private mutating func files(_ kind: SecretID.Kind, of container: Fields) throws(APIError) -> [JSON] {
    let field = kind == .secret ? "Secret" : "Config"
    var files: [JSON] = []
    for reference in try container.objects(field + "s", known: "File \(field)ID \(field)Name") {
      let file = try reference.object("File", known: "Name UID GID Mode")
      guard let target = try file.text("Name") else {
        throw reference.error("File", "a \(kind.rawValue) can only be mounted as a file; name its target")
      }
      let identifier = try reference.text(field + "ID") ?? ""
      var name = try reference.text(field + "Name") ?? ""
      if name.isEmpty { name = try view.secret(identifier, kind).id.name }
      if identifier == view.id(SecretID(kind, name), isCurrent: false) { earlierSecrets.append(target) }
      let key = define(["name": name, "external": true], in: kind.rawValue + "s", as: name)
      let mode: String? = try file.integer("Mode").map { "0o" + String($0, radix: 8) }
      files.append(["source": key, "target": target, "uid": file["UID"], "gid": file["GID"], "mode": mode])
    }
    return files
  }
}
