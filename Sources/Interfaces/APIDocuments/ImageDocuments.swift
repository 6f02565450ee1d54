public import Cluster

// Each node manages its own images, so these requests go to the manager on that node.

/// `POST /v1/images/inspect`: what a node has under some names, and what a stack's tasks run there.
public struct ImageQuery: Hashable, Codable, Sendable {
  public var images: [String]
  public var stack: String?
  /// By service; see `NodeImages.fittingServices`.
  public var constraints: [String: [Constraint]]?

  public init(images: [String], stack: String? = nil, constraints: [String: [Constraint]]? = nil) {
    self.constraints = constraints
    self.images = images
    self.stack = stack
  }
}

/// The answer to an `ImageQuery`.
public struct NodeImages: Hashable, Codable, Sendable {
  public var node: String
  /// By the name that was asked for; a name that the node lacks is missing.
  public var named: [String: NodeImage]
  /// By service, without the stack: the images of the containers of its current revision.
  public var running: [String: [NodeImage]]
  /// The platforms whose images the node can run, its own first, such as `linux/amd64`.
  public var platforms: [String]?
  /// The services of the query whose constraints the node fits. Missing if it takes no tasks.
  public var fittingServices: [String]?

  public init(node: String, named: [String: NodeImage] = [:], running: [String: [NodeImage]] = [:]) {
    self.node = node
    self.named = named
    self.running = running
  }
}

/// An image on a node; also the answer to `POST /v1/images/load?name=NAME`, whose body is `docker save`'s output.
public struct NodeImage: Hashable, Codable, Sendable {
  public var id: String
  /// `repository@digest`, for each registry that the engine knows to hold it.
  public var digests: [String]
  public var isPushed: Bool
  /// The digest under which a registry may hold it. The containerd image store does not record whether one does.
  public var unverifiedDigest: String?
  /// Equal for one build in any image store, unlike the ID.
  public var fingerprint: String?
  /// Such as `linux/amd64`.
  public var platform: String?
  /// True if the node has copied it from another node.
  public var isCopy: Bool?
  /// True if it has its name from the `deploy --build` of another stack than the query's.
  public var isForeignBuild: Bool?

  public init(
    id: String, digests: [String] = [], isPushed: Bool = false, unverifiedDigest: String? = nil,
    fingerprint: String? = nil
  ) {
    self.id = id
    self.digests = digests
    self.isPushed = isPushed
    self.unverifiedDigest = unverifiedDigest
    self.fingerprint = fingerprint
  }

  public func hasDigest(_ digest: String) -> Bool {
    id == digest || digests.contains { $0.hasSuffix("@\(digest)") }
  }

  public func isSameBuild(as other: NodeImage) -> Bool {
    id == other.id || (fingerprint != nil && fingerprint == other.fingerprint)
  }
}

/// `POST /v1/images/layers?name=NAME`: an image's layers, by the digests of their uncompressed content. The answer lists
/// those that may be left out of `POST /v1/images/assemble?name=NAME`.
public struct LayerList: Hashable, Codable, Sendable {
  public var layers: [String]
  /// In the answer: the image that has the name now.
  public var image: NodeImage?

  public init(_ layers: [String], image: NodeImage? = nil) {
    self.layers = layers
    self.image = image
  }
}

/// `POST /v1/images/claim?name=NAME`: tells a node who has sent the image that has this name. The answer repeats it.
public struct ImageClaim: Hashable, Codable, Sendable {
  /// The image's ID on the node.
  public var id: String
  /// The stack that has built it; missing for `image push`.
  public var stack: String?

  public init(id: String, stack: String?) {
    self.id = id
    self.stack = stack
  }
}

/// `POST /v1/images/resolve`: has the node ask the registry for a tag's digest.
public struct DigestQuery: Hashable, Codable, Sendable {
  public var image: String
  /// Its stored login is used when `login` is missing.
  public var stack: String
  public var login: RegistryLogin?

  /// How long a node waits for the registry.
  public static let limitSeconds = 8

  public init(image: String, stack: String, login: RegistryLogin?) {
    self.image = image
    self.stack = stack
    self.login = login
  }
}

/// The answer to a `DigestQuery`: a digest or a failure.
public struct DigestReply: Hashable, Codable, Sendable {
  public var digest: String?
  public var failure: String?
  /// True if the failure is the registry's answer that it has no such image.
  public var isMissing: Bool?
  /// Such as `linux/amd64`; missing or empty if unknown.
  public var platforms: [String]?

  public init(
    digest: String? = nil, failure: String? = nil, isMissing: Bool? = nil, platforms: [String]? = nil
  ) {
    self.platforms = platforms
    self.digest = digest
    self.failure = failure
    self.isMissing = isMissing
  }
}

/// `GET /v1/images`: a node's images that Tercet fetched or uses. `POST /v1/images/prune`: those it has removed.
public struct ImageList: Hashable, Codable, Sendable {
  public var images: [Image]

  public init(images: [Image]) { self.images = images }

  public struct Image: Hashable, Codable, Sendable {
    public enum Source: OpenEnum {
      case pulled, pushed
      /// Somebody else brought it to the node or tagged it. Tercet never prunes it.
      case external
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .pulled: "pulled", .pushed: "pushed", .external: "external",
      ]
    }

    public var node: String
    public var names: [String]
    public var id: String
    public var bytes: Int64
    public var source: Source
    /// `stack/service`: those that run it or can roll back to it.
    public var services: [String]

    package init(node: String, names: [String], id: String, bytes: Int64, source: Source, services: [String])
    {
      self.node = node
      self.names = names
      self.id = id
      self.bytes = bytes
      self.source = source
      self.services = services
    }
  }
}

/// `GET /v1/images/offer?key=KEY`, between nodes: the image that `GET /v1/images/export` sends.
public struct ImageOffer: Hashable, Codable, Sendable {
  /// The digest or ID in the service's pin that the image stands for; without a pin, its name.
  public var identity: String
  /// As in `NodeImage`.
  public var fingerprint: String?
  /// The service's tag refers to it on the sender.
  public var isTagged: Bool

  public init(identity: String, fingerprint: String?, isTagged: Bool) {
    self.identity = identity
    self.fingerprint = fingerprint
    self.isTagged = isTagged
  }
}

/// An image that a node should hold for a service, and does not.
public struct MissingImage: Hashable, Codable, Sendable {
  public var node: String
  /// Its name and build.
  public var image: String
  /// Only a rollback needs it.
  public var isFormer: Bool
  /// Missing while the node is still getting it.
  public var failure: String?

  public init(node: String, image: String, isFormer: Bool, failure: String?) {
    self.node = node
    self.image = image
    self.isFormer = isFormer
    self.failure = failure
  }

  public func message(for service: String) -> String {
    let purpose = isFormer ? "roll \(service) back" : "run \(service)"
    guard let failure else {
      return "node \(node) is getting the image \(image), which it needs to \(purpose)"
    }
    return "node \(node) lacks the image \(image), so it cannot \(purpose): \(failure)"
  }
}
