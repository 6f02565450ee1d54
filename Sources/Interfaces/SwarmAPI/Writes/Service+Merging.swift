internal import Cluster

extension Service {
  /// The service with the changes that a client has made to it.
  ///
  /// Swarm's JSON lacks some settings, such as `shm_size`, and clients reorder lists. So only the parts that
  /// differ from what the client was shown are taken; otherwise a scale could replace every task.
  ///
  /// - Parameter shown: this service as a client reads it, translated back.
  func merging(_ new: Service, shown: Service) -> Service {
    var result = self
    func take<Value: Equatable>(_ path: WritableKeyPath<Service, Value>) {
      if new[keyPath: path] != shown[keyPath: path] { result[keyPath: path] = new[keyPath: path] }
    }
    func takeInAnyOrder<Element: Hashable>(_ path: WritableKeyPath<Service, [Element]>) {
      if Set(new[keyPath: path]) != Set(shown[keyPath: path]) { result[keyPath: path] = new[keyPath: path] }
    }
    take(\.mode)
    take(\.placement)
    take(\.restart)
    take(\.update)
    take(\.rollback)
    take(\.labels)
    take(\.job)
    take(\.updateCommands)
    take(\.template.entrypoint)
    take(\.template.command)
    take(\.template.environment)
    take(\.template.user)
    take(\.template.workingDirectory)
    take(\.template.hostname)
    take(\.template.labels)
    take(\.template.secrets)
    take(\.template.healthcheck)
    take(\.template.stopGracePeriod)
    take(\.template.stopSignal)
    take(\.template.resources)
    take(\.template.runsInit)
    take(\.template.isReadOnly)
    take(\.template.sysctls)
    take(\.template.ulimits)
    take(\.template.nameServers)
    take(\.template.logging)
    take(\.template.options)
    takeInAnyOrder(\.template.mounts)
    takeInAnyOrder(\.template.networks)
    takeInAnyOrder(\.template.ports)
    takeInAnyOrder(\.template.addedCapabilities)
    takeInAnyOrder(\.template.droppedCapabilities)
    takeInAnyOrder(\.template.extraHosts)
    for option in new.template.securityOptions where !template.securityOptions.contains(option) {
      result.template.securityOptions.append(option)
    }

    // A client that has not resolved the image leaves its pin as it is.
    if ImageName(new.template.image).canonical == ImageName(template.image).canonical {
      result.template.imagePin = new.template.imagePin ?? template.imagePin
    } else {
      result.template.image = new.template.image
      result.template.imagePin = new.template.imagePin
    }

    var merged = endpoint ?? ServiceEndpoint()
    let aliases = new.endpoint?.aliases ?? []
    if Set(aliases) != Set(merged.aliases) { merged.aliases = aliases }
    merged.resolvesToTasks = new.endpoint?.resolvesToTasks ?? false
    result.endpoint = merged == ServiceEndpoint() ? nil : merged
    return result
  }
}
