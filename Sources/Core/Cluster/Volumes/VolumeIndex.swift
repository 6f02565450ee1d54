/// The users and the nodes of every volume and host path at once, for the lists of all volumes.
package struct VolumeIndex {
  private let storage: Storage
  private let mounts: MountIndex
  /// Each follows from all volumes of its service. Looked up only, never iterated.
  private var places: [ServiceName: Storage.WriterPlace] = [:]

  package init(_ storage: Storage) {
    self.storage = storage
    mounts = MountIndex(storage.services)
    for (name, service) in storage.services
    where service.mountedTemplates.contains(where: { !$0.mounts.isEmpty }) {
      places[name] = storage.place(ofWriter: name)
    }
  }

  /// Sorted.
  package func users(of source: String) -> [ServiceName] { mounts.users(of: source) }

  /// Sorted.
  package func writers(of source: String) -> [ServiceName] { mounts.writers(of: source) }

  /// See `Storage.dataNodes(ofVolume:)`.
  package func dataNodes(of source: String) -> [String] {
    storage.dataNodes(ofVolume: source, writers: writers(of: source)) { places[$0] ?? .unpinned(hosts: []) }
  }
}
