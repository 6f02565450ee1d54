/// The users and the nodes of every volume and host path at once, for the lists of all volumes.
package struct VolumeIndex {
  private let storage: Storage
  private let mounts: MountIndex
  /// Each writer's place follows from all volumes of its service. The map is looked up only, never iterated.
  private var places: [ServiceName: Storage.WriterPlace] = [:]

  package init(_ storage: Storage) {
    self.storage = storage
    mounts = MountIndex(storage.services)
    for (name, service) in storage.services
    where service.mountedTemplates.contains(where: { !$0.mounts.isEmpty }) {
      places[name] = storage.place(ofWriter: name)
    }
  }

  /// The volume's users, sorted.
  package func users(of source: String) -> [ServiceName] { mounts.users(of: source) }

  /// The volume's writers, sorted.
  package func writers(of source: String) -> [ServiceName] { mounts.writers(of: source) }

  /// The nodes with the volume's data: see `Storage.dataNodes(ofVolume:)`.
  package func dataNodes(of source: String) -> [String] {
    storage.dataNodes(ofVolume: source, writers: writers(of: source)) { places[$0] ?? .unpinned(hosts: []) }
  }
}
