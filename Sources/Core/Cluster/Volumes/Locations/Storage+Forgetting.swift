extension Storage {
  /// Describes a service or container that mounts the name, as a local or a shared volume; nil if none does.
  public func mountingUser(ofVolume name: String) -> String? {
    if let service = services.users(of: [name]).first { return "service \(service)" }
    for task in tasks.values + oneOffs.values where !task.isDone {
      guard let template = services[task.service]?.template(of: task.revision) else { continue }
      if template.mounts(anyOf: [name]) { return "a container of \(task.service)" }
    }
    return nil
  }

  /// Describes a service, container or operation that needs the local volume; nil if none does. The local copy of a shared
  /// volume is needed only by a fill.
  public func user(ofVolume name: String) -> String? {
    let shared = sharedVolumes[name]
    if shared?.fill?.attempt?.origin != nil { return "its copy into the database" }
    if !(shared?.isInForce ?? false), let user = mountingUser(ofVolume: name) { return user }
    if let declared = volumes.backedUp(source: name) { return "the `x-backup` of \(declared.name)" }
    if isMoving(volume: name) { return "a move" }
    let copy = staleCopies.values.first { nodes.has($0.node) && $0.storage.contains { $0.source == name } }
    return copy.map { "node \($0.node), which has yet to set an old copy aside" }
  }

  mutating func forget(volume name: String) -> Outcome {
    if let user = user(ofVolume: name) { return .refused(.coded(.volumeInUse(volume: name, user: user))) }
    guard localVolumes.has(name) else { return .unchanged }
    localVolumes[name] = nil
    return .accepted
  }
}
