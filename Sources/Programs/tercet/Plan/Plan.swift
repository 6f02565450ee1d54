import APIDocuments
import Cluster
import StackFile

/// The difference between a stack file and the deployed stack.
struct Plan: Encodable, Equatable {
  enum Action: String, Encodable {
    case add, change, remove
    /// The resource is no longer in the file, but kept.
    case keep
  }

  struct Change: Encodable, Equatable {
    enum Kind: String, Encodable {
      case service, database, purger, secret, config, certificate, ingress, volume, route
    }

    let kind: Kind
    let name: String
    let action: Action
    let keys: [KeyChange]
    /// The effect on running tasks.
    var effect: String?
    /// Why the service or one of its ports is down during the deploy, and the remedy; missing if it stays up.
    var downtime: String?
    /// The lines of a unified diff of a changed or replaced config, with `--diff`.
    var diff: [String]?
  }

  struct KeyChange: Encodable, Equatable {
    let key: String
    let action: Action
    /// The old value. Secrets are masked.
    let old: String?
    let new: String?
    /// The key has its default value.
    let isDefault: Bool
  }

  let stack: String
  /// The changes, in the order of names, services first.
  var changes: [Change]
  /// The cluster's forecast, which only `tercet plan` asks for.
  var placement: PlacementForecast?
  /// The volumes and host paths that services write to, without `x-backup`, `x-disposable` or the backup of a
  /// database that stores them; missing if there are none.
  var withoutBackup: [String]?
  /// The databases, and the volumes as `stack/volume`, whose backups would end; missing if there are none.
  var endingBackups: [String]?

  var isEmpty: Bool { changes.allSatisfy { $0.action == .keep } }

  /// - Parameter inserted: the values that are not written in the file, which are masked.
  init(from deployed: Stack?, to desired: Stack, inserted: InsertedValues = InsertedValues()) {
    let desired = desired.keepingAssignedPorts(of: deployed?.services ?? [])
    stack = desired.name
    let mask = ValueMask(inserted)
    let ending = desired.endingBackups(replacing: deployed)
    if !ending.isEmpty { endingBackups = ending.map(\.name) }
    changes =
      Self.services(from: deployed?.services ?? [], to: desired, mask)
      + Self.databases(from: deployed?.databases ?? [], to: desired.databases, mask)
      + Self.purger(from: deployed?.purger, to: desired.purger, mask)
    changes += Self.ingress(of: desired.name, from: deployed?.ingress, to: desired.ingress, mask)
    changes += Self.routes(from: deployed?.hostAttributes ?? [:], to: desired.hostAttributes, mask)
    changes += Self.certificates(from: deployed?.certificates ?? [], to: desired.certificates ?? [], mask)
    changes += Self.volumes(from: deployed ?? Stack(name: stack), to: desired, mask)
    if case let names = desired.unprotectedStorage, !names.isEmpty { withoutBackup = names }
    for backup in ending { note(backup) }
  }

  /// Adds the forecast, which knows where the data of a new shared volume is, and the shared volumes of other stacks.
  mutating func add(_ forecast: PlacementForecast) {
    placement = forecast
    guard let shared = forecast.sharedVolumes else { return }
    let used = shared.filter { !$0.hosts.isEmpty }
    let unprotected = Set(withoutBackup ?? []).subtracting(shared.map(\.source))
      .union(used.filter { !$0.backedUp }.map(\.source))
    withoutBackup = unprotected.isEmpty ? nil : unprotected.sorted()
    for (place, change) in changes.enumerated() where change.kind == .volume && change.action != .remove {
      guard let volume = shared.first(where: { $0.name == "\(stack)/\(change.name)" }) else { continue }
      changes[place].effect = [volume.effect, change.effect].compactMap(\.self).joined(separator: "; ")
    }
  }

  private mutating func note(_ backup: EndingBackup) {
    let (kind, name): (Change.Kind, String) =
      switch backup.subject {
      case .database(let name): (.database, name)
      case .volume(let name): (.volume, name)
      }
    for place in changes.indices where changes[place].kind == kind && changes[place].name == name {
      let effects = ["it is no longer backed up; its data and its backups stay", changes[place].effect]
      changes[place].effect = effects.compactMap(\.self).joined(separator: "; ")
    }
  }

  func count(_ action: Action) -> Int { changes.count { $0.action == action } }

  private static func services(
    from old: [Service], to stack: Stack, _ mask: ValueMask
  ) -> [Change] {
    let deployed = Dictionary(grouping: old, by: \.name)
    let desired = Dictionary(grouping: stack.services, by: \.name)
    let hasAwaitedJobs = stack.hasAwaitedJobs
    return names(old.map(\.name), stack.services.map(\.name)).compactMap { name in
      let before = deployed[name]?.first
      var after = desired[name]?.first?.keepingRestarts(of: before).keepingReplicas(of: before)
      let scaleEffect = after?.undoneScale(of: before)
      // Only the number counts as a change, not who has set it.
      after?.replicaOrigin = before?.replicaOrigin
      let orderEffect = before.flatMap { after?.effectOfWrittenOrder(replacing: $0) }
      if before?.withoutWrittenOrder == after?.withoutWrittenOrder, orderEffect == nil { return nil }
      let waitEffect =
        hasAwaitedJobs ? after.flatMap { stack.effectOfAwaitedJobs(from: before, to: $0) } : nil
      let effects = [effect(before, after) ?? orderEffect, waitEffect, scaleEffect].compactMap(\.self)
      return Change(
        kind: .service, name: name, action: action(before, after),
        keys: keys(
          from: before?.attributes, to: after?.attributes, defaults: Service.defaults,
          mask.within("services.\(name)")),
        effect: effects.isEmpty ? nil : effects.joined(separator: "; "))
    }
  }

  private static func databases(
    from old: [DatabaseSpecification], to new: [DatabaseSpecification], _ mask: ValueMask
  ) -> [Change] {
    names(old.map(\.name), new.map(\.name)).compactMap { name in
      let before = old.first { $0.name == name }?.withoutSecretValues
      var after = new.first { $0.name == name }?.withoutSecretValues.settlingClients(after: before)
      if after?.port == 0, let before { after?.port = before.port }
      if before == after { return nil }
      guard let after else {
        return Change(
          kind: .database, name: name, action: .keep, keys: [],
          effect: "it is no longer in the file and stays, with its data")
      }
      let defaults = [0, DatabaseSpecification.standardPort].flatMap {
        DatabaseSpecification(name: name, zones: [], port: $0, owner: "").attributes
      }
      return Change(
        kind: .database, name: name, action: action(before, after),
        keys: keys(
          from: before?.attributes, to: after.attributes, defaults: defaults,
          mask.within("x-databases.\(name)")),
        effect: after.effect(replacing: before))
    }
  }

  private static func purger(from before: Purger?, to after: Purger?, _ mask: ValueMask) -> [Change] {
    guard before != after, let name = (after ?? before)?.service.name else { return [] }
    let keys = keys(from: before?.attributes, to: after?.attributes, defaults: [], mask)
    return [Change(kind: .purger, name: name, action: action(before, after), keys: keys, effect: nil)]
  }

  private static func ingress(
    of stack: String, from before: Ingress?, to after: Ingress?, _ mask: ValueMask
  )
    -> [Change]
  {
    guard before != after else { return [] }
    let keys = keys(from: before?.attributes, to: after?.attributes, defaults: [], mask)
    return [Change(kind: .ingress, name: stack, action: action(before, after), keys: keys, effect: nil)]
  }

  private static func routes(
    from old: [String: [Attribute]], to new: [String: [Attribute]], _ mask: ValueMask
  ) -> [Change] {
    names(Array(old.keys), Array(new.keys)).filter { old[$0] != new[$0] }.map { host in
      Change(
        kind: .route, name: host, action: action(old[host], new[host]),
        keys: keys(from: old[host], to: new[host], defaults: [], mask),
        effect: old[host] == nil ? "the name must lead to a node's ports 80 and 443" : nil)
    }
  }

  private static func certificates(
    from old: [CertificateSpecification], to new: [CertificateSpecification], _ mask: ValueMask
  ) -> [Change] {
    names(old.map(\.name), new.map(\.name)).compactMap { name -> Change? in
      let before = old.first { $0.name == name }?.withoutKeys
      let after = new.first { $0.name == name }?.withoutKeys
      if before == after { return nil }
      return Change(
        kind: .certificate, name: name, action: action(before, after),
        keys: keys(
          from: before?.attributes, to: after?.attributes, defaults: [], mask.within("x-certificates.\(name)")
        ),
        effect: after?.effect(replacing: before))
    }
  }

  private static func volumes(from old: Stack, to new: Stack, _ mask: ValueMask) -> [Change] {
    let old = old.volumeDeclarations
    let new = new.volumeDeclarations
    return names(Array(old.keys), Array(new.keys)).filter { old[$0] != new[$0] }.map { name in
      Change(
        kind: .volume, name: name, action: action(old[name], new[name]),
        keys: keys(
          from: old[name]?.attributes, to: new[name]?.attributes, defaults: [], mask.within("volumes.\(name)")
        ),
        effect: old[name]?.effect(ofReplacementBy: new[name]))
    }
  }

  private static func names(_ old: [String], _ new: [String]) -> [String] {
    Set(old).union(new).sorted()
  }

  private static func action<Value>(_ before: Value?, _ after: Value?) -> Action {
    before == nil ? .add : after == nil ? .remove : .change
  }

  /// The changes key by key; empty for a removed resource.
  private static func keys(
    from old: [Attribute]?, to new: [Attribute]?, defaults: [Attribute], _ mask: ValueMask
  ) -> [KeyChange] {
    guard let new else { return [] }
    let oldByKey = Dictionary((old ?? []).map { ($0.key, $0) }) { first, _ in first }
    let added = new.compactMap { attribute -> KeyChange? in
      let before = oldByKey[attribute.key]
      if before == attribute { return nil }
      // A value that replaces a secret is probably a secret too.
      let hidesNew = mask.hidesNew(attribute) || before?.isSecret ?? false
      return KeyChange(
        key: attribute.key, action: before == nil ? .add : .change,
        old: before.map { hidesNew || mask.hidesOld($0) ? ValueMask.text : $0.value },
        new: hidesNew ? ValueMask.text : attribute.value, isDefault: defaults.contains(attribute))
    }
    let newKeys = Set(new.map(\.key))
    let removed = (old ?? []).filter { !newKeys.contains($0.key) }.map {
      KeyChange(
        key: $0.key, action: .remove, old: mask.hidesOld($0) ? ValueMask.text : $0.value, new: nil,
        isDefault: false)
    }
    return added + removed
  }

  private static func effect(_ before: Service?, _ after: Service?) -> String? {
    if let before, let after, after.job != nil { return Job.effect(from: before, to: after) }
    guard let before, let after, after.replacesTasks(of: before) else { return nil }
    let policy = after.effectiveUpdate(replacing: before)
    let pace = policy.parallelism == 0 ? "all at once" : "\(policy.parallelism) at a time"
    let labels = after.updateCommands?.stages.map(\.label) ?? []
    return "its tasks are replaced \(pace), \(policy.order.word)"
      + (labels.isEmpty ? "" : ", with " + labels.joined(separator: " and "))
  }
}
