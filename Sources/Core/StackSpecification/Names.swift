/// A service inside its stack; written `stack/service`.
public struct ServiceName: Hashable, Comparable, Sendable, CustomStringConvertible {
  public var stack: String
  public var service: String

  public init(stack: String, service: String) {
    self.stack = stack
    self.service = service
  }

  /// Reads `stack/service`; nil when the text has another form or a part is not a valid name.
  public init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, parts.allSatisfy({ isValidName(String($0)) }) else { return nil }
    self.init(stack: String(parts[0]), service: String(parts[1]))
  }

  /// Holds the services that `docker service create` makes outside any stack.
  public static let standaloneStack = "docker-services"

  public var description: String { "\(stack)/\(service)" }

  /// The name that Docker's clients use, such as `shop_web`.
  public var swarmName: String { stack == Self.standaloneStack ? service : "\(stack)_\(service)" }

  public static func < (left: ServiceName, right: ServiceName) -> Bool {
    (left.stack, left.service) < (right.stack, right.service)
  }
}

/// Whether a text may name a stack, service, node, zone, database or cache: 1 to 63 letters, digits, `-`, `_`
/// or `.`, the first a letter or digit. This is Docker's rule, so a name can be part of a container's or a
/// directory's name.
public func isValidName(_ text: String) -> Bool {
  let bytes = text.utf8
  guard let first = bytes.first, first.isAlphanumeric, bytes.count <= 63 else { return false }
  return bytes.allSatisfy(\.isNameCharacter)
}

extension UInt8 {
  /// Whether a name may have it after its first character.
  var isNameCharacter: Bool {
    isAlphanumeric || self == UInt8(ascii: "-") || self == UInt8(ascii: "_") || self == UInt8(ascii: ".")
  }

  /// An ASCII letter or digit.
  var isAlphanumeric: Bool {
    switch self {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"):
      true
    default: false
    }
  }

  /// An ASCII letter, digit or underscore.
  package var isWordCharacter: Bool { isAlphanumeric || self == UInt8(ascii: "_") }
}

/// A name with a value: a label, an environment variable, a server parameter. Lists of them are sorted by name
/// and hold each name once, so that equal meanings are equal values.
public struct Setting: Hashable, Comparable, Codable, Sendable {
  public var name: String
  public var value: String

  public init(_ name: String, _ value: String) {
    self.name = name
    self.value = value
  }

  public static func < (left: Setting, right: Setting) -> Bool { left.name < right.name }
}

extension [Setting] {
  /// The value under a name.
  public subscript(name: String) -> String? { first { $0.name == name }?.value }
}
