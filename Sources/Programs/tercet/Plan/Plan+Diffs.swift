import APIClient
import Cluster

extension Plan {
  /// A config that a service uses in place of another, as when a version is a part of the name.
  struct Replacement: Hashable {
    let service: String
    let old: SecretID
    let new: SecretID
  }

  /// Adds the diff of each changed config, and of each that replaces another. Secrets get none.
  mutating func addDiffs(from deployed: Stack?, to desired: Stack, _ client: OperatorClient) async throws {
    let changed = changes.indices.filter { changes[$0].kind == .config && changes[$0].action == .change }
    let replacements = deployed.map { Self.replacements(from: $0, to: desired) } ?? []
    guard !changed.isEmpty || !replacements.isEmpty else { return }
    let before = Self.contents(of: try await client.stack(named: stack, withConfigs: true))
    let after = Self.contents(of: desired)
    func diff(from old: SecretID, to new: SecretID) -> [String] {
      if let old = before[old], let new = after[new] { return TextDiff(from: old.bytes, to: new.bytes).lines }
      StandardError.warn(
        .withoutEffect,
        "--diff cannot show \(after[new] == nil ? new : old): it is not this stack's, or the manager is not "
          + "upgraded yet")
      return []
    }
    for place in changed {
      let id = SecretID(.config, changes[place].name)
      if case let lines = diff(from: id, to: id), !lines.isEmpty { changes[place].diff = lines }
    }
    for replacement in replacements {
      let lines = diff(from: replacement.old, to: replacement.new)
      // The cluster may have the new config already, and then only the service changes.
      let place =
        changes.firstIndex { $0.kind == .config && $0.action == .add && $0.name == replacement.new.name }
        ?? changes.firstIndex { $0.kind == .service && $0.name == replacement.service }
      guard let place, !lines.isEmpty else { continue }
      let header = ["--- \(replacement.old.name)", "+++ \(replacement.new.name)"]
      changes[place].diff = (changes[place].diff ?? []) + header + lines
    }
  }

  /// Pairs the configs that a service gives up with those that it gains: by their target, or because one of each is left.
  /// A new service is compared with the removed ones. Each pair occurs once.
  static func replacements(from deployed: Stack, to desired: Stack) -> [Replacement] {
    let removed = deployed.services.filter { old in !desired.services.contains { $0.name == old.name } }
    var known: Set<[SecretID]> = []
    return desired.services.flatMap { service -> [Replacement] in
      let former = deployed.services.first { $0.name == service.name }
      let before = former?.configUses ?? removed.flatMap(\.configUses)
      let after = service.configUses
      let oldIDs = Set(before.map(\.id))
      let newIDs = Set(after.map(\.id))
      var lost = before.filter { !newIDs.contains($0.id) }
      var unmatched: [SecretID] = []
      var pairs: [[SecretID]] = []
      for use in after where !oldIDs.contains(use.id) {
        if let place = lost.firstIndex(where: { $0.target == use.target }) {
          pairs.append([lost.remove(at: place).id, use.id])
        } else {
          unmatched.append(use.id)
        }
      }
      if former != nil, lost.count == 1, unmatched.count == 1 { pairs.append([lost[0].id, unmatched[0]]) }
      return pairs.filter { known.insert($0).inserted }.map {
        Replacement(service: service.name, old: $0[0], new: $0[1])
      }
    }
  }

  private static func contents(of stack: Stack?) -> [SecretID: SecretContent] {
    (stack?.secrets ?? []).reduce(into: [:]) { $0[$1.id] = $1.content }
  }
}

extension Service {
  /// The service's configs with their paths in the container. The page of its routes has no path.
  fileprivate var configUses: [(id: SecretID, target: String?)] {
    var uses: [(id: SecretID, target: String?)] = []
    for mount in template.secrets ?? [] where mount.id.kind == .config {
      uses.append((mount.id, mount.target))
    }
    if let page = routeOptions?.pageConfig { uses.append((page, nil)) }
    return uses
  }
}
