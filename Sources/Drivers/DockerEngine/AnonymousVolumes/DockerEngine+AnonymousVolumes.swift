public import Cluster
internal import Glibc
internal import Logging
internal import Support
internal import Timing

// MARK: Actions

extension DockerEngine {
  /// Deletes an anonymous volume whose container is gone. Succeeds if the volume is gone too, or has a container again.
  public func perform(deleteAnonymousVolume name: String) async -> ActionResult {
    guard await volumeLedger.isKept(name) else { return .done }
    do {
      try await deleteKeptVolume(named: name)
      return .done
    } catch {
      return .failed("\(error)")
    }
  }

  /// The launch with the inherited volumes as mounts, and with no others in `inheritableVolumes`.
  func mountingInheritedVolumes(_ given: TaskLaunch, imageVolumes: [String]) async throws -> TaskLaunch {
    var launch = given
    launch.inheritableVolumes = []
    for volume in given.inheritedVolumes(imageVolumes: imageVolumes) {
      // An operator may have deleted it just now, and Docker would create an empty volume of that name.
      guard await volumeLedger.isKept(volume.name), try await storedVolume(volume.name) != nil else {
        continue
      }
      launch.inheritableVolumes.append(volume)
      let mounts = launch.template.mounts
      if let place = mounts.firstIndex(where: { AnonymousVolume.normalized($0.target) == volume.target }) {
        launch.template.mounts[place].source = volume.name
      } else {
        launch.template.mounts.append(
          Mount(kind: .volume(driverOptions: []), source: volume.name, target: volume.target))
      }
    }
    return launch
  }

  /// Records the volumes of a stopped container that is about to be removed, and how it has ended.
  ///
  /// - Parameter before: the container before it was stopped; nil if it did not run.
  func noteEnd(of container: ContainerSummary, beforeStop before: ContainerDetails?) async throws {
    guard container.mounts?.contains(where: { $0.name?.isEmpty == false }) == true,
      let details = try await details(of: container.id)
    else { return }
    try await noteAnonymousVolumes(of: details)
    var end = AnonymousVolume.TaskEnd(hasFailed: true, runTime: .zero)
    if let started = details.startedNanoseconds {
      let finished = details.state.finishedAt.flatMap { Timestamp.nanoseconds($0) } ?? started
      end.runTime = Duration(nanoseconds: max(finished, started) - started)
      end.hasFailed =
        before.map { ($0.state.health?.status ?? "healthy") != "healthy" } ?? (details.state.exitCode != 0)
    }
    await volumeLedger.noteEnd(end, of: container.id)
  }
}

// MARK: Observations

extension DockerEngine {
  private static let writeSearchInterval = Swift.Duration.seconds(2)

  /// Enters the anonymous volumes of a task's container in the ledger. Only a new volume costs a request.
  func noteAnonymousVolumes(of container: ContainerDetails) async throws {
    let mounts = (container.mounts ?? []).filter { $0.name?.isEmpty == false }
    guard !mounts.isEmpty, let task = Labels.taskID(container.label(Labels.task)) else { return }
    let inherited = Labels.inheritedVolumes(in: container.label(Labels.inheritedVolumes))
    let named = (container.hostConfig?.mounts ?? []).compactMap(\.source).filter { !inherited.contains($0) }
    // A stack may adopt a kept volume by its name, and Tercet never deletes a named volume.
    await volumeLedger.forget(named)
    for mount in mounts {
      guard let name = mount.name, !named.contains(name) else { continue }
      let volume = AnonymousVolume(
        name: name, target: mount.target, task: task,
        identity: Labels.identity(container.config.labels ?? [:]))
      var isReadable = !inherited.contains(name)
      if await volumeLedger.storage[name] == nil {
        guard let stored = try await storedVolume(name) else { continue }
        isReadable = isReadable && stored.isPlainDirectory
      }
      let copy = isReadable ? container.imageCopy(at: volume.target) : nil
      await volumeLedger.noteMounted(
        volume, in: .init(container: container.id, directory: mount.source ?? "", imageCopy: copy))
    }
  }

  /// Follows the changes that Tercet does not make: first writes, and containers and volumes that somebody has removed.
  /// Returns once no started container has an unwritten volume.
  func watchAnonymousVolumes(_ inventory: Inventory) async {
    repeat {
      do {
        for container in await volumeLedger.containers where await !inventory.has(container) {
          // The inventory may be older than the container.
          guard try await details(of: container) == nil else { continue }
          await volumeLedger.release(container: container)
        }
        try await forgetDeletedVolumes()
      } catch {
        // The next refresh tries again.
        logger.debug("cannot check the anonymous volumes", metadata: ["reason": "\(error)"])
      }
      guard await volumeLedger.findWrites() else { return }
    } while await nextTick(of: Self.writeSearchInterval)
  }

  /// Only the engine's answer proves that a volume is gone. The directory saves the request.
  func forgetDeletedVolumes() async throws {
    for volume in await volumeLedger.volumes where volume.isKept {
      guard let directory = await volumeLedger.storage[volume.name]?.directory, access(directory, F_OK) != 0,
        try await storedVolume(volume.name) == nil
      else { continue }
      await volumeLedger.forget([volume.name])
    }
  }

  /// The stored volume, or nil if there is no such volume.
  private func storedVolume(_ name: String) async throws -> StoredVolume? {
    let answer = try await client.send(
      EngineRequest(.get, "/volumes/\(percentEncoded(name))", what: "inspect the volume \(name)"))
    return answer.status == 404 ? nil : try answer.decode(StoredVolume.self)
  }
}

/// The answer to `GET /volumes/{name}`.
private struct StoredVolume: Decodable {
  let driver: String
  let options: [String: String]?

  /// Any other volume shows its files only while a container runs.
  var isPlainDirectory: Bool { driver == "local" && (options ?? [:]).isEmpty }

  enum CodingKeys: String, CodingKey {
    case driver = "Driver"
    case options = "Options"
  }
}

extension ContainerDetails {
  /// The time of the start, or nil if the container has never started.
  fileprivate var startedNanoseconds: Int64? { Timestamp.nanoseconds(state.startedAt) }

  /// The copy of the image's files, or nil if the container's times are unknown.
  fileprivate func imageCopy(at target: String) -> ImageCopy? {
    guard let created = Timestamp.nanoseconds(created),
      startedNanoseconds != nil || state.status == "created"
    else { return nil }
    let paths = (mounts ?? []).map(\.target) + (hostConfig?.temporaryFilesystems ?? [:]).keys
    let below = paths.map(AnonymousVolume.normalized).filter { $0.hasPrefix(target + "/") }
    return ImageCopy(
      containerCreated: created, containerStarted: startedNanoseconds,
      mountPoints: below.map { String($0.dropFirst(target.count)) }.sorted())
  }
}
