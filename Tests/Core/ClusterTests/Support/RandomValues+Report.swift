import Cluster
import Timing

extension RandomValues {
  mutating func report() -> Report {
    var report = Report(
      description: nodeDescription(), process: uint(), sequence: uint(), appliedIndex: uint())
    report.tasks = list { $0.taskReport() }.sorted { $0.task < $1.task }
    report.databases = list { $0.databaseObservation() }
    report.acknowledged = list {
      AcknowledgedPosition(database: $0.name(), epoch: $0.uint(), position: $0.position())
    }
    report.caches = list { $0.cacheReport() }
    report.problems = list { $0.problem() }
    report.images = list { $0.imageReport() }
    report.pullingImages = optional { $0.texts() }
    report.refusedImages = texts()
    report.oneOffs = list { $0.taskID() }
    report.ingresses = list { $0.ingressReport() }
    report.guardKey = octets()
    report.routes = list { $0.uint() }
    report.lacksEngine = bool()
    report.challenges = list { $0.uint() }
    report.unheard = optional { $0.texts() }
    report.markedVolumes = list { $0.volumeConfirmation() }
    report.anonymousVolumes = list { $0.anonymousVolume() }
    report.sharedMounts = list { $0.mountObservation() }
    report.volumeSteps = list { $0.volumeStepReport() }
    let epoch = uint()
    let request = uint()
    let stop = PlannedStop.ID(
      database: "db", epoch: epoch, cause: request == 0 ? .switchover : .restart(request: request),
      isPrimary: bool())
    report.holds.stops = list { PlannedStop(id: stop, phase: $0.bool() ? .stopping : .draining) }
    report.holds.holds = list {
      var hold = HoldReport.Hold(
        stop: stop, services: [ServiceName(stack: "a", service: "b")], running: $0.optional { $0.int() })
      if $0.bool() { hold.partlyHeld = hold.services }
      hold.isClosed = $0.bool()
      return hold
    }
    report.isShuttingDown = bool()
    report.awaitsEngine = bool()
    report.memoryLimitBytes = int64()
    report.network = optional { $0.networkReport() }
    report.outside = optional { OutsideReport(isReachable: $0.bool(), detectionTime: $0.duration()) }
    return report
  }

  mutating func problem() -> Problem {
    let codes = ProblemCode.names.map(\.key) + [.unrecognized("later")]
    return Problem(
      codes[below(codes.count)], failure(), subject: optional { "s" + $0.text() },
      node: optional { "n" + $0.text() })
  }

  mutating func imageReport() -> ImageReport {
    ImageReport(image: text(), failure: optional { $0.failure() })
  }

  mutating func taskReport() -> TaskReport {
    var report = TaskReport(task: taskID(), name: text(), phase: taskPhase())
    report.closedPorts = list { $0.below(65_536) }
    report.container = text()
    report.sidePorts = list { $0.below(65_536) }
    report.strayListeners = texts()
    report.listensElsewhere = bool()
    report.wasHealthy = bool()
    report.isLastResort = bool()
    report.isHung = bool()
    report.listensOnPort = bool()
    report.listeningPorts = list { $0.below(65_536) }
    report.awaitsPorts = bool()
    report.missingPorts = list { $0.below(65_536) }
    report.awaitsOwnCheck = bool()
    report.identity = optional {
      TaskIdentity(service: $0.serviceName(), slot: $0.int(), revision: $0.uint())
    }
    return report
  }

  mutating func taskPhase() -> TaskReport.Phase {
    switch below(6) {
    case 0: .preparing
    case 1: .starting
    case 2: .healthy
    case 3: .serving
    case 4: .unhealthy
    default: .ended(succeeded: bool(), message: failure())
    }
  }

  mutating func databaseObservation() -> DatabaseObservation {
    var seen = DatabaseObservation(
      database: name(), data: databaseData(), server: databaseServer(), epoch: uint())
    seen.findings = list { ServerFinding(ServerFinding.Kind.allCases[$0.below(8)], $0.failure()) }
    seen.health = seen.isDamaged ? [.hung, .diskFull, .damaged][below(3)] : raw(5)
    seen.needsConfiguration = bool()
    seen.isUnproven = bool()
    seen.backup = optional { $0.backupObservation() }
    if seen.isMarkedAsStandby { seen.contents?.role = .standby(isUnpromoted: bool()) }
    if seen.isBusy { seen.server = .busy([.unknown, .recovering, .stopping][below(3)]) }
    seen.primary?.isFenced = bool()
    seen.primary?.awaitsStandby = bool()
    seen.primary?.hasLostSlot = bool()
    seen.primary?.hasSlot = bool()
    seen.awaitsProbe = bool()
    seen.incidents = list { ServerIncident(.diskSlow, $0.failure(), concernsSecondary: $0.bool()) }
    seen.primary?.standbySilence = optional { .milliseconds($0.below(10_000)) }
    seen.follower?.link = [.closed, .unconfirmed, .confirmed][below(3)]
    seen.follower?.isReplayPaused = bool()
    seen.overrides = optional { $0.list { Setting($0.text(), $0.text()) } }
    seen.pendingRestart = texts()
    seen.parameterFingerprint = optional { $0.uint() }
    seen.warnings = texts()
    seen.maintenance = maintenanceObservation()
    seen.completedRequest = uint()
    seen.fenceCount = uint()
    seen.dependencies = list { Setting($0.text(), $0.text()) }
    seen.setup = SetupResult(
      of: databaseSpecification(), failure: optional { $0.failure() }, sparingFileStores: bool())
    seen.verdict = optional { $0.verdict() }
    return seen
  }

  mutating func databaseData() -> DatabaseObservation.Data {
    if below(2) == 0 { return .absent }
    var contents = DatabaseObservation.Contents(
      systemIdentifier: uint(), timeline: uint(), role: bool() ? .standby(isUnpromoted: false) : .primary,
      shutdown: optional { $0.lsn() }, end: optional { $0.lsn() })
    contents.copiedIn = uint()
    return .present(contents)
  }

  mutating func position() -> WALPosition { WALPosition(timeline: uint(), lsn: lsn()) }

  mutating func uncompared() -> Lineage.Uncompared {
    .init(node: name(), position: position(), wasPrimary: bool())
  }

  mutating func databaseServer() -> DatabaseObservation.Server {
    switch below(4) {
    case 0: .stopped
    case 1: .busy(.unknown)
    case 2:
      .primary(
        position: lsn(), synchronousStandby: optional { $0.text() }, standbys: list { $0.standby() })
    default: .standby(follower())
    }
  }

  private mutating func follower() -> DatabaseObservation.Follower {
    var follower = DatabaseObservation.Follower(
      received: lsn(), replayed: lsn(), link: bool() ? .unconfirmed : .closed, name: text(), upstream: text())
    follower.replayDelay = optional { .milliseconds($0.below(10_000)) }
    follower.isBlockedByReaders = bool()
    return follower
  }

  mutating func standby() -> DatabaseObservation.Standby {
    DatabaseObservation.Standby(
      name: text(), isStreaming: bool(), isSynchronous: bool(), flushed: lsn(),
      replayed: optional { $0.lsn() })
  }

  mutating func cacheReport() -> CacheReport {
    var report = CacheReport(
      cache: text(), isReachable: bool(), position: uint(), settled: optional { max(1, $0.uint() / 2) },
      bans: int(),
      counts: optional { CacheCounts(objects: $0.uint(), hits: $0.uint(), misses: $0.uint()) })
    report.gap = optional {
      CacheGap(missedThrough: $0.uint(), sentThrough: $0.uint(), needsReplacement: $0.bool())
    }
    return report
  }
}
