internal import Cluster

/// The top-level `volumes`: the full names by which nodes know them, `STACK_NAME` or the name itself where the volume
/// is external or names itself, and the options they are made with.
struct VolumeDefinitions {
  struct Volume {
    let fullName: String
    var driverOptions: [Setting] = []
    var options = MountOptions()
    /// Where its driver options are declared.
    var definition: Element?
  }

  private let volumes: [String: Volume]

  private static let keys = Keys(known: ["name", "driver", "driver_opts", "external", "labels"])

  init(_ element: Element?, stackName: String) {
    var volumes: [String: Volume] = [:]
    for field in element?.fields() ?? [] where !field.key.hasPrefix("x-") || field.value.isNull {
      volumes[field.key] = Self.volume(field, stackName: stackName)
    }
    self.volumes = volumes
  }

  func volume(_ name: String) -> Volume? { volumes[name] }

  private static func volume(_ field: Field, stackName: String) -> Volume {
    let standard = "\(stackName)_\(field.key)"
    let record = field.value.isNull ? nil : Record(field.value, keys)
    let name = record?["name"]?.optionalText()
    if let external = External(record?["external"]), external.isExternal {
      return Volume(fullName: external.name ?? name ?? field.key)
    }
    var volume = Volume(fullName: name ?? standard, driverOptions: record?["driver_opts"]?.settings() ?? [])
    volume.options.labels = record?["labels"]?.settings() ?? []
    volume.options.driver = record?["driver"]?.optionalText().flatMap { $0 == "local" ? nil : $0 }
    volume.definition = record?.keyElement("driver_opts")
    return volume
  }
}
