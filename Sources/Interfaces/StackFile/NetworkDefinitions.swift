internal import Cluster

/// The top-level `networks`, and the full names by which nodes know them: `STACK_NAME`, or the name itself where the
/// network is external or names itself.
struct NetworkDefinitions {
  private let fullNames: [String: String]
  /// The network of services that name none.
  let defaultName: String
  /// The full names of the networks with `internal: true`.
  let internalNames: Set<String>
  /// The keys of the networks with the driver option `encrypted`.
  let encryptedKeys: [String]

  private static let keys = Keys(
    known: ["name", "driver", "external", "attachable", "internal", "driver_opts"],
    ignored: [
      "ipam": "addresses come from the cluster network's range",
      "labels": "the network has Tercet's own labels",
      "enable_ipv6": "containers have IPv4 addresses",
      "enable_ipv4": "containers have IPv4 addresses",
    ])

  init(_ element: Element?, stackName: String) {
    var fullNames = ["default": "\(stackName)_default"]
    var internalNames: Set<String> = []
    var encryptedKeys: [String] = []
    for field in element?.fields() ?? [] where !field.key.hasPrefix("x-") || field.value.isNull {
      let (name, isInternal) = Self.read(field, stackName: stackName)
      fullNames[field.key] = name
      if isInternal { internalNames.insert(name) }
      if Self.readEncryption(of: field.value) { encryptedKeys.append(field.key) }
    }
    self.encryptedKeys = encryptedKeys
    self.fullNames = fullNames
    self.internalNames = internalNames
    defaultName = fullNames["default"] ?? "\(stackName)_default"
  }

  func fullName(_ name: String) -> String? { fullNames[name] }

  private static func read(_ field: Field, stackName: String) -> (fullName: String, isInternal: Bool) {
    let standard = "\(stackName)_\(field.key)"
    guard !field.value.isNull, let record = Record(field.value, keys) else { return (standard, false) }
    let name = record["name"]?.optionalText()
    if let external = External(record["external"]), external.isExternal {
      let name = external.name ?? name ?? field.key
      if ["host", "none"].contains(name) {
        field.keyElement.error(
          "Docker's network `\(name)` is not supported", remedy: "publish ports with `mode: host` instead")
      }
      if record["internal"]?.bool() == true {
        record.keyElement("internal")?.refuse(
          "the key would not isolate an external network",
          remedy: "remove it here, and set it where the network is defined")
      }
      return (name, false)
    }
    checkDriver(record)
    return (name ?? standard, record["internal"]?.bool() == true)
  }

  /// Docker encrypts a network that has the option, whatever its value is. Its author may still have meant `false`.
  private static func readEncryption(of network: Element) -> Bool {
    guard let options = network.value("driver_opts"), !options.isNull else { return false }
    var isEncrypted = false
    for option in options.fields() ?? [] {
      if option.key == "encrypted" {
        isEncrypted = option.value.quietText?.lowercased() != "false"
      } else {
        option.keyElement.warning(
          .withoutEffect, "the option has no effect", remedy: "all networks share the cluster network")
      }
    }
    return isEncrypted
  }

  private static func checkDriver(_ record: Record) {
    guard let element = record["driver"], let driver = element.text() else { return }
    switch driver {
    case "overlay", "bridge", "default", "": break
    default: element.error("the driver `\(driver)` is not supported", remedy: "use `overlay`")
    }
  }
}

/// A declaration with `external: true`, or the older `external: {name: …}`.
struct External {
  let isExternal: Bool
  let name: String?

  init?(_ element: Element?) {
    guard let element else { return nil }
    if element.isMapping {
      isExternal = true
      name = Record(element, Keys(known: ["name"]))?["name"]?.optionalText()
    } else {
      guard let value = element.bool() else { return nil }
      isExternal = value
      name = nil
    }
  }
}
