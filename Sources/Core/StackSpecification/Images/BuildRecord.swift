/// How `tercet deploy --build` made one of a stack's images. It is not part of a template, so a new record replaces no task.
public struct BuildRecord: Hashable, Codable, Sendable {
  /// The Git commit of a build's context.
  public struct Source: Hashable, Codable, Sendable {
    public var commit: String
    /// False if the context had changed or untracked files.
    public var isClean: Bool

    public init(commit: String, isClean: Bool) {
      self.commit = commit
      self.isClean = isClean
    }

    /// Such as `3f1c07a9` or `3f1c07a9-dirty`, like `git describe`.
    public var summary: String { commit.prefix(8) + (isClean ? "" : "-dirty") }
  }

  /// As `ImageName.canonical`.
  public var image: String
  /// The image's IDs on the nodes, sorted. They tell the builds of one name apart.
  public var ids: [String] = []
  public var source: Source?
  /// Relative to the stack file, or a URL without its login. Nil for an absolute path, which holds on one machine only.
  public var context: String?
  /// Nil for Docker's default, for an inline Dockerfile and for an absolute path.
  public var dockerfile: String?
  public var target: String?
  /// The arguments' names, sorted, each with a hash of its value. A value may be secret, and short enough to be guessed.
  public var arguments: [Setting] = []
  /// A hash of the text of `dockerfile_inline`.
  public var inlineDockerfile: String?
  /// The key of the hashes. A client sends plain hashes and no key; the manager keys them before they reach the log.
  /// Only an export has the key and the hashes.
  public var key: String?

  public static let maximumArguments = 1_000
  public static let maximumTextBytes = 4_096

  public init(image: String) {
    self.image = image
  }

  /// Whether the template is pinned to this build.
  public func describes(_ template: TaskTemplate) -> Bool {
    describes(ImageRequest(template.image, pin: template.imagePin))
  }

  /// A pin gains and loses IDs as nodes come and go, so one common ID is enough.
  public func describes(_ request: ImageRequest) -> Bool {
    guard let pin = request.pin, pin.ids.contains(where: { ids.contains($0.value) }) else { return false }
    return ImageName(request.name).canonical == image
  }

  /// A client's record as the log has it.
  public func keyed(with key: String, by hash: (_ text: String, _ key: String) -> String) -> BuildRecord {
    var record = self
    record.key = key
    record.arguments = arguments.map { Setting($0.name, hash($0.value, key)) }
    record.inlineDockerfile = inlineDockerfile.map { hash($0, key) }
    return record
  }

  /// The limit that it exceeds; nil if there is none.
  package var exceededLimit: String? {
    guard arguments.count <= Self.maximumArguments else {
      return "a build may have at most \(Self.maximumArguments) arguments"
    }
    let texts =
      [image, source?.commit, context, dockerfile, target, inlineDockerfile, key].compactMap(\.self) + ids
      + arguments.flatMap { [$0.name, $0.value] }
    guard texts.contains(where: { $0.utf8.count > Self.maximumTextBytes }) else { return nil }
    return "a name or a path of a build may have at most \(Self.maximumTextBytes) bytes"
  }
}

extension Stack {
  /// The records that a deployment or an export carries.
  public var builds: [BuildRecord] {
    get { images?.builds ?? [] }
    set {
      var changed = images ?? StackImages()
      changed.builds = newValue.isEmpty ? nil : newValue
      images = changed == StackImages() ? nil : changed
    }
  }
}
