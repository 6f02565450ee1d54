internal import Cluster
internal import Dispatch
internal import Glibc
internal import Guards
internal import Support
internal import Timing

extension PrimaryFence {
  /// A fence whose lease has expired, also right after a boot.
  static let lapsed = PrimaryFence(at: Instant(nanoseconds: -Tolerance.shortest.lease.nanoseconds))
}

/// The process that carries out `PrimaryFence` beside one primary. It outlives the manager, which renews the lease with
/// SIGUSR1. It ends when no primary has run for a while.
public struct PrimaryGuard {
  /// The first argument with which the guard program is started; the second is the database's directory.
  public static let command = "guard-database"
  /// The limit is about 10 s. By the clock, a stall of this process would end it.
  private static let idleStepLimit = 100
  private static let interval = Swift.Duration.milliseconds(100)
  /// How often a settled fence asks whether its standby is back.
  private static let settledInterval = PrimaryFence.renewalInterval * 2

  /// Connections that may pass a closed fence, one a step, before the server is killed. It reloads before it accepts one.
  private static let toleratedLeaks = 2

  private let directory: DatabaseDirectory
  private var data: String { directory.data }
  private var fence: PrimaryFence
  /// Until then the lease is fresh, so the fence neither closes nor asks the server.
  private var quietUntil = Instant.origin
  private var hold: ClientHold
  private var exposure = ExposureCheck()
  private var fenceCheck = FenceCheck()
  /// The server that has shown the closed fence to hold, and how often one has shown the opposite since.
  private var proof: (server: ServerProcess.Identity?, leaks: Int) = (nil, 0)
  private var sweep = SessionSweep()
  /// This is set once the fence is proven and the last session has ended. No session can begin while these
  /// files are unchanged, so the guard need not search the machine's processes.
  private var settled: (files: FileStates, nextStep: Instant)?

  static var now: Instant { Instant(nanoseconds: GuardProcess.nanosecondsSinceBoot) }

  /// Returns at once if the directory has a guard already.
  public static func run(directory: String) {
    guard GuardProcess.become(in: directory) else { return }
    let layout = DatabaseDirectory(path: directory)
    // Neither a new guard nor a restart of the server lifts a fence.
    var own = PrimaryGuard(
      directory: layout, fence: FenceFile.isClosed(in: layout.data) ? .lapsed : PrimaryFence(at: now),
      hold: ClientHold(data: layout.data))
    // The watch runs on a thread of its own, so that it never delays the fence.
    QueueExecutor.detach(label: "postgres.clients") { SilentClients.watch(serverIn: layout.data) }
    var idleSteps = 0
    // The directory of a removed database is renamed, and a new one needs a guard with its own lock.
    while idleSteps < idleStepLimit, GuardProcess.isOwn(directory) {
      let isRenewed = own.takeRenewal()
      let quiet = own.quietTime()
      idleSteps = quiet != nil || own.step(isRenewed: isRenewed) ? 0 : idleSteps + 1
      // A renewal ends the pause.
      var pause = timespec(quiet ?? interval)
      clock_nanosleep(CLOCK_BOOTTIME, 0, &pause, nil)
    }
    own.hold.release()
  }

  /// The lease counts from the signal, so one that comes just before a pause does not last longer.
  private mutating func takeRenewal() -> Bool {
    guard let renewal = GuardProcess.takeRenewal() else { return false }
    let time = Instant(nanoseconds: renewal.time)
    fence.renew(at: time, tolerance: Tolerance(leasedMilliseconds: renewal.toleranceMilliseconds))
    quietUntil = time + PrimaryFence.renewalInterval * 2
    settled = nil
    return true
  }

  /// How long no step is needed, because the lease is fresh and the fence open, or because the fence has settled.
  private mutating func quietTime() -> Swift.Duration? {
    if let settled, Self.now < settled.nextStep, settled.files.areCurrent { return Self.interval }
    guard !FenceFile.isClosed(in: data), case let left = quietUntil - Self.now, left > .zero else {
      return nil
    }
    exposure = ExposureCheck()
    hold.release()
    forgetProof()
    return .nanoseconds(left.nanoseconds)
  }

  /// Returns whether there is anything to guard.
  private mutating func step(isRenewed: Bool) -> Bool {
    let files = FileStates(["postmaster.pid", AccessRules.hostFile, FenceFile.name].map { data + "/" + $0 })
    let wasSettled = settled.take()?.files.areCurrent ?? false
    // An older release writes rules without the fence, and renews no lease.
    guard let server = ServerProcess.running(in: data), server.status != "converting",
      !DatabaseDirectory.isMarkedAsStandby(data),
      DurableFile.text(data + "/" + AccessRules.hostFile)?.contains("@" + FenceFile.name) == true
        || directory.isEdited(AccessRules.hostFile)
    else {
      exposure = ExposureCheck()
      hold.release()
      return isRenewed
    }
    if isRenewed { exposure = ExposureCheck() }
    var fence = fence
    // Only the server's own word opens a settled fence.
    let rejects = fence.rejectsClients(at: Self.now) {
      exposure.isExposed(server) ?? (wasSettled || seemsExposed(server))
    }
    self.fence = fence
    if rejects != FenceFile.isClosed(in: data) || rejects && directory.isEdited(AccessRules.hostFile) {
      set(rejects, server)
    }
    guard rejects else {
      if fence.holdsClients { hold.keep(on: server) } else { hold.release() }
      forgetProof()
      return true
    }
    let isProven = proof.server == server.identity
    let haveSessionsEnded =
      isProven && wasSettled || sweep.endSessions(of: server, in: data, provenUnder: isProven ? files : nil)
    // A held session takes its signal to end before it answers anything.
    hold.release()
    if isProven, haveSessionsEnded { settled = (files, Self.now + Self.settledInterval) }
    verify(server)
    return true
  }

  /// Postgres keeps its old rules if it cannot load the new ones, and tells only its log.
  private mutating func verify(_ server: ServerProcess) {
    guard proof.server != server.identity, let holds = fenceCheck.holds(on: server) else { return }
    proof = holds ? (server.identity, 0) : (nil, proof.leaks + 1)
    guard !holds else { return }
    if proof.leaks > Self.toleratedLeaks { Self.killServer(in: data) } else { server.signal(SIGHUP) }
  }

  private mutating func forgetProof() {
    proof = (nil, 0)
    fenceCheck = FenceCheck()
    sweep = SessionSweep()
  }

  private static func killServer(in data: String) {
    for pid in ServerProcess.all(in: data) { kill(pid, SIGKILL) }
  }

  /// Judges a server that is overloaded or hung by its configuration file and process titles.
  private func seemsExposed(_ server: ServerProcess) -> Bool {
    let waits = DurableFile.text(data + "/tercet.conf")?.contains("synchronous_standby_names = '\"") ?? true
    return waits
      && !server.children(in: data).map(ServerProcess.title).contains {
        $0.hasPrefix(ServerProcess.senderTitle) && $0.contains(" streaming ")
      }
  }

  /// A server that cannot be fenced through its file, as on a stalled disk, is killed.
  private mutating func set(_ isClosed: Bool, _ server: ServerProcess) {
    proof.server = nil
    fenceCheck = FenceCheck()
    let written = DispatchSemaphore(value: 0)
    QueueExecutor.detach(label: "postgres.fence") { [directory] in
      // Last, so that it never delays the fence.
      defer { if isClosed { directory.markFenced() } }
      guard !isClosed || Self.restoreRules(in: directory),
        FenceFile.set(isClosed: isClosed, in: directory.data)
      else { return }
      // `verify` would find this too, but only after the hold has ended and the server has answered clients.
      if isClosed, !directory.canServerReadFence {
        Self.killServer(in: directory.data)
      } else {
        server.signal(SIGHUP)
      }
      written.signal()
    }
    guard written.wait(timeout: .now() + .milliseconds(400)) == .timedOut, isClosed else { return }
    Self.killServer(in: data)
  }

  /// An edited `pg_hba.conf` may not load, or let clients in ahead of the fence. Returns whether it is the manager's now.
  private static func restoreRules(in directory: DatabaseDirectory) -> Bool {
    guard directory.isEdited(AccessRules.hostFile) else { return true }
    let path = directory.data + "/" + AccessRules.hostFile
    var status = stat()
    guard let written = DurableFile.text(directory.writtenRules), Seal.body(of: written) != nil,
      stat(directory.data, &status) == 0
    else { return false }
    do {
      try DurableFile.write(DurableFile.text(path) ?? "", to: directory.rulesReplacedByGuard, mode: 0o600)
      let owner = geteuid() == 0 ? Owner(user: status.st_uid, group: status.st_gid) : nil
      try DurableFile.write(written, to: path, mode: 0o600, owner: owner)
      return true
    } catch {
      return false
    }
  }
}
