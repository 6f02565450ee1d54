public import Cluster
public import Timing

/// An event in a scenario: a fault, the end of one, or an operator's request.
public enum Incident: Hashable, Sendable {
  // MARK: Network
  /// `cut a->b`, `cut a<->b`: messages are lost, including those in flight.
  case cut(Target, Target, Direction)
  /// `isolate a`: cut off from all others, both ways.
  case isolate(Target)
  /// `heal a<->b`, `heal a`, `heal all`: ends cuts, clogs, flapping and bad qualities of the links.
  case healLink(Target, Target)
  case heal(Target)
  /// Sets a link's quality, as in `link a->b delay 20ms~5ms loss 2%`.
  case link(Target, Target, Direction, LinkQuality)
  /// `clog a->b 3s`: messages wait for so long, then come all at once, in their order.
  case clog(Target, Target, Direction, Duration)
  /// `flap a<->b every 300ms for 10s`: cut and healed in turn.
  case flap(Target, Target, every: Duration, for: Duration)
  /// `internet a down`: visitors cannot reach it, and its probe of the outside fails. Other links are as they were.
  case internet(Target, InternetFault)

  // MARK: Machines
  /// `kill m1`: SIGKILL of the manager. Writes under way may be lost or not; local services run on.
  case kill(Target)
  /// `stop m1`: SIGTERM of the manager.
  case stop(Target)
  /// `start m1`: starts the manager.
  case start(Target)
  /// `pause m1`, `resume m1`: the manager's process is frozen; its inputs are queued.
  case pause(Target)
  case resume(Target)
  /// `freeze a`, `thaw a`: the whole machine stands still, and packets to it are lost.
  case freeze(Target)
  case thaw(Target)
  /// `reboot m1 down 5s`: power is lost: unsynced writes are gone, containers and servers have ended, Varnish is empty.
  /// All come back after the time given.
  case reboot(Target, down: Duration)
  /// `poweroff m1`, ended by `start m1`.
  case powerOff(Target)
  /// `shutdown m1`: the manager hears that its machine shuts down, and asks for a drain. Its next process ends that.
  case shutDown(Target)
  /// `wipe m1`: the manager's data directory is lost. The manager must be stopped.
  case wipe(Target)
  /// `snapshot m1`: records the machine's disks as a power cut would leave them, in place of its last snapshot.
  case snapshot(Target)
  /// `revert m1 database`, `revert m1 machine`: cuts the power, if it is on, and puts back that part of the last
  /// snapshot. Ended by `start m1`.
  case revert(Target, RevertScope)
  /// `recover m1`: an operator recovers the cluster from this manager after a majority was lost. It must be
  /// stopped. The others are excluded, and quarantined until they are replaced.
  case recover(Target)
  /// `install m1 newer`: the manager's program is another version from now on; if it runs it is restarted.
  case install(Target, Program)

  // MARK: Disks and clocks
  case disk(Target, DiskFault)
  /// `disk m1 latency 600ms`: every sync of the manager's log takes so much longer, until `disk m1 release`.
  case diskLatency(Target, Duration)
  /// `clock m1 jump +90s`: the monotonic clock goes on so much later (a virtual machine that was suspended);
  /// never back.
  case clockJump(Target, Duration)
  /// `clock m1 drift -300ppm`: runs slower or faster, in parts per million; 0 ends it.
  case clockDrift(Target, partsPerMillion: Int)
  /// `clock m1 wall -1h`: the wall clock alone is off.
  case wallClock(Target, Duration)

  // MARK: Local services
  case docker(Target, EngineFault)
  /// `container @leader crash`: the first running container on the machine.
  case container(Target, ContainerFault)
  /// `spike all 55s`: queues so much work in each task of the web service there that gets traffic.
  case spike(Target, Duration)
  /// `image shop:2 broken`: the behaviour of an image's containers, on all machines.
  case image(String, ImageNature)
  case postgres(Target, ServerFault)
  case varnish(Target, CacheFault)
  case haproxy(Target, BalancerFault)
  case firewall(Target, FirewallFault)
  /// `file b missing`: the machine lacks the file that services bind.
  case file(Target, FileFault)
  /// `mount b hang`: a fault of the machine's mounts of shared volumes.
  case mount(Target, MountFault)
  /// `repository down`: no machine can read or write backups.
  case repository(RepositoryFault)

  // MARK: Clients
  /// `clients @leader unheard`: drops the requests of operators and Plone to the manager, or its responses.
  /// The links between managers are unaffected.
  case clients(Target, ClientFault)

  // MARK: Healing
  /// `restore all`, `restore zone a`: ends all lasting faults on the machines. Links return to a local
  /// network's quality or to the scenario's `link` lines, managers run, disks and services are healthy,
  /// clients are connected, and clocks stop drifting. `all` also makes every image healthy. Permanent damage
  /// (corrupted entries, wiped directories, clock jumps) remains.
  case restore(Target)

  // MARK: Operators
  /// An operator's request, sent to the given machine, or to any running one if nil. The answer is part of
  /// the history.
  case operate(Operation, via: Target?)
}

/// A version of tercetd, known by what it understands of the log (`FeatureLevel`).
public enum Program: String, Hashable, Sendable, CaseIterable {
  /// The release before this one, from which a cluster is upgraded while it runs.
  case previous = "level-12"
  case current = "newer"

  var featureLevel: FeatureLevel {
    switch self {
    case .previous: .minimum
    case .current: .current
    }
  }
}

/// The part of a machine that returns from a snapshot.
public enum RevertScope: String, Hashable, Sendable, CaseIterable {
  /// The databases' directories alone.
  case database
  /// The databases' directories and the manager's data directory.
  case machine
}

public enum InternetFault: String, Hashable, Sendable, CaseIterable {
  case down, up
}

public enum DiskFault: String, Hashable, Sendable, CaseIterable {
  /// Writes no longer complete.
  case stall
  /// One write in a hundred takes 0.7 s: longer than a leader may wait for its disk.
  case slow
  /// Ends a stall, slowness and a latency: pending writes complete in order.
  case release
  /// The next write fails for lack of room.
  case fill
  case free
  /// One byte of a stored entry changes; detected when the log is next opened.
  case corrupt
  /// The manager is killed, and none of its writes under way reaches the disk.
  case loseUnsynced = "lose-unsynced"
  /// The manager is killed, and some of its pending writes reach the disk.
  case tearTail = "torn-tail"
}

public enum EngineFault: Hashable, Sendable {
  /// The engine does not answer; its containers run on.
  case down
  case up
  /// `slow 3s`: each action takes so much longer.
  case slow(Duration)
  /// `slow-start 20s`: new containers need so long to pass their health check.
  case slowStart(Duration)
  /// Each action fails without effect.
  case failing
  /// Each action takes effect and is reported as failed.
  case halfDone
  /// Each action's end is reported twice.
  case answersTwice
  /// The engine's disk is full: pulls and launches are refused.
  case full
  /// `docker container prune` removes the containers that have exited.
  case prune
  /// The registry refuses the engine's pulls.
  case noLogin
  /// The engine's pulls neither end nor fail.
  case stalledPulls
  /// Ends all faults but `down`.
  case healthy
}

public enum ContainerFault: String, Hashable, Sendable, CaseIterable {
  case crash
  /// The container's health check fails from now on. It answers nothing, and ignores the stop signal.
  case hang
  case outOfMemory = "oom"
  /// A task of `web` hangs, and the other working ones wait until its container ends.
  case rowLock = "hang-with-row-lock"
  /// A task of `web` hangs, and no new one becomes healthy until its container ends.
  case startLock = "hang-with-start-lock"
  case schedulerHangs = "hang-scheduler"
  case largeHangs = "hang-large"
}

public enum ImageNature: String, Hashable, Sendable, CaseIterable {
  case healthy
  /// The container ends at once with code 1.
  case broken
  /// The image's health check never passes.
  case neverHealthy = "never-healthy"
  /// The image's health check passes after 8 s only.
  case slow
  /// The image passes its health check, and listens on 127.0.0.1 only.
  case loopback
  /// No registry has the image.
  case missing
  /// The image passes an early check within a second, and Docker's own check after 12 s.
  case lateCheck = "late-check"
  /// The image passes an early check within a second, and fails all checks after 3 s. Docker calls it
  /// unhealthy after 20 s.
  case falseStart = "false-start"

  /// Whether the image is ready before Docker's first check. The model gives the other natures no early
  /// checks.
  var passesEarly: Bool { self == .lateCheck || self == .falseStart }

  /// The nature with the same verdict of Docker's own check that passes an early check first; itself if there is none.
  var passingEarly: ImageNature {
    switch self {
    case .slow: .lateCheck
    case .neverHealthy: .falseStart
    case .healthy, .broken, .loopback, .missing, .lateCheck, .falseStart: self
    }
  }
}

public enum ServerFault: String, Hashable, Sendable, CaseIterable {
  /// The server's processes end without a checkpoint, and some unflushed WAL is lost.
  case crash
  /// The server does not answer, and acknowledges nothing.
  case freeze
  /// Only the postmaster stands still: open sessions and replication go on, new connections hang.
  case hang
  /// Ends freeze and hang.
  case thaw
  /// The server serves, but is too busy to answer its manager.
  case overload
  /// The server's disk is full: it crashes, and nothing but a stop works.
  case fill
  /// `ALTER SYSTEM` changes a setting that the manager owns.
  case override
  /// `ALTER SYSTEM` raises a limit that a standby needs too; it is in force from the next start.
  case raiseLimit = "raise-limit"
  /// The files of the site's database are gone, until a copy replaces them.
  case damage
  /// A page fails its checksum, and with it every copy of this server.
  case corruptPage = "corrupt-page"
  /// A promotion fails; every other action works.
  case unpromotable
  /// As a standby the server receives and flushes WAL, and replays none.
  case stallReplay = "stall-replay"
  /// The server runs on, but its driver cannot observe it, so its node reports no server.
  case unobserved
  /// Actions take 3 s longer, and flushes half a second.
  case slow
  /// Each action fails, without effect.
  case failing
  /// Each action is carried out, and reported as failed.
  case halfDone = "half-done"
  case healthy
}

public enum CacheFault: String, Hashable, Sendable, CaseIterable {
  /// The cache's control port does not answer, while it goes on serving pages.
  case unreachable
  case reachable
  /// The cache ends and comes back empty.
  case restart
  /// Each action takes 3 s longer.
  case slow
  /// Each action is carried out, and reported as failed.
  case halfDone = "half-done"
  /// Each action's end is reported twice.
  case answersTwice = "answers-twice"
  /// Ends slow, half-done and answers-twice.
  case healthy
}

public enum BalancerFault: String, Hashable, Sendable, CaseIterable {
  /// The load balancer has exited, and will restart from its configuration file.
  case down
  case up
  /// Each change takes 3 s longer.
  case slow
  /// Each change is refused, and the previous configuration stays.
  case failing
  /// Each change is made, and reported as failed.
  case halfDone = "half-done"
  /// Ends slow, failing and half-done.
  case healthy
}

/// A fault of a node's part of the cluster network. Each but `reload` replaces the one before.
public enum FirewallFault: String, Hashable, Sendable, CaseIterable {
  /// Another program flushes the rules, once.
  case reload
  case blocksVXLAN = "blocks-vxlan"
  /// Each change takes 3 s longer.
  case slow
  /// Each change fails without effect.
  case failing
  /// Each change is made, and reported as failed.
  case halfDone = "half-done"
  case healthy
}

public enum FileFault: String, Hashable, Sendable, CaseIterable {
  case missing, present
}

public enum RepositoryFault: String, Hashable, Sendable, CaseIterable {
  case down, up, hang
}

public enum DatabaseOperation: String, Hashable, Sendable, CaseIterable {
  case restart, reinit, pause, resume, promote
  case cancelReinit = "cancel-reinit"
  /// An upgrade from Postgres 15 to 18.
  case upgrade
  case checkUpgrade = "check-upgrade"
  case cancelUpgrade = "cancel-upgrade"
  case rollBackUpgrade = "roll-back-upgrade"
  case finishUpgrade = "finish-upgrade"
  /// Deploys the stack with `backup:`.
  case protect
  case backup, drill
  case cancelBackup = "cancel-backup"
  /// A restore in place, to the end of the archive.
  case restore
  /// A restore in place, to three seconds ago.
  case restoreToTime = "restore-to-time"
  /// A restore into the new database `NAME-restored`.
  case restoreBeside = "restore-beside"
  case removeRestored = "remove-restored"
  /// Deploys the stack `staging`, and replaces the data of its database with a copy.
  case copy
  /// Deploys a vacuum of large objects that is due every twenty seconds.
  case vacuum
  /// Deploys the cron job so that each run needs a fresh backup.
  case backupFirst = "backup-first"
  /// Deploys the stack with a parameter that Postgres does not know.
  case misconfigure
  /// Deploys the example stack with a new password. Each later release has its own too.
  case newPassword = "new-password"
  /// Deploys the stack with only the first data zone in `zones`, only the second, or both.
  case firstZone = "first-zone"
  case secondZone = "second-zone"
  case bothZones = "both-zones"
}

public enum ClusterRequest: String, Hashable, Sendable, CaseIterable {
  /// `tercet cluster recover` of the stack `lost`, whose backups another cluster has made.
  case recover
  /// Stops a stack, as that command does first.
  case hold
  case resume
  /// The same as `recover`, but the other cluster had one machine, and its data is on the first data machine.
  case adopt
  /// Ends the setting `recovery unconfirmed`.
  case confirm

  var namesStack: Bool { self == .hold || self == .resume }
}

public enum NetworkRequest: String, Hashable, Sendable, CaseIterable {
  case enable, join
}

public enum ClientFault: String, Hashable, Sendable, CaseIterable {
  /// Requests are dropped.
  case unheard
  /// Responses are dropped.
  case unanswered
  case healthy
}

public enum Operation: Hashable, Sendable {
  /// `deploy image shop:2 order stop-first`
  /// A failed update rolls back unless it `pauses`.
  case deploy(image: String, order: UpdatePolicy.Order, pauses: Bool = false)
  case scale(Int)
  /// `redeploy replicas 2`, `redeploy replicas none`: the example stack again, with this `replicas` in its file.
  case redeploy(replicas: Int?)
  /// `tolerance 5s`: `tercet cluster settings tolerance=5s`.
  case tolerance(Duration)
  /// `tercet rollback` of the web service.
  case rollBack
  /// `tercet rollback --stack` of the example stack.
  case rollBackStack
  /// `tercet restart` of the web service.
  case restart
  case promote
  /// `take-over m1`: `tercet db promote --node m1 --accept-lost-commits`.
  case takeOver(Target)
  /// `database restart blog`; without a name, of the example's database.
  case database(DatabaseOperation, of: String? = nil)
  /// `cluster hold files`; without a name, of the example stack.
  case cluster(ClusterRequest, of: String? = nil)
  /// `operation cancel volume-move`: a running operation of this `ClusterOperation.Kind`, or of any.
  case cancel(String?)
  /// With `pages`, a batch of that many addresses beneath the path, of a kibibyte each.
  case purge(path: String, pages: Int? = nil)
  /// `purge /news by header`: an edit whose page only this way of purging removes.
  case purgeBy(PurgeWay, path: String)
  case drain(Target)
  /// A drain that moves volumes: `drain a move-volumes`.
  case evacuate(Target)
  case activate(Target)
  case forget(Target)
  /// `label a excluded`, `label a cleared`: sets or removes the label that the scheduler's constraint excludes.
  case label(Target, isExcluded: Bool)
  /// `release`: the store gives up its data on the node that it is pinned to.
  case release
  /// `volume move app on m2`; without a name, of the store.
  case volume(VolumeOperation, of: String? = nil, on: Target? = nil)
  /// An operation on a stack, such as `stack deploy app(data)`.
  case stack(StackOperation)
  /// A request about shared volumes, such as `shared attach`.
  case shared(SharingRequest)
  /// A request about the cluster network: `network enable` or `network join`.
  case network(NetworkRequest)
  /// A request about routes, such as `route split`.
  case route(RouteRequest)
  /// A team's request, such as `admin red publish` or `deployer red release pauses`.
  case team(TeamRequest)
  /// A request about exports, such as `exports enable`.
  case exports(ExportRequest)
  /// `replace m1`: sets up a manager with a new disk and identity on the machine, and asks another machine to
  /// admit it in place of the old one.
  case replace(Target)
  /// `add m4`: the same, without replacing a manager.
  case add(Target)
  /// `remove m4`: asks another machine to remove the manager from the voters.
  case remove(Target)
}

/// A link's delay, loss, duplication and reordering.
public struct LinkQuality: Hashable, Sendable {
  /// Every message takes this long and up to `jitter` longer.
  public var delay: Duration
  public var jitter: Duration
  /// The number of lost messages out of a million.
  public var lost: UInt64
  public var duplicated: UInt64
  /// So many of a million messages take up to ten times as long and are overtaken by others.
  public var reordered: UInt64

  public init(
    delay: Duration = .microseconds(200), jitter: Duration = .microseconds(300), lost: UInt64 = 0,
    duplicated: UInt64 = 0, reordered: UInt64 = 0
  ) {
    self.delay = delay
    self.jitter = jitter
    self.lost = lost
    self.duplicated = duplicated
    self.reordered = reordered
  }

  /// A local network.
  public static let usual = LinkQuality()
}
