/// An operator's key that a manager has seen. Being listed gives it no rights: `OperatorRecord` alone decides those.
public struct OperatorKey: Hashable, Sendable {
  /// The operator's name.
  public var name: String
  public var fingerprint: String
  /// The end of its certificate, in milliseconds since 1970.
  public var expiresMilliseconds: Int64
  /// Its certificate ends only with the authority.
  public var lastsUntilRevoked: Bool
  /// See `Access.grant(of:key:needsRecord:)`.
  public var needsRecord: Bool
  /// When it was first listed, in milliseconds since 1970.
  public var listedMilliseconds: Int64 = 0

  /// The time before a key's end from which its holder and the admins are told.
  public static let noticeMilliseconds: Int64 = 30 * 86_400_000

  public init(
    name: String, fingerprint: String, expiresMilliseconds: Int64, lastsUntilRevoked: Bool, needsRecord: Bool
  ) {
    self.name = name
    self.fingerprint = fingerprint
    self.expiresMilliseconds = expiresMilliseconds
    self.lastsUntilRevoked = lastsUntilRevoked
    self.needsRecord = needsRecord
  }

  /// The name under which operators see it.
  public var id: String { Self.id(of: fingerprint) }

  public static func id(of fingerprint: String) -> String { String(fingerprint.prefix(12)) }
}

extension Grant {
  /// Why an existing operator cannot get a key that has this grant and an end; nil if the operator can. A role belongs
  /// to all keys of a name, and a name with keys has it at the Swarm socket only while one of them is valid.
  public func refusal(ofTemporaryKeyFor name: String, withRole present: Grant, hasKeys: Bool) -> String? {
    guard role == present.role, Set(stacks) == Set(present.stacks), isPrivileged == present.isPrivileged
    else {
      return "\(name) is \(present.summary), and a new role would outlast a key with --expires; give the key "
        + "another name, or change the role for good with `tercet operator role`"
    }
    return hasKeys
      ? nil : "\(name) has a role without a key, which would end with this one; give the key another name"
  }
}

extension Access {
  public static let maximumKeys = 2_000

  public func isRevoked(_ key: OperatorKey) -> Bool {
    grant(of: key.name, key: key.fingerprint, needsRecord: key.needsRecord) == nil
  }

  /// Whether the list has the key, with this end or a later one.
  public func lists(_ key: OperatorKey) -> Bool {
    index(ofKey: key.fingerprint, of: key.name).map {
      keys[$0].expiresMilliseconds >= key.expiresMilliseconds
    } ?? false
  }

  /// The fingerprints of the operator's keys that are registered or listed, and not revoked.
  public func acceptedKeys(of name: String) -> [String] {
    let registered = operators[name]?.keys ?? []
    return registered
      + keys.filter { $0.name == name && !isRevoked($0) && !registered.contains($0.fingerprint) }.map(
        \.fingerprint)
  }

  /// Whether the operator has keys, and all of them have expired.
  ///
  /// - Parameter time: milliseconds since 1970.
  public func hasOnlyExpiredKeys(_ name: String, at time: Int64) -> Bool {
    let ends = acceptedKeys(of: name).map { index(ofKey: $0, of: name).map { keys[$0].expiresMilliseconds } }
    return !ends.isEmpty && ends.allSatisfy { $0 ?? .max < time }
  }

  private func index(ofKey fingerprint: String, of name: String) -> Int? {
    keys.firstIndex { $0.fingerprint == fingerprint && $0.name == name }
  }

  mutating func list(_ key: OperatorKey, time: Int64) -> Outcome {
    guard !lists(key) else { return .unchanged }
    if let index = index(ofKey: key.fingerprint, of: key.name) {
      keys[index].expiresMilliseconds = key.expiresMilliseconds
      keys[index].lastsUntilRevoked = key.lastsUntilRevoked
      return .accepted
    }
    if keys.count >= Self.maximumKeys {
      // A registered key stays visible in its operator's record.
      let dispensable =
        keys.firstIndex { isRevoked($0) || $0.expiresMilliseconds < time }
        ?? keys.firstIndex(where: \.needsRecord)
      guard let dispensable else {
        return .refused(
          reason: "the cluster lists at most \(Self.maximumKeys) keys; revoke those that are unused")
      }
      keys.remove(at: dispensable)
    }
    var key = key
    key.listedMilliseconds = time
    keys.append(key)
    return .accepted
  }

  /// The record names the keys that remain, so the revocation lasts even when the list forgets the key.
  mutating func revoke(key fingerprint: String, of name: String, at level: FeatureLevel) -> Outcome {
    let accepted = acceptedKeys(of: name)
    let listed = index(ofKey: fingerprint, of: name).map { keys[$0] }
    guard accepted.contains(fingerprint) else {
      return listed != nil
        ? .unchanged
        : .refused(reason: "operator \(name.prefix(63)) has no key \(OperatorKey.id(of: fingerprint))")
    }
    if let reason = refusal(of: .admin, for: name) { return .refused(reason: reason) }
    var record = operators[name] ?? OperatorRecord(grant: .admin)
    record.keys = accepted.filter { $0 != fingerprint }
    // A record without keys would be taken for that of a Unix user, and keep its role at the Swarm socket.
    let isLast = level >= .endsRolesWithKeys && record.keys.isEmpty
    let needsRecord = listed?.needsRecord ?? false
    if !needsRecord || isLast { record.wasRevoked = true }
    operators[name] = record
    // A token does not tell which of its creator's keys has made it.
    tokens.removeAll { $1.usedBy == nil && $1.creator == name }
    return .accepted
  }
}
