/// `ServiceMap.users(of:writing:)` for every volume and host path at once. Asking that for each volume would take time in
/// proportion to the square of their number.
struct MountIndex {
  /// Both maps are looked up only, never iterated.
  private var users: [String: [ServiceName]] = [:]
  private var writers: [String: [ServiceName]] = [:]

  init(_ services: ServiceMap) {
    for (name, service) in services where service.hasMounts {
      for mount in service.mountedTemplates.flatMap(\.mounts) where mount.isStorage(writing: false) {
        let volume = mount.storageName
        if users[volume]?.last != name { users[volume, default: []].append(name) }
        if !mount.isReadOnly, writers[volume]?.last != name { writers[volume, default: []].append(name) }
      }
    }
  }

  /// The volume's users, sorted.
  func users(of volume: String) -> [ServiceName] { users[volume] ?? [] }

  /// The volume's writers, sorted.
  func writers(of volume: String) -> [ServiceName] { writers[volume] ?? [] }
}

extension ServiceMap {
  /// The services that mount a volume or a host path which another service mounts too, in any kept revision. Any other
  /// service is a pin group of its own, which spares a search through the volumes of all services. Looked up only.
  package var withCommonStorage: Set<ServiceName> {
    var firstUsers: [String: ServiceName] = [:]
    var found: Set<ServiceName> = []
    for (name, service) in self {
      let templates = [service.specification.template] + service.revisions.map(\.template)
      for mount in templates.flatMap(\.mounts) where !mount.source.isEmpty {
        let first = firstUsers[mount.storageName] ?? name
        firstUsers[mount.storageName] = first
        if first != name { found.formUnion([first, name]) }
      }
    }
    return found
  }
}
