/// The names that a container sees: those of services, and those of single tasks.
struct NameTable: Sendable {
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

  /// The present answers to an owner's names.
  struct Addresses {
    var service: [IPAddress]
    var tasks: [IPAddress]
  }

  /// A task, which is found by its container name and its `hostname`.
  struct Host: Equatable, Sendable {
    var task: DesiredTask
    var attachment: NetworkAttachment
    var hostname: String?
  }

  /// Two stacks on a shared network may both have a `db`: each sees its own. Earlier cases win.
  private enum Precedence: Comparable, Hashable { case ownService, ownHost, service, host }

  private enum Answer: Hashable {
    /// The number is a place in the list of owners.
    case owner(Int, listsTasks: Bool)
    case host(TaskID, [IPAddress])

    var task: TaskID? { if case .host(let task, _) = self { task } else { nil } }
  }

  private struct Claim: Hashable {
    var precedence: Precedence
    var answer: Answer

    /// Owners are added in their order, but tasks in any.
    func precedes(_ other: Claim) -> Bool {
      guard precedence == other.precedence, let task = answer.task, let later = other.answer.task else {
        return precedence < other.precedence
      }
      return task < later
    }
  }

  let client: NetworkAttachment
  /// `CONTAINER.NETWORK`, as in Docker. A task's container name precedes its `hostname`.
  private(set) var pointers = SortedMap<IPAddress, String>()
  /// By the name in lower case.
  /// Invariant: each list is sorted, and not empty.
  private var claims = SortedMap<String, [Claim]>()
  private var hosts: [Host] = []

  init(for client: NetworkAttachment, _ owners: [Owner]) {
    self.client = client
    for (place, owner) in owners.enumerated() where owner.admits(client) {
      let precedence: Precedence = owner.name.stack == client.service.stack ? .ownService : .service
      let own = Claim(precedence: precedence, answer: .owner(place, listsTasks: owner.resolvesToTasks))
      let tasks = Claim(precedence: precedence, answer: .owner(place, listsTasks: true))
      let shared = client.networks.filter { owner.networks.isEmpty || owner.networks.contains($0) }
      var names = [(owner.name.service, shared), ("\(owner.name.stack)_\(owner.name.service)", shared)]
      for alias in owner.aliases where client.networks.contains(alias.network) {
        names.append((alias.name, [alias.network]))
      }
      for (name, networks) in names {
        add(own, to: name, on: networks)
        add(tasks, to: "tasks." + name, on: networks)
      }
    }
  }

  /// Answers of the highest precedence share a name.
  ///
  /// - Parameter addresses: of each owner.
  func records(_ addresses: [Addresses]) -> SortedMap<String, [IPAddress]> {
    claims.mapValues { claims in
      var known: [IPAddress] = []
      for claim in claims where claim.precedence == claims[0].precedence {
        let more =
          switch claim.answer {
          case .owner(let place, let listsTasks):
            listsTasks ? addresses[place].tasks : addresses[place].service
          case .host(_, let address): address
          }
        if known.isEmpty { known = more } else { known += more.filter { !known.contains($0) } }
      }
      return known
    }
  }

  /// Replaces the tasks, and works only on those that differ.
  ///
  /// - Parameter next: sorted by task.
  mutating func update(_ next: [Host]) {
    var gone = SortedMap<TaskID, IPAddress>()
    var added: [Host] = []
    var old = 0
    var new = 0
    while old < hosts.count || new < next.count {
      if old == hosts.count || new < next.count && next[new].task.id < hosts[old].task.id {
        added.append(next[new])
        new += 1
      } else if new < next.count, hosts[old] == next[new] {
        old = old + 1
        new = new + 1
      } else {
        gone[hosts[old].task.id] = hosts[old].attachment.address
        old += 1
      }
    }
    hosts = next
    if !gone.isEmpty { remove(gone) }
    for host in added { add(host) }
  }

  private mutating func remove(_ tasks: SortedMap<TaskID, IPAddress>) {
    claims.updateAll { $0.removeAll { $0.answer.task.map(tasks.has) == true } }
    claims.removeAll { _, claims in claims.isEmpty }
    for address in tasks.values { pointers[address] = nil }
  }

  private mutating func add(_ host: Host) {
    let address = host.attachment.address
    let shared = host.attachment.networks.filter(client.networks.contains)
    guard let network = shared.first else { return }
    let claim = Claim(
      precedence: host.attachment.service.stack == client.service.stack ? .ownHost : .host,
      answer: .host(host.task.id, [address]))
    for case let name? in [host.task.containerName, host.hostname] {
      add(claim, to: name, on: shared)
      if !pointers.has(address) { pointers[address] = canonicalHostName(name + "." + network) }
    }
  }

  /// Docker also answers each name with its network as the domain. An invalid name is left out.
  private mutating func add(_ claim: Claim, to name: String, on networks: [String]) {
    guard let name = canonicalHostName(name) else { return }
    Self.insert(claim, into: &claims[name, default: []])
    for network in networks {
      if let qualified = canonicalHostName(name + "." + network) {
        Self.insert(claim, into: &claims[qualified, default: []])
      }
    }
  }

  private static func insert(_ claim: Claim, into claims: inout [Claim]) {
    claims.insert(claim, at: claims.firstIndex(where: claim.precedes) ?? claims.count)
  }
}

/// The name in lower case; nil if it is not a valid host name.
private func canonicalHostName(_ name: String) -> String? {
  guard isValidHostName(name) else { return nil }
  // A valid name is ASCII, and `lowercased()` looks up each character in Unicode's tables.
  let hasUpperCase = name.utf8.contains { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") }
  return hasUpperCase ? name.lowercased() : name
}
