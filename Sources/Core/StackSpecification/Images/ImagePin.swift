/// The content that an image's name stood for when its service was deployed.
public struct ImagePin: Hashable, Codable, Sendable {
  /// The manifest's digest in the registry; nil for an image that exists only on the nodes.
  public var digest: String?
  /// Image IDs by node, sorted. They may differ: each node may have built or imported the image itself.
  public var ids: [Setting] = []
  /// The image came from `tercet image push`. A node that lacks it may not run another image of that name.
  public var isPushed = false

  public init(digest: String) {
    self.digest = digest
  }

  public init(ids: [Setting], isPushed: Bool = false) {
    self.ids = ids.sortedByName()
    self.isPushed = isPushed
  }

  /// Sorted, each once.
  public var distinctIDs: [String] { Set(ids.map(\.value)).sorted() }

  /// Such as `sha256:3f1c07a9e2b4`, or `sha256:3f1c07a9e2b4 on a, sha256:90be5d11c6aa on b`.
  public var summary: String {
    if let digest { return Self.short(digest) }
    if distinctIDs.count == 1 { return Self.short(ids[0].value) }
    return ids.map { "\(Self.short($0.value)) on \($0.name)" }.joined(separator: ", ")
  }

  /// The algorithm and twelve digits, as Docker shows them.
  public static func short(_ digest: String) -> String { String(digest.prefix(19)) }

  package var isValid: Bool {
    guard let digest else { return !ids.isEmpty && ids.allSatisfy { Self.isDigest($0.value) } }
    return ids.isEmpty && Self.isDigest(digest)
  }

  private static func isDigest(_ text: String) -> Bool {
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    return parts.count == 2
      && [("sha256", 64), ("sha512", 128)].contains { $0 == (String(parts[0]), parts[1].count) }
      && parts[1].utf8.allSatisfy("0123456789abcdef".utf8.contains)
  }
}

/// Everything a node needs to get an image.
public struct ImageRequest: Hashable, Sendable {
  /// The place in which a node looks for the image.
  public enum Source: Hashable, Sendable {
    /// Only its own engine.
    case local
    case registry
    case node(String)
  }

  /// As in the stack file.
  public var name: String
  public var pin: ImagePin?
  public var login: RegistryLogin?
  public var source = Source.registry

  public init(_ name: String, pin: ImagePin? = nil, login: RegistryLogin? = nil) {
    self.name = name
    self.pin = pin
    self.login = login
  }

  /// Tells builds of one name apart, in reports and messages. The same on every node.
  public var key: String { pin.map { "\(name) (\($0.summary))" } ?? name }

  /// The name, with its digest if it is pinned to one: what Docker pulls.
  public var reference: String { pin?.digest.map { "\(name)@\($0)" } ?? name }

  /// From its pin or its name.
  public var digest: String? {
    pin?.digest ?? (name.utf8.contains(UInt8(ascii: "@")) ? ImageName(name).digest : nil)
  }

  /// Whether it names content, and not only a tag.
  public var isResolved: Bool { pin != nil || digest != nil }

  /// Whether the node may run whatever it has, or pulls, under `reference`.
  public func goesByName(on node: String) -> Bool {
    pin.map { $0.digest != nil || !$0.isPushed && $0.ids[node] == nil } ?? true
  }

  public func from(_ source: Source) -> ImageRequest {
    var request = self
    request.source = source
    return request
  }
}

extension TaskTemplate {
  /// See `ImageRequest.key`.
  public var imageKey: String { ImageRequest(image, pin: imagePin).key }

  /// Whether the two differ in nothing but their pins.
  public func isSameBesidesPin(as other: TaskTemplate) -> Bool {
    var other = other
    other.imagePin = imagePin
    return self == other
  }
}
