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
    /// The size of the definition, which each mount repeats.
    var bytes = 0
  }

  /// A volume that has keys, for `VolumeBackupReader` and `SharedVolumeReader`.
  struct Declaration {
    let field: Field
    let record: Record
    let source: String
  }

  private let volumes: [String: Volume]
  private(set) var declarations: [Declaration] = []

  private static let keys = Keys(
    known: ["name", "driver", "driver_opts", "external", "labels", "x-backup", "x-disposable", "x-shared"])

  init(_ element: Element?, stackName: String) {
    var volumes: [String: Volume] = [:]
    for field in element?.fields() ?? [] {
      SharedVolumeReader.checkIndentation(of: field)
      guard !field.key.hasPrefix("x-") || field.value.isNull else { continue }
      let record = field.value.isNull ? nil : Record(field.value, Self.keys)
      var volume = Self.volume(field, record, stackName: stackName)
      if let record {
        declarations.append(Declaration(field: field, record: record, source: volume.fullName))
      }
      let settings = (volume.driverOptions + volume.options.labels).flatMap { [$0.name, $0.value] }
      volume.bytes = ([volume.fullName, volume.options.driver ?? ""] + settings).reduce(0) {
        $0 + $1.utf8.count
      }
      volumes[field.key] = volume
    }
    self.volumes = volumes
  }

  func volume(_ name: String) -> Volume? { volumes[name] }

  private static func volume(_ field: Field, _ record: Record?, stackName: String) -> Volume {
    let standard = "\(stackName)_\(field.key)"
    let name = record?["name"]?.optionalText()
    if let external = External(record?["external"]), external.isExternal {
      return Volume(fullName: external.name ?? name ?? field.key)
    }
    var volume = Volume(fullName: name ?? standard, driverOptions: record?["driver_opts"]?.settings() ?? [])
    volume.options.labels = record?["labels"]?.settings() ?? []
    volume.options.driver = record?["driver"]?.optionalText().flatMap { $0 == "local" ? nil : $0 }
    volume.definition = record?.keyElement("driver_opts")
    let isBind = (volume.driverOptions["o"] ?? "").split(separator: ",").contains {
      $0 == "bind" || $0 == "rbind"
    }
    if volume.options.driver == nil, isBind {
      let surroundings = field.value.reading.surroundings
      volume.driverOptions = volume.driverOptions.map {
        $0.name == "device" ? Setting($0.name, surroundings.expandingHome($0.value)) : $0
      }
    }
    return volume
  }
}
