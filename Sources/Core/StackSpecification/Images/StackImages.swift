/// A deployment's registry logins, pin adoptions and builds. `GET /v1/stacks` never returns them.
public struct StackImages: Hashable, Codable, Sendable {
  /// Each replaces the stack's stored login for the same registry.
  public var logins: [RegistryLogin]
  /// Applied before the templates are compared.
  public var adoptions: [PinAdoption]
  /// Each replaces the stack's stored record of the same image. Nil if there are none.
  public var builds: [BuildRecord]?

  public init(logins: [RegistryLogin] = [], adoptions: [PinAdoption] = []) {
    self.logins = logins
    self.adoptions = adoptions
  }
}

/// Records which image a service's current revision already runs, without replacing its tasks.
public struct PinAdoption: Hashable, Codable, Sendable {
  public var service: String
  /// The adoption is skipped unless the revision still has this image name and the pin `replacing`.
  public var image: String
  public var replacing: ImagePin?
  public var pin: ImagePin

  public init(service: String, image: String, replacing: ImagePin?, pin: ImagePin) {
    self.service = service
    self.image = image
    self.replacing = replacing
    self.pin = pin
  }
}

/// An operator's login for one registry. Printing it shows the registry only.
public struct RegistryLogin: Hashable, Codable, Sendable, CustomStringConvertible, CustomReflectable {
  /// As `ImageName.registry`.
  public var registry: String
  /// Empty when `secret` is an identity token.
  public var username: String
  public var secret: String

  /// The most bytes of one login. Cloud registries' tokens have a few kilobytes.
  public static let maximumBytes = 16 << 10

  public init(registry: String, username: String, secret: String) {
    self.registry = registry
    self.username = username
    self.secret = secret
  }

  public var description: String { "the login for \(registry)" }
  public var customMirror: Mirror { Mirror(self, children: ["registry": registry]) }
}
