/// The names of services that each kind of client sees. They outlast most network plans, which differ in the tasks.
package struct ServiceNames: Sendable {
  /// Anything with a service address.
  struct Owner: Equatable, Sendable {
    var name: ServiceName
    /// Empty: its own stack.
    var networks: [String]
    var aliases: [NetworkAlias]
    var resolvesToTasks = false

    func admits(_ client: NetworkAttachment) -> Bool {
      networks.isEmpty
        ? client.service.stack == name.stack : networks.contains(where: client.networks.contains)
    }
  }

  /// An owner's service address, or the addresses of its tasks.
  struct Answer: Hashable, Sendable {
    /// A place in the list of owners.
    var owner: Int
    var listsTasks: Bool
  }

  typealias Entries = SortedMap<String, NameEntry<Answer>>

  private var owners: [Owner] = []
  /// Invariant: each is derived from `owners` and its client.
  private var known: [(client: NetworkAttachment, entries: Entries)] = []

  package init() {}

  mutating func entries(of owners: [Owner], for client: NetworkAttachment) -> Entries {
    if owners != self.owners { (self.owners, known) = (owners, []) }
    if let place = known.firstIndex(where: { $0.client.seesSameNames(as: client) }) {
      return known[place].entries
    }
    let entries = Self.entries(of: owners, for: client)
    known.append((client, entries))
    return entries
  }

  private static func entries(of owners: [Owner], for client: NetworkAttachment) -> Entries {
    var table = NameTable<Answer>()
    for (place, owner) in owners.enumerated() where owner.admits(client) {
      let precedence: NamePrecedence = owner.name.stack == client.service.stack ? .ownService : .service
      let shared = client.networks.filter { owner.networks.isEmpty || owner.networks.contains($0) }
      var names = [(owner.name.service, shared), ("\(owner.name.stack)_\(owner.name.service)", shared)]
      for alias in owner.aliases where client.networks.contains(alias.network) {
        names.append((alias.name, [alias.network]))
      }
      for (name, networks) in names {
        table.add(name, on: networks, Answer(owner: place, listsTasks: owner.resolvesToTasks), as: precedence)
        table.add("tasks." + name, on: networks, Answer(owner: place, listsTasks: true), as: precedence)
      }
    }
    return table.entries
  }
}

extension NetworkAttachment {
  /// Containers of one stack with the same networks see the same names.
  func seesSameNames(as other: NetworkAttachment) -> Bool {
    service.stack == other.service.stack && networks == other.networks
  }
}
