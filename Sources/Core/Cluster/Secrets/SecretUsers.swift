/// The users of every secret and config at once. Asking for each secret would take time in proportion to the square of
/// their number.
package struct SecretUsers {
  /// The users of one secret. Each list is sorted.
  package struct Users {
    package fileprivate(set) var services: [ServiceName] = []
    package fileprivate(set) var databases: [String] = []
    package fileprivate(set) var volumes: [String] = []
    fileprivate var routedServices: [ServiceName] = []
    fileprivate var certificates: [CertificateState] = []

    /// The users that keep the secret from being removed, in words.
    var descriptions: [String] {
      var names = services.map(\.description)
      names += routedServices.map { "the routes of \($0)" }
      names += databases.map { "database \($0)" }
      names += certificates.filter { !$0.isForRoute }.map { "certificate \($0.name)" }
      names += volumes.map { "volume \($0)" }
      return names
    }
  }

  /// The users, by secret. The map is looked up only, never iterated.
  private var users: [SecretID: Users] = [:]

  /// - Parameter stack: the users in this stack are left out.
  package init(in state: State, besides stack: String? = nil) {
    for (name, service) in state.services where name.stack != stack {
      add((service.specification.template.secrets ?? []).map(\.id)) { $0.services.append(name) }
      add(service.specification.routeSecrets) { $0.routedServices.append(name) }
    }
    for (name, database) in state.databases where database.stack != stack {
      add(database.specification.secretSettings.map(\.id)) { $0.databases.append(name) }
    }
    for certificate in state.certificates.values where certificate.stack != stack {
      add(certificate.specification.usedSecrets) { $0.certificates.append(certificate) }
    }
    for volume in state.volumes.values where volume.stack != stack {
      add(volume.specification.usedSecrets) { $0.volumes.append(volume.name) }
    }
  }

  package subscript(id: SecretID) -> Users { users[id] ?? Users() }

  func isUsed(_ id: SecretID) -> Bool { users[id] != nil }

  private mutating func add(_ ids: [SecretID], record: (inout Users) -> Void) {
    for id in Set(ids).sorted() { record(&users[id, default: Users()]) }
  }
}
