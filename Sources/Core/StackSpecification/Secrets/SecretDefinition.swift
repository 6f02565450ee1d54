/// Names a secret or a config. Both are named files that the cluster stores and mounts into containers, and the code
/// calls both a secret. Each kind has its own namespace.
public struct SecretID: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
  public enum Kind: String, Hashable, Codable, Sendable {
    case secret, config
  }

  public var kind: Kind
  /// Unique in the cluster. A stack's own secrets are called `STACK_NAME`.
  public var name: String

  public init(_ kind: Kind, _ name: String) {
    self.kind = kind
    self.name = name
  }

  /// Such as `secret shop_token`.
  public var description: String { "\(kind.rawValue) \(name)" }

  public static func < (left: SecretID, right: SecretID) -> Bool {
    (left.kind.rawValue, left.name) < (right.kind.rawValue, right.name)
  }

  /// Why the name is invalid; nil if it is valid. It is long enough for a stack's name, `_` and a key.
  public var error: String? {
    let bytes = name.utf8
    guard bytes.count <= 127, bytes.first?.isAlphanumeric == true, bytes.allSatisfy(\.isNameCharacter) else {
      return
        "a \(kind.rawValue)'s name has 1 to 127 letters, digits, `-`, `_` or `.`, the first a letter or digit"
    }
    return nil
  }
}

/// One version of a secret, as a stack or an operator submits it.
public struct SecretDefinition: Hashable, Codable, Sendable {
  public var id: SecretID
  /// Changes whenever the content does. `tercet` uses a hash, which it never prints.
  public var version: String
  /// Nil if the cluster has this version already.
  public var content: SecretContent?

  public init(_ id: SecretID, version: String, content: SecretContent?) {
    self.id = id
    self.version = version
    self.content = content
  }

  /// Ends the version of content that is a Go template (`template_driver: golang`). As a part of the version, it
  /// reaches mounts, workers and exports, and a change of it is rolled out.
  public static let templateSuffix = ".golang"
  /// In a plan, the version of a changed secret whose content the client has not sent.
  package static let plannedVersion = "planned"

  public var isTemplate: Bool { version.hasSuffix(Self.templateSuffix) }
}

/// A secret that a task finds as a file.
public struct SecretMount: Hashable, Codable, Sendable {
  public var id: SecretID
  /// Nil in a submitted stack means the current version. Templates in the state always have one, so changed content
  /// is a new revision, and a rollback restores the old content. Only a certificate's chain and key have none.
  public var version: String?
  /// The absolute path in the container.
  public var target: String
  public var user: Int
  public var group: Int
  /// The permission bits.
  public var mode: Int

  public init(
    _ id: SecretID, version: String? = nil, target: String, user: Int = 0, group: Int = 0, mode: Int = 0o444
  ) {
    self.id = id
    self.version = version
    self.target = target
    self.user = user
    self.group = group
    self.mode = mode
  }

  public var isTemplate: Bool { version?.hasSuffix(SecretDefinition.templateSuffix) == true }

  /// The highest user or group ID.
  public static let maximumID = 4_294_967_294
}
