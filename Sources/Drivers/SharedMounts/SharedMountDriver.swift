// SharedMounts: mounts the JuiceFS file systems of shared volumes, in processes that outlive tercetd.

public import Cluster
internal import Glibc
internal import Guards
public import Logging
internal import ProgramRunner
internal import Support

/// Starts, watches and ends the node's mounts. It never touches a mounted file system, because a thread that waits for
/// FUSE keeps its process from ending. Each mount's `MountKeeper` does that, and reports through an `InstanceDirectory`.
public actor SharedMountDriver {
  public static let standardDirectory = "/run/tercet/mounts"
  private static let startLimit = Swift.Duration.seconds(20)
  private static let cleanStopLimit = Swift.Duration.seconds(2)

  private let cluster: String
  private let directory: String
  private let caches: MountCaches
  private let keeperProgram: String?
  private let port: Int
  private let requirements: MountRequirements
  private let logger: Logger
  /// The instances, by name.
  private var instances: [String: MountInstance] = [:]
  /// The sources of the volumes whose keepers are being started.
  private var launching: Set<String> = []
  private var hasAdopted = false
  private var report: (@Sendable (Observation) -> Void)?
  private var reported: [MountObservation]?
  private let untilMounted = Pause()
  private let untilUnsettled = Pause()

  /// - Parameters:
  ///   - directory: in memory, and in Docker's mount namespace.
  ///   - caches: on a disk. Everything in it belongs to this driver.
  ///   - keeperProgram: calls `MountKeeper.run` when it is started with `MountKeeper.command`.
  ///   - port: the databases' port at their service addresses.
  ///   - searchPath: where `juicefs` is looked for; nil means `PATH`.
  public init(
    cluster: String, directory: String = standardDirectory, caches: String, keeperProgram: String?,
    port: Int = Int(DatabaseSpecification.standardPort), searchPath: String? = nil, logger: Logger
  ) {
    self.cluster = cluster
    self.directory = directory
    self.caches = MountCaches(directory: caches)
    self.keeperProgram = keeperProgram
    self.port = port
    requirements = MountRequirements(searchPath: searchPath)
    self.logger = logger
  }

  /// Why this node could not start a mount, as `CAUSE; REMEDY`; nil if it has JuiceFS and FUSE.
  public nonisolated func missingRequirement() async -> FailureText? {
    do { _ = try await requirements.program() } catch { return error.text }
    return nil
  }

  // MARK: Observations

  /// Reports all mounts at once, and then each change, until it is cancelled. The mounts keep running.
  public func run(_ report: @escaping @Sendable (Observation) -> Void) async {
    let orphans = adopt()
    self.report = report
    reported = nil
    defer { self.report = nil }
    refresh()
    await withDiscardingTaskGroup { group in
      group.addTask { await self.remove(orphans: orphans) }
      group.addTask { await self.watchHealth() }
      group.addTask { await self.watchProgress() }
    }
  }

  /// Takes over the instances of an earlier tercetd, and returns those of another boot or cluster.
  private func adopt() -> [InstanceDirectory] {
    guard !hasAdopted else { return [] }
    hasAdopted = true
    var orphans: [InstanceDirectory] = []
    for found in InstanceDirectory.all(in: directory) where instances[found.instance] == nil {
      if let record = found.record, record.boot == Self.boot, record.cluster == cluster,
        instance(of: record.mount.id.source) == nil
      {
        watch(found, record)
      } else {
        orphans.append(found)
      }
    }
    caches.deleteAll(except: Set(instances.keys))
    return orphans
  }

  private func remove(orphans: [InstanceDirectory]) async {
    for orphan in orphans {
      do { try await orphan.remove() } catch { logger.warning("a former mount remains: \(error)") }
    }
  }

  private func watch(_ directory: InstanceDirectory, _ record: InstanceDirectory.Record) {
    instances[directory.instance] = MountInstance(directory, record: record) { [weak self] in
      Task { await self?.refresh() }
    }
    untilMounted.end()
  }

  private func watchHealth() async {
    while !Task.isCancelled {
      if instances.isEmpty { await untilMounted.sleep(for: .seconds(86_400)) }
      guard await nextTick(of: .seconds(1)) else { return }
      for name in instances.keys { instances[name]?.countRound() }
      refresh()
    }
  }

  private func watchProgress() async {
    while !Task.isCancelled {
      await untilUnsettled.sleep(for: .seconds(86_400))
      // The wait throws only when it is cancelled.
      try? await waitUntil(every: .milliseconds(50)) {
        refresh()
        return !instances.values.contains(where: \.isUnsettled)
      }
    }
  }

  private func refresh() {
    for name in instances.keys { instances[name]?.refresh() }
    let mounts = instances.values.map(\.observation).sorted { $0.id.source < $1.id.source }
    guard let report, mounts != reported else { return }
    reported = mounts
    report(.sharedMounts(mounts))
    if instances.values.contains(where: \.isUnsettled) { untilUnsettled.end() }
  }

  /// The mount that a new container may use. It has been reported, so the core does not take the container for one whose
  /// mount is gone. A one-off container arrives before its mount, so this waits.
  public func readyRoot(of id: SharedMount.ID, within limit: Swift.Duration = .seconds(30)) async throws -> (
    instance: String, root: String
  ) {
    let ready = try await waitFor(every: .milliseconds(20), within: limit) { () -> MountObservation? in
      refresh()
      return reported?.first { $0.id == id && $0.condition == .ready && isUsable($0.instance) }
    }
    if let ready { return (ready.instance, ready.root) }
    let obstacle = reported?.first { $0.id == id }?.message ?? ""
    let advice: FailureText = obstacle.isEmpty ? "; see `tercet status`" : ": \(obstacle)"
    throw MountError("the shared volume \(id.source) is not mounted on this node yet\(advice)")
  }

  private func isUsable(_ name: String) -> Bool { instances[name].map { !$0.isUnmounting } ?? false }

  private func instance(of source: String) -> MountInstance? {
    instances.values.first { $0.record.mount.id.source == source }
  }

  private static let boot = String(contents(of: "/proc/sys/kernel/random/boot_id").prefix(36))

  // MARK: Actions

  /// Carries out `Action.mount`.
  public func perform(mount: SharedMount) async -> ActionResult {
    let source = mount.id.source
    guard hasAdopted, !launching.contains(source) else { return .failed("the mount is being started") }
    defer { refresh() }
    if let present = instance(of: source) { return update(present, to: mount) }
    launching.insert(source)
    defer { launching.remove(source) }
    guard let keeperProgram else { return .refused("tercetd cannot find its own program; restart it") }
    let program: String
    do { program = try await requirements.program() } catch { return .refused(error.text) }
    let name = String(UInt64.random(in: 1 << 60 ... .max), radix: 16)
    let new = InstanceDirectory(path: "\(directory)/\(name)")
    let record = InstanceDirectory.Record(
      mount: mount, cluster: cluster, boot: Self.boot, port: port, program: program,
      cache: caches.path(of: name))
    do {
      try new.create(record)
      try await Self.start(keeperProgram, in: new)
    } catch {
      // The next tercetd removes what stays.
      try? await new.remove()
      return .failed(error.text)
    }
    watch(new, record)
    return .done
  }

  /// The keeper reads the record for each new connection.
  private func update(_ present: MountInstance, to mount: SharedMount) -> ActionResult {
    guard present.record.mount.id == mount.id, !present.isUnmounting else {
      return .failed("the volume's former mount has not ended yet")
    }
    var record = present.record
    record.mount.address = mount.address
    do { try present.directory.write(record) } catch { return .failed(MountError(error).text) }
    instances[present.directory.instance]?.record = record
    return .done
  }

  private static func start(_ program: String, in directory: InstanceDirectory) async throws(MountError) {
    guard access(program, X_OK) == 0 else { throw MountError(failedTo: "run \(program)") }
    do {
      _ = try await GuardLauncher.detaching([program, MountKeeper.command, directory.path]).run()
      let hasStarted = try await waitUntil(every: .milliseconds(5), within: startLimit) {
        directory.keeper != nil || directory.failure != nil
      }
      if hasStarted { return }
    } catch {
      throw MountError("cannot run \(program): \(error)")
    }
    throw MountError("`\(program) \(MountKeeper.command)` has not started")
  }

  /// Carries out `Action.unmount`, within seconds whatever state the mount is in.
  public func perform(unmount name: String) async -> ActionResult {
    refresh()
    guard let instance = instances[name] else { return .done }
    guard !instance.isUnmounting else { return .failed("the mount is being ended") }
    instances[name]?.isUnmounting = true
    defer { refresh() }
    if instance.observation.answers { await instance.directory.stop(within: Self.cleanStopLimit) }
    do {
      try await instance.directory.remove()
    } catch {
      instances[name]?.isUnmounting = false
      instances[name]?.fail(error.text)
      return .failed(error.text)
    }
    await caches.delete(name)
    instances[name] = nil
    return .done
  }

  /// Removes all mounts of a node whose tercetd has stopped, with their caches.
  public static func clean(directory: String = standardDirectory) async -> ActionResult {
    var result = ActionResult.done
    for instance in InstanceDirectory.all(in: directory) {
      let cache = instance.record?.cache
      do { try await instance.remove() } catch { result = .failed(error.text) }
      if let cache { await deleteTrees([cache]) }
    }
    return result
  }
}
