extension State {
  func checkSharedVolumes(_ check: InvariantCheck) {
    for volume in sharedVolumes.values {
      let database = databases[volume.specification.database]
      let stores = database?.specification.fileStores ?? []
      check(
        database?.stack == volume.stack && stores.contains(volume.store),
        "a shared volume's store is in a database of its stack")
      check(
        volume.isInForce || volume.isDeleted || volume.fill != nil,
        "a shared volume is in force, deleted or about to be filled")
    }
    for service in services.values {
      let templates = [service.specification.template] + service.revisions.map(\.template)
      check(
        templates.allSatisfy { sharedVolumes.marking($0) == $0 },
        "exactly the mounts of the shared volumes in force are shared")
    }
  }

  func checkSharedVolumeTransition(from old: State, _ check: InvariantCheck) {
    for (source, volume) in sharedVolumes {
      check(
        volume.generation >= old.sharedVolumes[source]?.generation ?? 0,
        "a shared volume's generation never falls")
    }
  }
}
