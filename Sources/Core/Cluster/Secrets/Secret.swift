/// A mount with its content, for a task's launch.
public struct SecretFileContent: Hashable, Sendable {
  public var mount: SecretMount
  public var content: SecretContent
}

/// A secret in the state, with all versions that are still needed.
public struct StoredSecret: Hashable, Sendable {
  public struct Version: Hashable, Sendable {
    public var version: String
    public var content: SecretContent
    /// When it was uploaded ahead of a deploy, in milliseconds since 1970; nil once a deploy has used it.
    var stagedMilliseconds: Int64?
    /// The uploads of this version that were not withdrawn. Commands that run at the same time may rely on
    /// the same version.
    var claims: Int
    /// True if nothing but its claims keeps the version, so it counts toward the limit of uploads, and not
    /// toward that of secrets.
    var isPending: Bool

    package init(
      version: String, content: SecretContent, stagedMilliseconds: Int64? = nil, claims: Int = 0,
      isPending: Bool = false
    ) {
      self.version = version
      self.content = content
      self.stagedMilliseconds = stagedMilliseconds
      self.claims = claims
      self.isPending = isPending
    }
  }

  public var id: SecretID
  /// The current version, or nil for a removed secret that earlier revisions still mount, and for one that is
  /// only staged.
  public var current: String?
  /// The stack whose file defines it; nil if an operator created it.
  public var stack: String?
  /// When the current version came into force, in milliseconds since 1970.
  public var updatedMilliseconds: Int64 = 0
  /// Invariant: the list is not empty, has each version once, and contains `current`.
  public var versions: [Version] = []
  /// An operator created it, and it has been in use while no stack with its prefix could read it. From then on the
  /// prefix gives no right to its content.
  package var isWithheld = false

  package init(_ id: SecretID) { self.id = id }

  public func content(of version: String?) -> SecretContent? {
    versions.first { $0.version == version }?.content
  }
}

/// An operator's change to a secret.
public enum SecretChange: Hashable, Sendable {
  /// With `replaces`, an existing secret gets new content, and its users are updated.
  case create(SecretDefinition, replaces: Bool)
  /// Uploads a version for a deploy that follows, whose own log entry would be too large with it.
  case stage(SecretDefinition)
  /// Takes back one upload of a version, after its deploy has failed. The content is not needed.
  case withdraw(SecretDefinition)
  case remove(SecretID)
  /// Sets `StoredSecret.isWithheld`, as an import does before it creates the secret. A missing one is staged.
  case withhold(SecretDefinition)

  var summary: String {
    switch self {
    case .create(let secret, let replaces): "\(replaces ? "set" : "create") \(secret.id)"
    case .stage(let secret): "upload \(secret.id)"
    case .withdraw(let secret): "withdraw the upload of \(secret.id)"
    case .remove(let id): "remove \(id)"
    case .withhold(let secret): "withhold \(secret.id) from deployers"
    }
  }
}
