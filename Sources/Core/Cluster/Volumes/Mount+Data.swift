extension Mount {
  /// Whether the source is storage on one node that outlives a task: a named local volume or a data directory.
  public var isLocalStorage: Bool {
    guard !source.isEmpty, !isShared, !Placeholder.differsByTask(source) else { return false }
    switch kind {
    case .temporary: return false
    case .bind: return !Self.isSystemPath(source)
    case .volume(let options):
      guard !options.isEmpty else { return true }
      let hasServer = options["o"]?.split(separator: ",").contains { $0.hasPrefix("addr=") } ?? false
      return !hasServer && !Self.nonLocalFilesystems.contains(options["type"] ?? "")
    }
  }

  /// Whether a task and its replacement may write to the same files here, on a node's disk or on a file server.
  var isSharedWithSuccessor: Bool {
    guard !isReadOnly, !source.isEmpty, !Placeholder.differsByTask(source) else { return false }
    if case .volume = kind { return true } else { return isLocalStorage }
  }

  /// Whether the mount is a volume or a host path, and with `writing` whether the task may write to it.
  public func isStorage(writing: Bool) -> Bool { kind != .temporary && !(writing && isReadOnly) }

  /// The source without repeated or trailing slashes, so that two spellings of a path are equal.
  public var storageName: String {
    kind == .bind ? "/" + source.split(separator: "/").joined(separator: "/") : source
  }

  /// The key of the mount's `LocalVolume`. A name that is filled in differently for each service stands for a
  /// volume of each.
  func volumeName(for service: ServiceName) -> String { Self.volumeName(of: storageName, for: service) }

  static func volumeName(of source: String, for service: ServiceName) -> String {
    Placeholder.differsByService(source) ? "\(source) of \(service)" : source
  }

  /// A volume or a host path of which only the name is known.
  public init(storageNamed name: String) {
    self.init(kind: name.hasPrefix("/") ? .bind : .volume(driverOptions: []), source: name, target: "")
  }

  /// An unknown type counts as local: a needless wait is visible, and a start without the data is not.
  private static let nonLocalFilesystems = [
    "nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "lustre", "gfs2", "ocfs2", "tmpfs", "ramfs",
  ]

  /// Paths that give a container access to its host and hold no data of the service.
  private static let systemPaths = [
    "/run", "/var/run", "/dev", "/proc", "/sys", "/etc/localtime", "/etc/timezone",
  ].map { $0.split(separator: "/") }

  private static func isSystemPath(_ path: String) -> Bool {
    let parts = path.split(separator: "/")
    return parts.isEmpty || path.hasSuffix(".sock") || systemPaths.contains { parts.starts(with: $0) }
  }
}

extension TaskTemplate {
  /// The names and host paths of the local storage that a task can write to.
  public var localVolumes: [String] {
    mounts.filter { !$0.isReadOnly && $0.isLocalStorage }.map(\.storageName)
  }

  var hasLocalVolumes: Bool { mounts.contains { !$0.isReadOnly && $0.isLocalStorage } }

  func volumeNames(for service: ServiceName, writing: Bool = false) -> [String] {
    mounts.filter { !(writing && $0.isReadOnly) && $0.isLocalStorage }.map { $0.volumeName(for: service) }
  }

  /// Whether one of the two templates writes to local storage that the other one mounts.
  public func sharesVolume(with other: TaskTemplate) -> Bool {
    localVolumes.sharesVolume(with: other.mounts.map(\.storageName))
      || other.localVolumes.sharesVolume(with: mounts.map(\.storageName))
  }
}

extension [String] {
  func sharesVolume(with other: [String]) -> Bool {
    let others = Set(other)
    return contains { others.contains($0) && !Placeholder.differsByService($0) }
  }
}

extension ServiceState {
  /// The writable local storage of the revisions from which tasks may still be made; sorted.
  public var localVolumes: [String] {
    var volumes = specification.template.localVolumes
    if let earlier = outgoing?.localVolumes, earlier != volumes { volumes += earlier }
    return volumes.count > 1 ? Set(volumes).sorted() : volumes
  }

  var hasLocalVolumes: Bool {
    specification.template.hasLocalVolumes || outgoing?.hasLocalVolumes == true
  }

  /// Whether any kept revision has a mount. The passes over volumes skip the other services, which are the most.
  var hasMounts: Bool { revisions.contains { !$0.template.mounts.isEmpty } }

  /// The templates from which tasks may still be made, the current one first.
  var liveTemplates: [TaskTemplate] { [specification.template, outgoing].compactMap(\.self) }

  /// The volume names of `liveTemplates`; sorted.
  func volumeNames(for name: ServiceName, writing: Bool = false) -> [String] {
    Set(liveTemplates.flatMap { $0.volumeNames(for: name, writing: writing) }).sorted()
  }

  /// The earlier template from which tasks may still be made.
  private var outgoing: TaskTemplate? {
    guard let rollout, rollout.phase == .updating || rollout.isPaused else { return nil }
    return template(of: rollout.from)
  }

  /// Whether the service has to stay on the node where its first task runs.
  public var needsPin: Bool { followsVolumes && hasLocalVolumes }

  /// Whether the service runs only where the data of its volumes is.
  public var followsVolumes: Bool {
    specification.isSingle ? !specification.isMovable : replicaPlacement == .pinned
  }
}

extension Service {
  /// Whether the service has one replica at most.
  public var isSingle: Bool { mode == .replicated(1) || mode == .replicated(0) }

  /// The key in `deploy.labels` that lets a service leave its local volumes behind.
  public static let movableLabel = ServiceLabel.movable.rawValue

  public var isMovable: Bool { labels[Self.movableLabel] == "true" }
}
