internal import Cluster
internal import Synchronization
internal import Timing

/// The mount that serves one of a launch's shared volumes.
struct ServingMount: Sendable {
  let source: String
  let instance: String
  let root: String
}

extension [ServingMount] {
  var instances: [String] { map(\.instance).sorted() }
}

extension ContainerDetails {
  /// Whether the container was created with exactly these mounts.
  func binds(_ serving: [ServingMount]) -> Bool {
    Labels.sharedMounts(in: config.labels ?? [:]) == serving.instances
  }
}

extension TaskLaunch {
  /// The launch with each shared volume's directory as the source of its mounts.
  func binding(_ serving: [ServingMount]) -> TaskLaunch {
    var launch = self
    for (place, mount) in template.mounts.enumerated() where mount.isShared {
      guard let root = serving.first(where: { $0.source == mount.source })?.root else { continue }
      launch.template.mounts[place].source = "\(root)/\(SharedDirectory.volume)"
    }
    return launch
  }
}

// MARK: Shared volumes

extension DockerEngine {
  private static let imageFilesPrefix = "tercet-image-files-"

  /// Waits until the node serves every shared volume of the launch.
  func servingMounts(of launch: TaskLaunch) async throws -> [ServingMount] {
    var serving: [ServingMount] = []
    for source in launch.template.sharedSources where !serving.contains(where: { $0.source == source }) {
      guard let sharedRoot, let id = launch.sharedMounts.first(where: { $0.source == source }) else {
        throw DockerError.sharedVolume(source, reason: "this node has no mount of it")
      }
      let mount = try await reportingFailures(of: source) { try await sharedRoot(id) }
      serving.append(ServingMount(source: source, instance: mount.instance, root: mount.root))
    }
    return serving
  }

  /// Returns when no shared volume of the launch has only a part of an image's files.
  ///
  /// - Parameter image: its files go into the empty volumes; with nil they stay empty.
  func seed(_ serving: [ServingMount], of launch: TaskLaunch, from image: String?) async throws {
    for mount in launch.template.mounts where mount.isShared {
      guard let root = serving.first(where: { $0.source == mount.source })?.root else { continue }
      let seeder = VolumeSeeder(fileSystem: SharedFileSystem(root: root))
      let skipsCopy = mount.options?.skipsCopy ?? false
      try await reportingFailures(of: mount.source) {
        guard try await seeder.settle(), !skipsCopy, let image else { return }
        try await withFiles(of: image, at: mount.target) { try await seeder.seed(from: $0) }
      }
    }
  }

  private func reportingFailures<Value>(of source: String, _ body: () async throws -> Value) async throws
    -> Value
  {
    do { return try await body() } catch {
      if error is DockerError || error is CancellationError { throw error }
      throw DockerError.sharedVolume(source, reason: "\(error)")
    }
  }

  // MARK: An image's files

  /// Lets Docker fill a temporary local volume, for a container that is never started. So the files, and the links on
  /// their path, mean what they would for any volume, and the engine never waits for a database.
  ///
  /// - Parameter body: gets the volume's directory. It is empty if the image has nothing at the path.
  private func withFiles(of image: String, at target: String, _ body: (String) async throws -> Void)
    async throws
  {
    let name = Self.imageFilesPrefix + String(UInt64.random(in: 0 ... .max), radix: 16)
    imageFilesInUse.withLock { _ = $0.insert(name) }
    var failure: (any Error)?
    do {
      try await body(try await copyFiles(of: image, at: target, forContainer: name))
    } catch {
      failure = error
    }
    imageFilesInUse.withLock { _ = $0.remove(name) }
    // The removal runs in a task of its own, because this one may be cancelled. After a failure the next call
    // tries again.
    await Task { _ = try? await self.removeAbandonedImageFiles() }.value
    if let failure { throw failure }
  }

  private func copyFiles(of image: String, at target: String, forContainer name: String) async throws
    -> String
  {
    let what = "read the image's files in \(target)"
    var body = HolderBody(image: image, labels: [Labels.cluster: cluster, Labels.imageFiles: name])
    body.hostConfig = ["Mounts": [MountBody(type: "volume", source: nil, target: target, isReadOnly: false)]]
    let create = try EngineRequest(.post, "/containers/create", query: ["name": name], what: what).body(body)
    try await client.send(create.timeout(Self.launchLimit)).accept()
    let mounts = try await details(of: name)?.mounts ?? []
    let cleaned = AnonymousVolume.normalized(target)
    guard let directory = mounts.first(where: { AnonymousVolume.normalized($0.target) == cleaned })?.source
    else {
      throw DockerError.unexpectedAnswer(what: what, reason: "the container lacks its volume")
    }
    return directory
  }

  /// Removes the containers of `withFiles` that no launch uses, as after a crash of this process.
  func removeAbandonedImageFiles() async throws {
    for container in try await containers(matching: ["\(Labels.cluster)=\(cluster)", Labels.imageFiles]) {
      // A stack may set the label too, but cannot choose such a name: those of tasks have dots.
      guard let name = container.labels[Labels.imageFiles], name.hasPrefix(Self.imageFilesPrefix),
        !name.contains("."), container.names.contains("/" + name),
        !imageFilesInUse.withLock({ $0.contains(name) })
      else { continue }
      try await remove(container, named: name, withVolumes: true)
    }
  }

  // MARK: Containers of an earlier mount

  /// Removes a container that was created for other mounts and has never run, so that its task gets a new one.
  ///
  /// - Returns: the anonymous volumes that it had from its predecessor.
  func discard(_ container: ContainerDetails, of launch: TaskLaunch) async throws -> [AnonymousVolume] {
    try await noteAnonymousVolumes(of: container)
    // A start that was recorded has not taken place.
    await archive?.forgetStart(of: launch.task.id)
    // Without `force`, so that a container which has started after all is not killed. Inherited volumes stay.
    let request = EngineRequest(
      .delete, "/containers/\(container.id)", query: ["v": "true"],
      what: "remove the container \(launch.task.containerName)")
    try await client.send(request.timeout(Self.launchLimit)).accept(404)
    let inherited = Labels.inheritedVolumes(in: container.label(Labels.inheritedVolumes))
    await volumeLedger.forget((container.mounts ?? []).compactMap(\.name).filter { !inherited.contains($0) })
    await volumeLedger.noteEnd(AnonymousVolume.TaskEnd(hasFailed: true, runTime: .zero), of: container.id)
    await volumeLedger.release(container: container.id)
    return await volumeLedger.volumes.filter { inherited.contains($0.name) }
  }
}
