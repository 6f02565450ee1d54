internal import Cluster
internal import Dispatch
internal import Glibc
internal import Guards
internal import Raft

extension PrimaryFence {
  /// A fence whose lease has expired, also right after a boot.
  static let lapsed = PrimaryFence(at: Instant(nanoseconds: -leaseDuration.nanoseconds))
}

/// The process that carries out `PrimaryFence` beside one primary. It outlives the manager, which renews the lease with
/// SIGUSR1. It ends when no primary has run for a while.
public struct PrimaryGuard {
  /// The first argument with which the guard program is started; the second is the database's directory.
  public static let command = "guard-database"
  private static let idleLimit = Swift.Duration.seconds(10)

  private let data: String
  private var fence: PrimaryFence
  private var connection: Connection?

  static var now: Instant { Instant(nanoseconds: GuardProcess.nanosecondsSinceBoot) }

  /// Returns at once if the directory has a guard already.
  public static func run(directory: String) {
    guard GuardProcess.become(in: directory) else { return }
    let data = directory + "/data"
    // Neither a new guard nor a restart of the server lifts a fence.
    var own = PrimaryGuard(data: data, fence: FenceFile.isClosed(in: data) ? .lapsed : PrimaryFence(at: now))
    var busyAt = ContinuousClock.now
    // The directory of a removed database is renamed, and a new one needs a guard with its own lock.
    while .now - busyAt < idleLimit, GuardProcess.isOwn(directory) {
      if own.step() { busyAt = .now }
      usleep(100_000)
    }
  }

  /// Returns whether there is anything to guard.
  private mutating func step() -> Bool {
    let isRenewed = GuardProcess.takeRenewal()
    if isRenewed { fence.renew(at: Self.now) }
    // An older release writes rules without the fence, and renews no lease.
    guard let server = ServerProcess.running(in: data), server.status != "converting",
      !DatabaseDirectory.isMarkedAsStandby(data),
      DurableFile.text(data + "/pg_hba.conf")?.contains("@" + FenceFile.name) == true
    else {
      connection = nil
      return isRenewed
    }
    if isRenewed { connection = nil }
    var fence = fence
    let rejects = fence.rejectsClients(at: Self.now) { isExposed(server) }
    self.fence = fence
    if rejects != FenceFile.isClosed(in: data) { set(rejects, server) }
    // Repeated at each step, because a session may have been authenticating during the reload.
    if rejects { for pid in ServerProcess.all(in: data) where Self.isClient(pid) { kill(pid, SIGTERM) } }
    return true
  }

  private mutating func isExposed(_ server: ServerProcess) -> Bool {
    do {
      let present = try connection ?? Connection(to: server, within: .milliseconds(300))
      connection = present
      let rows = try present.query(
        """
        SELECT names <> '' AND NOT EXISTS (
          SELECT FROM pg_stat_replication WHERE '"' || application_name || '"' = names AND state <> 'startup')
        FROM current_setting('synchronous_standby_names') AS names
        """, within: .milliseconds(300))
      return rows.first?.first == "t"
    } catch {
      // The server is overloaded or hung. Fall back on its configuration file and process titles.
      connection = nil
      let waits = DurableFile.text(data + "/tercet.conf")?.contains("synchronous_standby_names = '\"") ?? true
      return waits
        && !ServerProcess.all(in: data).map(ServerProcess.title).contains {
          $0.hasPrefix(ServerProcess.senderTitle) && $0.contains(" streaming ")
        }
    }
  }

  /// A server that cannot be fenced through its file, as on a stalled disk, is killed.
  private func set(_ isClosed: Bool, _ server: ServerProcess) {
    let written = DispatchSemaphore(value: 0)
    QueueExecutor.detach(label: "postgres.fence") { [data] in
      guard FenceFile.set(isClosed: isClosed, in: data) else { return }
      server.signal(SIGHUP)
      written.signal()
    }
    guard written.wait(timeout: .now() + .milliseconds(400)) == .timedOut, isClosed else { return }
    for pid in ServerProcess.all(in: data) { kill(pid, SIGKILL) }
  }

  /// Titles of TCP sessions read `postgres: USER DATABASE HOST(PORT) ACTIVITY`.
  private static func isClient(_ pid: pid_t) -> Bool {
    let title = ServerProcess.title(of: pid)
    return title.hasPrefix("postgres: ") && !title.hasPrefix(ServerProcess.senderTitle)
      && title.split(separator: " ").dropFirst(3).contains { $0.hasSuffix(")") && $0.contains("(") }
  }
}
