internal import Cluster
internal import Foundation

extension Service {
  /// The service with the changes that a client has made to it, but for its image.
  ///
  /// Swarm's JSON lacks some settings, such as `shm_size`, and spells others in its own way. So only the settings that
  /// differ from what the client was shown are taken; otherwise a scale could replace every task. They are compared in
  /// their JSON form, so a new setting needs no line here.
  ///
  /// - Parameter shown: this service as a client reads it, translated back.
  func merging(_ new: Service, shown: Service) throws -> Service {
    var new = new
    new.template.takeOrder(from: shown.template)
    if Set(new.endpoint?.aliases ?? []) == Set(endpoint?.aliases ?? []) {
      new.endpoint?.aliases = shown.endpoint?.aliases ?? []
    }
    // The service's parts, and the settings in each.
    let merged = try JSON.merge(comparable, from: shown.comparable, to: new.comparable, depth: 2)
    var result = try JSONDecoder().decode(Service.self, from: JSONEncoder().encode(merged))
    if result.endpoint == ServiceEndpoint() { result.endpoint = nil }
    result.template.image = template.image
    result.template.imagePin = template.imagePin
    // Swarm's JSON has no address, and a change of one port must not open the others.
    for (place, port) in result.template.ports.enumerated() {
      let earlier =
        template.ports.first(where: port.isSameListener)
        ?? template.ports.first { old in
          old.target == port.target && !result.template.ports.contains(where: old.isSameListener)
        }
      result.template.ports[place].address = earlier?.address
    }
    if new.template.securityOptions != shown.template.securityOptions {
      // Swarm's JSON has one of them.
      result.template.securityOptions =
        template.securityOptions.filter { !TaskTemplate.forbidsNewPrivileges($0) }
        + new.template.securityOptions
    }
    return result
  }

  private var comparable: JSON {
    get throws {
      var service = self
      service.endpoint = endpoint ?? ServiceEndpoint()
      return try JSONDecoder().decode(JSON.self, from: JSONEncoder().encode(service))
    }
  }
}

extension TaskTemplate {
  /// Clients sort these lists at will.
  fileprivate mutating func takeOrder(from other: TaskTemplate) {
    func take<Element: Hashable>(_ list: inout [Element], _ ordered: [Element]) {
      if Set(list) == Set(ordered) { list = ordered }
    }
    take(&mounts, other.mounts)
    take(&networks, other.networks)
    take(&ports, other.ports)
    take(&addedCapabilities, other.addedCapabilities)
    take(&droppedCapabilities, other.droppedCapabilities)
    take(&extraHosts, other.extraHosts)
  }
}
