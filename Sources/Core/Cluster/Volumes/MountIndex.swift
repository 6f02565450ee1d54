/// `ServiceMap.users(of:writing:)` for every volume and host path at once. Asking that for each volume would take time in
/// proportion to the square of their number.
struct MountIndex {
  /// Both are looked up only, never iterated.
  private var users: [String: [ServiceName]] = [:]
  private var writers: [String: [ServiceName]] = [:]

  init(_ services: ServiceMap) {
    for (name, service) in services {
      for mount in service.mountedTemplates.flatMap(\.mounts) where mount.isStorage(writing: false) {
        let volume = mount.storageName
        if users[volume]?.last != name { users[volume, default: []].append(name) }
        if !mount.isReadOnly, writers[volume]?.last != name { writers[volume, default: []].append(name) }
      }
    }
  }

  /// Sorted.
  func users(of volume: String) -> [ServiceName] { users[volume] ?? [] }

  /// Sorted.
  func writers(of volume: String) -> [ServiceName] { writers[volume] ?? [] }
}
