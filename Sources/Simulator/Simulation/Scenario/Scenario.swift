public import Cluster
public import Timing

/// A test of a cluster: its nodes, a schedule of incidents, and the properties that must hold.
///
/// It is read from a file under `simulations/`, drawn from a seed, or produced by shrinking. `ScenarioRun`
/// runs all of them.
public struct Scenario: Hashable, Sendable {
  public var name: String
  /// The managers' machines, in the order of their identities, which begin with 1.
  public var nodes: [Participant]
  public var start: Start
  /// Deviations from the managers' usual times and sizes.
  public var settings: [ScenarioSetting]
  /// How links differ from a local network; later rules win.
  public var links: [LinkRule]
  public var load: Load
  /// `misses allowed`: a step that has nothing to act on, or whose condition times out, is skipped instead of
  /// failing the run. Meant for drawn and shrunk scenarios.
  public var allowsMisses = false
  /// The steps, in execution order: the times of `at` never decrease.
  public var steps: [Step]
  /// The invariants that the run checks; empty means all.
  public var always: [Invariant]
  /// The goals to reach once the faults have ended.
  public var eventually: Eventually?
  /// The coverage that the run must reach to count.
  public var reach: [Bound]
  public var expect: [Expectation]

  /// A cluster of the usual shape, settled, without load: zones a and b carry data, zone c is the witness.
  public init(name: String) {
    self.name = name
    nodes = [
      Participant(name: "m1", zone: "a"), Participant(name: "m2", zone: "b"),
      Participant(name: "m3", zone: "c"),
    ]
    start = .settled
    settings = []
    links = []
    load = Load()
    steps = []
    always = []
    eventually = nil
    reach = []
    expect = []
  }
}

extension Scenario {
  /// `m1@a`: a machine with a manager. The machines of the last zone are witnesses; all others carry data.
  public struct Participant: Hashable, Sendable {
    public var name: String
    public var zone: String

    public init(name: String, zone: String) {
      self.name = name
      self.zone = zone
    }
  }

  /// The cluster's state at the scenario's time zero.
  public enum Start: String, Hashable, Sendable, CaseIterable {
    /// The machines have just been switched on for the first time.
    case cold
    /// A leader is elected, the example stack is deployed and serves, its database has its synchronous secondary.
    case settled
  }

  /// A link's quality, such as `link a<->b delay 2ms~1ms loss 0.1%`.
  public struct LinkRule: Hashable, Sendable {
    public var from: Target
    public var to: Target
    public var direction: Direction
    public var quality: LinkQuality

    public init(from: Target, to: Target, direction: Direction, quality: LinkQuality) {
      self.from = from
      self.to = to
      self.direction = direction
      self.quality = quality
    }
  }

  /// A setting, such as `set rebalance-after 10s`.
  public enum ScenarioSetting: Hashable, Sendable {
    case rebalanceAfter(Duration)
    case transferAfter(Duration)
    case snapshotEntries(Int)
    case entriesKept(Int)
    /// Bytes of a snapshot that one message carries.
    case chunkBytes(Int)
    /// Bytes of proposals that may wait for their commit.
    case uncommittedBytes(Int)
    /// Unanswered appends on their way to one follower.
    case inFlight(Int)
    /// The last zone carries data too, as in a cluster of one or two machines.
    case noWitness
    /// A proxy in the stack `tls` has a certificate, which is valid for this long.
    case certificate(Duration)
    /// The example's `web` has routes in place of its published port. It implies `network`.
    case routes
    case relaxAfter(Duration?)
    case replicas(Int)
    /// A global service runs beside the replicated one.
    case agents
    /// Tasks that end by themselves, some with a failure.
    case jobs(Int)
    /// A cron job that is due every five seconds runs beside the example stack.
    case cron(CronOverlap)
    /// A job runs after each outage of the service of `volume`, and after each move of the ingress if there is one.
    case events
    /// The replicated service has a command before each update, and one after it.
    case commands
    /// A service with another image names the one of `commands` in `depends_on`.
    case dependent
    /// The service of `dependent` also waits for a one-off job.
    case awaited
    /// A single replica with a local volume runs beside the replicated service.
    case volume
    /// The site has further stacks, each with a database.
    case stacks([SiteStack])
    /// Each `Team` has its stack and its plain deployer.
    case deployers
    /// The cluster network is active before the stack is deployed.
    case network
    /// Every machine probes the outside.
    case probe
    /// The example stack has an ingress address.
    case ingress
    /// That address belongs to a proxy in a stack of its own.
    case proxy
    /// A job of the proxy's stack has a provider route the address, which takes this long.
    case provider(Duration)
    /// Another machine has the ingress address for this long after its deployment.
    case addressInUse(Duration)
    /// The guard of the ingress dies with its manager, and returns only with it.
    case mortalGuards
    /// The cluster begins as an unconfirmed recovery.
    case rehearsal
    /// The version of the managers' program at the beginning.
    case program(Program)
    /// The tolerance of the new cluster. Without it, the cluster is like one that an earlier release created.
    case tolerance(Duration)
    /// `web` has the health check and the grace period of the Plone example.
    case ploneCheck
    /// Each node has a memory limit, and a service that fits there only once.
    case tightMemory
    /// An internal service without a health check opens its ports some seconds after its start. It implies `network`.
    case latePorts
    /// A single replica that must never run twice.
    case scheduler(SchedulerKind)
    /// The images of the example, the cron job and the background stack declare a `VOLUME`.
    case anonymousVolumes(AnonymousVolumeKind)
    /// The run has shared volumes, the store's among them. It implies `volume` and `network`.
    case sharing(SharingStart)
    /// The agents are caches behind a purger, and cannot be flushed. It implies `agents` and `network`.
    case purger
  }

  /// The clients' load, such as `load clients 4 rate 20/s mix insert:60 scale:20 purge:20 until 90s`.
  public struct Load: Hashable, Sendable {
    public enum Kind: String, Hashable, Sendable, CaseIterable {
      case insert, purge, scale, deploy, promote, drain, forget, read
    }

    public struct Share: Hashable, Sendable {
      public var kind: Kind
      /// The weight, relative to the sum of all; at least 1.
      public var weight: UInt64

      public init(kind: Kind, weight: UInt64) {
        self.kind = kind
        self.weight = weight
      }
    }

    public var clients = 0
    /// The rate of all clients together; 0 to 10,000.
    public var requestsPerSecond = 0
    public var mix: [Share] = []
    public var until = Duration.zero

    public init() {}
  }

  /// A trigger and its incidents. Equality ignores the line number.
  public struct Step: Hashable, Sendable {
    public var trigger: Trigger
    public var incidents: [Incident]
    /// The line in its file, from 1; 0 without a file.
    public var line: Int

    public static func == (left: Step, right: Step) -> Bool {
      left.trigger == right.trigger && left.incidents == right.incidents
    }

    public func hash(into hasher: inout Hasher) {
      hasher.combine(trigger)
      hasher.combine(incidents)
    }

    public init(_ trigger: Trigger, _ incidents: [Incident], line: Int = 0) {
      self.trigger = trigger
      self.incidents = incidents
      self.line = line
    }
  }

  public enum Trigger: Hashable, Sendable {
    /// `at 10s`: since the scenario's time began.
    case at(Duration)
    /// `when applied(m2)>=40 within 30s`: as soon as the condition holds after the previous step. A timeout
    /// fails the run.
    case when(Condition, within: Duration)
    /// `then +200ms`: after the step before.
    case then(Duration)
  }

  public enum Condition: Hashable, Sendable {
    case bound(Bound)
    /// `database(shop)=promoting`: in the newest state of any manager.
    case mode(database: String, ModeName)
    /// `served=b`: a visitor who arrives at one of these machines is served.
    case served(Target)
    /// A condition on the leader: `leader=m3` or `leader=none`.
    case leader(Target?)
    /// `problem=database_copy_behind`: the status has a problem with this code.
    case problem(ProblemCode)
    /// `operation=volume-move`: one of this `ClusterOperation.Kind` runs. `operation=none`
    case operation(String?)
    case goal(Goal)
    case status(StatusCondition)
  }

  /// A database's mode without its nodes.
  public enum ModeName: String, Hashable, Sendable, CaseIterable {
    case waiting, initializing, solo, syncing, sync, switching, stopped, promoting

    public init(_ mode: Database.Mode) {
      self =
        switch mode {
        case .waiting: .waiting
        case .initializing: .initializing
        case .solo: .solo
        case .syncing: .syncing
        case .sync: .sync
        case .switching: .switching
        case .stopped: .stopped
        case .promoting, .abandoning: .promoting
        }
    }
  }

  /// A bound, such as `elections>=2`.
  public struct Bound: Hashable, Sendable {
    public enum Relation: String, Hashable, Sendable, CaseIterable {
      case atLeast = ">="
      case atMost = "<="
      case equal = "="
    }

    public var measure: Measure
    public var relation: Relation
    public var value: UInt64

    public init(_ measure: Measure, _ relation: Relation, _ value: UInt64) {
      self.measure = measure
      self.relation = relation
      self.value = value
    }

    public func holds(for actual: UInt64) -> Bool {
      switch relation {
      case .atLeast: actual >= value
      case .atMost: actual <= value
      case .equal: actual == value
      }
    }
  }

  /// A number that a run counts from the beginning of the scenario's time.
  public enum Measure: Hashable, Sendable {
    /// The applied index of one machine's manager, while it runs; otherwise 0.
    case applied(Target)
    /// The largest number of pending disk writes at any of the machines' managers.
    case unsynced(Target)
    /// The largest number of pending disk writes that hold a vote, at any of the machines' managers.
    case unsyncedVotes(Target)
    /// The largest number of unflushed WAL records on any of the machines.
    case unflushed(Target)
    /// The containers of ours that run on machines, together.
    case tasks(Target)
    /// How many machines' managers are about to hand their leadership on.
    case transferring(Target)
    /// How many machines have created the store's volume.
    case volumes(Target)
    /// The running containers on machines that still use a node-local network, together.
    case unjoined(Target)
    case counter(Counter)

    public enum Counter: String, Hashable, Sendable, CaseIterable {
      case elections, terms, truncations, snapshots, installations, restarts, halts, failovers, switchovers,
        clones
      case rows, purges, replays, flushes, intents, refusals, timeouts, starts, crashes, faults
      /// Backups that were made, and restored data that was started.
      case backups, restores
      /// Operations that have succeeded. A batch is a sequence of restores or moves, such as a recovery.
      case drills, copies, recoveries, batches
      case jointRestores = "joint-restores"
      /// Times that the database went on without acknowledged rows: after a takeover, or after a revert that could not be
      /// detected.
      case acceptedLosses = "accepted-losses"
      case undetectedLosses = "undetected-losses"
      /// Requests that were refused because too much waited.
      case overloads
      case lostWrites = "lost-writes"
      /// Unflushed WAL records that were lost in crashes.
      case lostRecords = "lost-records"
      case lostMessages = "lost-messages"
      /// Upgrades of the database that were committed, and those that were rolled back.
      case upgrades
      case rollbacks = "upgrade-rollbacks"
      /// How often a primary's guard began to reject clients.
      case fences
      /// The events in which managers have reported a fence.
      case fenceEvents = "fence-events"
      /// Planned stops of a primary during which no request ran.
      case holds
      /// The longest that an acknowledged commit waited, in milliseconds.
      case longestCommit = "longest-commit-ms"
      /// Changes of the ingress's holder, addresses that a guard removed, and the longest time without any
      /// holder.
      case ingressMoves = "ingress-moves"
      case ingressDrops = "ingress-drops"
      case longestIngressGap = "longest-ingress-gap-ms"
      /// Due times of the cron job that started a container, were missed, or were skipped.
      case cronStarts = "cron-starts"
      case cronMissed = "cron-missed"
      case cronSkipped = "cron-skipped"
      /// Tasks of the job on events that succeeded.
      case eventRuns = "event-runs"
      /// Moves that have reached a phase, and those that have succeeded.
      case movesCopying = "moves-copying"
      case movesStopping = "moves-stopping"
      case movesInstalling = "moves-installing"
      case moves
      /// Stops of services for a backup or a restore, backups of volumes, and restores in place.
      case volumeStops = "volume-stops"
      case volumeBackups = "volume-backups"
      case volumeRestores = "volume-restores"
      /// The exports that the cluster has stored of itself.
      case exports
      /// The services with volumes that do not run as deployed now. Jobs do not count.
      case waitingServices = "waiting-services"
      /// Commands around updates that started.
      case updateCommands = "update-commands"
      /// Updates that had finished, and waited for another one to the same image.
      case watchedUpdates = "watched-updates"
      /// Samples at which a task in a load balancer did not listen on a port, and another task did.
      case avoidedPorts = "avoided-ports"
      /// Rollbacks that the job on events had to follow.
      case returnedJobs = "returned-jobs"
      /// Containers that got the anonymous volume of an earlier task.
      case inheritedVolumes = "inherited-volumes"
      /// Anonymous volumes that were deleted.
      case deletedVolumes = "deleted-volumes"
      /// Acknowledged files of shared volumes, fills that succeeded, and new generations.
      case files, fills, generations
      case failedFills = "failed-fills"
      /// The mounts that exist now.
      case mounts
      case mountStarts = "mount-starts"
      /// Containers that were killed because their mount had ended.
      case mountKills = "mount-kills"
      case droppedStores = "dropped-stores"
      /// Containers of services that were removed while they answered requests.
      case stops
      /// The containers among `stops` that ran when the scenario began.
      case originalStops = "original-stops"
      /// Images that a node copied from another, and tasks that failed for their image.
      case imageCopies = "image-copies"
      case imageFailures = "image-failures"
      /// Tasks that became unhealthy because of a spike, and tasks that were removed with requests in their queue.
      case overloadedTasks = "overloaded-tasks"
      case droppedQueues = "dropped-queues"
      case closedDatabaseSessions = "closed-database-sessions"
      case closedServiceSessions = "closed-service-sessions"
      /// Faults that ended in time while all of `Invariant.shortFaultsDoNoHarm` was in force.
      case toleratedFaults = "tolerated-faults"
      /// The tolerance in force now.
      case tolerance = "tolerance-ms"
    }
  }

  /// `eventually within 20s after heal all-applied one-primary`; all goals are written `everything`.
  public struct Eventually: Hashable, Sendable {
    /// The time limit, counted from the last step or the end of the load, whichever is later, when all faults
    /// have been ended.
    public var within: Duration
    public var goals: [Goal]

    public init(within: Duration, goals: [Goal]) {
      self.within = within
      self.goals = goals
    }
  }

  public enum Goal: String, Hashable, Sendable, CaseIterable {
    /// Every manager runs and has applied the same index. Here and below, managers that are quarantined
    /// because their disk was replaced do not count.
    case allApplied = "all-applied"
    /// One leader, which all others follow.
    case oneLeader = "one-leader"
    /// One server accepts writes, and a synchronous secondary follows it.
    case onePrimary = "one-primary"
    /// The primary takes writes, in a zone that visitors can reach.
    case primaryReachable = "primary-reachable"
    /// Every service has the desired number of healthy tasks that receive traffic, spread over the zones, and
    /// no other Tercet container runs.
    case desiredIsActual = "desired=actual"
    /// Every cache has applied every purge.
    case allPurged = "all-purged"
    /// The cluster is at the feature level that all managers understand.
    case levelRaised = "level-raised"
    /// If the cluster network is enabled: it is active, the addresses of ended tasks are released, and every node has
    /// its current plan and routes to the primary and to its healthy tasks.
    case networkReady = "network-ready"
    /// A fresh intent and a fresh read succeed at every manager.
    case freshIntent = "fresh-intent"
    /// A fresh row is acknowledged.
    case freshRow = "fresh-row"
  }

  /// A check of the whole history at the end of the run.
  public enum Expectation: String, Hashable, Sendable, CaseIterable {
    /// The clients' intents and reads are linearizable (Herlihy and Wing 1990), service by service.
    case linearizable = "linearizable(intents)"
    /// No container was restarted or replaced after the scenario's time began.
    case noRestart = "no-container-restarted"
    /// No manager stopped unless the scenario stopped it.
    case noHalt = "no-halt"
  }
}
