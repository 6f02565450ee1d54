internal import Cluster
internal import Dispatch
internal import Glibc
internal import Guards
internal import ProgramRunner
internal import Support
internal import Synchronization

/// The process `tercet-mount`, which serves one mount instance and outlives tercetd. It runs the relay, and JuiceFS as
/// its child. Nothing restarts either of them, because a container keeps a dead mount: when one ends, both end.
public final class MountKeeper: Sendable {
  /// The first argument with which the keeper's program is started; the second is the instance's directory.
  public static let command = "keep-mount"
  /// JuiceFS begins outside a transaction, so a failover can fail a start. Each start waits for the database.
  private static let startAttempts = 3
  private static let stopGrace = Duration.seconds(3)
  /// Longer than the switchover of a node that drains for its shutdown.
  private static let shutdownPatienceRounds = 15

  private let directory: InstanceDirectory
  private let record: InstanceDirectory.Record
  private let relay: PostgresRelay
  private let log: KeeperLog
  private let isStopping = Atomic(false)

  private init(_ directory: InstanceDirectory, record: InstanceDirectory.Record) {
    self.directory = directory
    self.record = record
    log = KeeperLog(path: directory.log)
    let store = record.mount.store
    relay = PostgresRelay(
      directory: directory.path,
      credentials: PostgresRelay.Credentials(
        database: store.name, user: store.login, password: store.password)
    ) {
      PostgresRelay.Address(host: (directory.record ?? record).mount.address, port: record.port)
    }
  }

  /// Returns only if the directory is gone, or has a keeper already.
  public static func run(directory path: String) async {
    let directory = InstanceDirectory(path: path)
    guard let record = directory.record, GuardProcess.become(in: path, name: "tercet-mount") else { return }
    signal(SIGPIPE, SIG_IGN)
    protectFromOutOfMemoryKiller()
    await MountKeeper(directory, record: record).keep()
  }

  /// The score of tercetd's unit, also without systemd. JuiceFS inherits it. A container may forbid the change.
  private static func protectFromOutOfMemoryKiller() {
    let file = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC)
    _ = write(file, "-900", 4)
    close(file)
  }

  private func keep() async {
    let probe = MountProbe(
      directory,
      keeper: MountProbe.Keeper(
        obstacle: { [relay] in relay.obstacle.map { "\(quoting: $0)" } },
        isProgramStopped: Self.isChildStopped,
        didWait: { self.endIfShuttingDown(afterWaiting: $0) }, end: { self.endForProbe($0) }))
    probe.start()
    let serving = Task { await serve(watchedBy: probe) }
    signal(SIGTERM, SIG_IGN)
    let termination = DispatchSource.makeSignalSource(signal: SIGTERM, queue: .global())
    termination.setEventHandler { [self] in
      isStopping.store(true, ordering: .relaxed)
      directory.recordFailure("its process tercet-mount was terminated")
      serving.cancel()
    }
    termination.activate()
    let failure = await serving.value
    withExtendedLifetime(termination) { end(failure) }
  }

  /// Returns why the mount has ended.
  private func serve(watchedBy probe: MountProbe) async -> FailureText {
    do {
      try prepareCache()
      try await relay.start()
    } catch {
      return "\(error)"
    }
    let fileSystem = JuiceFS(program: record.program, relay: relay)
    var failure: FailureText = ""
    for _ in 0..<Self.startAttempts where !probe.wasAttached && !Task.isCancelled {
      do {
        try await fileSystem.format()
        let ending = try await mount(fileSystem)
        let error = log.fatalError ?? (ending.wasKilled || probe.wasAttached ? nil : ending.errorLines.last)
        failure = "JuiceFS has ended with \(ending.status)" + (error.map { ": \(quoting: $0)" } ?? "")
        if ending.wasKilled { break }
      } catch {
        failure = "JuiceFS cannot start: \(quoting: "\(error)")"
      }
    }
    return failure
  }

  private func mount(_ fileSystem: JuiceFS) async throws -> Program.Ending {
    var program = fileSystem.mount(at: directory.root, cacheDirectory: directory.cacheLink)
    // A killed keeper cannot end while its probe waits for JuiceFS, which waits for the relay. So the kernel kills
    // JuiceFS when the thread that has started it ends, which `Subprocess` keeps for the life of the process.
    program.command = ["/usr/bin/setpriv", "--pdeathsig", "KILL", "--"] + program.command
    program.teardown = .terminate(grace: Self.stopGrace)
    let upkeep = Task { [log] in await fileSystem.runUpkeep { log.append("upkeep: \($0)") } }
    defer { upkeep.cancel() }
    return try await program.streamLines { [log] in log.append($0) }
  }

  /// JuiceFS gets a link, because it reads some characters of a cache's path as a list or a pattern.
  private func prepareCache() throws(MountError) {
    let parent = String(record.cache.dropLast(directory.instance.count + 1))
    guard mkdir(parent, 0o700) == 0 || errno == EEXIST, mkdir(record.cache, 0o700) == 0 else {
      throw MountError(failedTo: "create its cache \(record.cache)")
    }
    guard symlink(record.cache, directory.cacheLink) == 0 else {
      throw MountError(failedTo: "create \(directory.cacheLink)")
    }
  }

  @Sendable
  private static func isChildStopped() -> Bool {
    var child = siginfo_t()
    return waitid(P_ALL, 0, &child, WSTOPPED | WNOHANG | WNOWAIT) == 0 && child.si_signo == SIGCHLD
  }

  // MARK: The end

  /// Docker cannot kill a container that waits for the mount, and would delay the shutdown until systemd's timeout.
  private func endIfShuttingDown(afterWaiting rounds: Int) {
    guard rounds >= Self.shutdownPatienceRounds, rounds.isMultiple(of: 3) else { return }
    Task {
      let state = try? await withDeadline(.seconds(2)) {
        try await Program(["systemctl", "is-system-running"]).run(outputLimit: 1 << 10).text
      }
      if state == "stopping\n" { end("the machine shuts down, and the database does not answer") }
    }
  }

  /// The probe also notices the end of JuiceFS, whose own words explain more.
  private func endForProbe(_ failure: FailureText) {
    Bell().wait(atMost: .milliseconds(300))
    if !isStopping.load(ordering: .relaxed) { end(failure) }
  }

  private func end(_ failure: FailureText) -> Never {
    directory.recordFailure(failure)
    if getpgrp() == getpid() { kill(0, SIGKILL) }
    _exit(1)
  }
}
