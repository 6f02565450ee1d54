/// Which volumes, networks and secrets a deployer's stacks may use without an admin.
///
/// A stack's own names are `STACK_NAME`. Those of a stack called `shop_old` are not `shop`'s, nor are those that a stack
/// outside the grant uses.
package struct Ownership {
  private let grant: Grant
  private let state: State
  /// Stacks outside the grant: deployed, removed, or only granted to another operator so far.
  private let others: [String]
  private let othersVolumes: [StackRecord.Volume]
  private let othersEffects: Set<StackEffect>
  private let grantedEffects: Set<StackEffect>

  package init(_ grant: Grant, in state: State) {
    func effects(of stacks: [String]) -> Set<StackEffect> {
      Set(stacks.flatMap { Reach(of: $0, in: state).uses })
    }
    self.grant = grant
    self.state = state
    let known = state.knownStacks
    let granted = state.access.operators.values.filter { !$0.isRevoked }.flatMap(\.grant.stacks)
    others = Set(known + granted).subtracting(grant.stacks).sorted()
    othersVolumes = known.flatMap { stack in
      state.record(ofStack: stack).volumes.filter { $0.hasDriver || !grant.stacks.contains(stack) }
    }
    othersEffects = effects(of: state.stacks.filter { !grant.stacks.contains($0) })
    grantedEffects = effects(of: state.stacks.filter(grant.stacks.contains))
  }

  /// Whether the deployer may get a secret's content, and so its version, which is a hash of it.
  package func mayRead(_ id: SecretID) -> Bool {
    owns(id) && !isWithheld(id) || grantedEffects.contains(.readsSecret(id))
  }

  /// Whether an admin has created the secret for another use than the deployer's containers, such as a backup. Its
  /// prefix then gives no right to its content.
  func isWithheld(_ id: SecretID) -> Bool {
    guard let secret = state.secrets[id], secret.stack == nil else { return false }
    return (secret.isWithheld || grantedEffects.contains(.usesSecret(id)))
      && !grantedEffects.contains(.readsSecret(id))
  }

  /// Whether the deployer may know that a secret exists.
  package func mayList(_ id: SecretID) -> Bool {
    owns(id) || !grantedEffects.isDisjoint(with: [.readsSecret(id), .usesSecret(id)])
  }

  func owns(_ id: SecretID) -> Bool { grant.stacks.contains { owns(id, as: $0) } }

  func owns(_ id: SecretID, as stack: String) -> Bool {
    if let owner = state.secrets[id]?.stack { return owner == stack && grant.stacks.contains(stack) }
    return hasPrefix(id.name, of: stack)
      && othersEffects.isDisjoint(with: [.readsSecret(id), .usesSecret(id)])
  }

  func owns(network: String, as stack: String) -> Bool {
    // A service without `networks` joins it, even if an admin has shared it.
    if network == "\(stack)_default" { return grant.stacks.contains(stack) }
    return hasPrefix(network, of: stack) && !othersEffects.contains(.network(network))
  }

  func owns(_ volume: VolumeName, as stack: String) -> Bool {
    let mayExtend = volume.isPattern && others.contains { "\($0)_".utf8.starts(with: volume.prefix.utf8) }
    return hasPrefix(volume.prefix, of: stack) && !mayExtend
      && !othersVolumes.contains { $0.overlaps(volume, ofStack: stack) }
  }

  /// The stack outside the grant whose services are called like this one, as those of `shop_old` are like
  /// `shop/old_web`.
  func stack(claiming service: ServiceName) -> String? {
    let name = service.swarmName.lowercased()
    let ownPrefix = name.utf8.count - service.service.utf8.count
    return others.first { $0.utf8.count >= ownPrefix && name.utf8.starts(with: "\($0.lowercased())_".utf8) }
  }

  private func hasPrefix(_ name: String, of stack: String) -> Bool {
    grant.stacks.contains(stack) && name.utf8.starts(with: "\(stack)_".utf8)
      && !others.contains { $0.utf8.count > stack.utf8.count && name.utf8.starts(with: "\($0)_".utf8) }
  }
}

extension State {
  /// Sets `StoredSecret.isWithheld` after an intent that was not refused. A deployer can end a use, such as a
  /// certificate's, so the present uses alone would not protect the secret.
  mutating func recordWithheldSecrets(after intent: Intent) {
    switch intent {
    case .deploy, .edit, .secret, .remove, .rollBack, .rollBackStack: recordWithheldSecrets()
    default: break
    }
  }

  mutating func recordWithheldSecrets() {
    let candidates = secrets.values.filter { $0.stack == nil && $0.current != nil && !$0.isWithheld }
    guard !candidates.isEmpty else { return }
    let uses = stacks.map { (stack: $0, effects: Set(Reach(of: $0, in: self).uses)) }
    for id in candidates.map(\.id) {
      let users = uses.filter { !$0.effects.isDisjoint(with: [.readsSecret(id), .usesSecret(id)]) }
      let isReadByOwner = users.contains {
        $0.effects.contains(.readsSecret(id)) && id.name.utf8.starts(with: "\($0.stack)_".utf8)
      }
      if !users.isEmpty, !isReadByOwner { secrets.update(id) { $0.isWithheld = true } }
    }
  }
}
