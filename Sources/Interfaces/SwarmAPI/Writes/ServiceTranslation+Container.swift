internal import Cluster
internal import StackFile

extension ServiceTranslation {
  /// Fields whose values need no conversion, and their keys in a stack file.
  private static let plainKeys = [
    "Command": "entrypoint", "Args": "command", "Hostname": "hostname", "Dir": "working_dir", "User": "user",
    "Groups": "group_add", "Init": "init", "StopSignal": "stop_signal", "TTY": "tty",
    "OpenStdin": "stdin_open",
    "ReadOnly": "read_only", "Isolation": "isolation", "Sysctls": "sysctls", "OomScoreAdj": "oom_score_adj",
  ]

  /// The stack file's keys for a `ContainerSpec`, without the image.
  mutating func container(_ container: RequestField) throws(APIError) -> [String: Value] {
    var keys: [String: Value] = [:]
    for (field, key) in Self.plainKeys { keys[key] = container[field].value }
    keys["labels"] = container["Labels"].removing(stackLabels).value
    // A name without a value is left unset, as by Docker.
    let variables = container["Env"].items.filter { $0.text.flatMap { Setting(assignment: $0) } != nil }
    keys["environment"] = container["Env"].list(variables.map(\.value))
    keys["healthcheck"] = Self.healthcheck(container["Healthcheck"])
    keys["stop_grace_period"] = container["StopGracePeriod"].quantity("ns")
    for (field, key) in [("CapabilityAdd", "cap_add"), ("CapabilityDrop", "cap_drop")] {
      let names = container[field].items.map { item -> Value? in
        item.scalar(String((item.text ?? "").uppercased().trimmingPrefix("CAP_")))
      }
      keys[key] = container[field].list(names)
    }
    if case let field = container["Privileges"]["NoNewPrivileges"], field.isGiven {
      keys["security_opt"] = field.list([field.scalar("no-new-privileges")])
    }
    keys["dns"] = container["DNSConfig"]["Nameservers"].value
    keys["dns_search"] = container["DNSConfig"]["Search"].value
    keys["dns_opt"] = container["DNSConfig"]["Options"].value
    keys["extra_hosts"] = try Self.hosts(container["Hosts"])
    var limits: [String: Value] = [:]
    for limit in container["Ulimits"].items {
      limits[limit["Name"].text ?? ""] = limit.mapping([
        "soft": limit["Soft"].value, "hard": limit["Hard"].value,
      ])
    }
    keys["ulimits"] = Value(.mapping(limits), at: container["Ulimits"].path)
    keys["volumes"] = try mounts(container["Mounts"])
    for kind in [SecretID.Kind.secret, .config] {
      keys[kind.rawValue + "s"] = try files(kind, container[kind.field + "s"])
    }
    return keys
  }

  private static func healthcheck(_ check: RequestField) -> Value? {
    guard check.removing(["StartInterval"]).isGiven else { return nil }
    return check.mapping([
      "test": check["Test"].value, "retries": check["Retries"].value,
      "interval": check["Interval"].quantity("ns"),
      "timeout": check["Timeout"].quantity("ns"), "start_period": check["StartPeriod"].quantity("ns"),
    ])
  }

  /// Swarm has lines of a hosts file: an address, then its names.
  private static func hosts(_ lines: RequestField) throws(APIError) -> Value {
    var hosts: [Value?] = []
    for line in lines.items {
      let words = (line.text ?? "").split(whereSeparator: \.isWhitespace)
      guard words.count > 1 else { throw line.error("write an address and its names") }
      for name in words.dropFirst() { hosts.append(line.scalar("\(name)=\(words[0])")) }
    }
    return lines.list(hosts)
  }

  // MARK: Mounts

  private mutating func mounts(_ list: RequestField) throws(APIError) -> Value {
    var mounts: [Value?] = []
    for mount in list.items {
      let volume = mount["VolumeOptions"]
      let temporary = mount["TmpfsOptions"]
      var source = mount["Source"].value
      if mount["Type"].text?.lowercased() == "volume", let name = mount["Source"].text {
        let driver = volume["DriverConfig"]
        let definition = volume.mapping([
          "name": source, "driver": driver["Name"].value, "driver_opts": driver["Options"].value,
          "labels": volume["Labels"].removing(stackLabels).value,
        ])
        // Each mount of a volume has its own options.
        source = mount["Source"].scalar(
          define(definition, in: "volumes", as: "\(name) of mount \(mounts.count)"))
      } else if volume["Labels"].json != nil || volume["DriverConfig"].isGiven {
        throw volume.error("only a named volume has labels or a driver; name it")
      }
      mounts.append(
        mount.mapping([
          "type": mount["Type"].value, "source": source,
          "target": mount["Target"].value ?? mount["Target"].scalar(""), "read_only": mount["ReadOnly"].value,
          "bind": mount.mapping(["propagation": mount["BindOptions"]["Propagation"].value]),
          "volume": mount.mapping(["nocopy": volume["NoCopy"].value]),
          "tmpfs": mount.mapping(["size": temporary["SizeBytes"].value, "mode": temporary["Mode"].value]),
        ]))
    }
    return list.list(mounts)
  }

  private mutating func files(_ kind: SecretID.Kind, _ references: RequestField) throws(APIError) -> Value {
    var files: [Value?] = []
    for reference in references.items {
      let file = reference["File"]
      let field = reference[kind.field + "Name"]
      guard let target = file["Name"].value else {
        throw file.error("a \(kind.rawValue) can only be mounted as a file; name its target")
      }
      let name = field.text ?? ""
      let key = define(Self.external(name, at: field), in: kind.rawValue + "s", as: name)
      let mode = file["Mode"].json?.whole.map { file["Mode"].scalar("0o" + String($0, radix: 8)) }
      files.append(
        reference.mapping([
          "source": field.scalar(key), "target": target, "uid": file["UID"].value, "gid": file["GID"].value,
          "mode": mode,
        ]))
    }
    return references.list(files)
  }

  /// A client that has read the ID of an earlier version keeps that version by writing it back.
  func keepEarlierSecrets(of container: RequestField, in template: inout TaskTemplate) {
    let stored = view.state.services[name]?.specification.template.secrets ?? []
    for (place, mount) in (template.secrets ?? []).enumerated() {
      let field = mount.id.kind.field
      let earlier = view.id(mount.id, isCurrent: false)
      guard container[field + "s"].items.contains(where: { $0[field + "ID"].text == earlier }) else {
        continue
      }
      template.secrets?[place].version = stored.first { $0.id == mount.id }?.version
    }
  }
}

extension SecretID.Kind {
  /// As in `Secrets`, `SecretID` and `SecretName`.
  var field: String { self == .secret ? "Secret" : "Config" }
}

extension Setting {
  /// Reads `NAME=value`; nil without the sign.
  init?(assignment text: String) {
    let scalars = text.unicodeScalars
    guard let sign = scalars.firstIndex(of: "=") else { return nil }
    self.init(String(scalars[..<sign]), String(scalars[sign...].dropFirst()))
  }
}
