/// Every reason for which the simulator lets a violation of an invariant pass.
///
/// Some hold for a period, and `ClusterSimulation.suspension(of:)` recognises those. The others concern one container,
/// server or volume, and the check names them: `violate(_:_:unless:)`.
public enum Excuse: String, CaseIterable, Sendable {
  // Faults
  case noQuorum, noCompleteZone, faultInMajority, newLeader, halfWorkingMachine, unprobedUplink, badImage,
    noWorkingVersion,
    recentCrash, unheardNode, slowRequests, failedServer, lateStall, cannotSchedule, unobservedNode,
    outdatedManager, delayedMessages, wrongClock, fullDisk, lastingFault
  // Harm
  case unsettledCluster, longFault, destructiveFault, requestedChange, overloadedTasks, deadGuard
  // Operators' choices
  case stoppedOnPurpose, plannedOutage, noAutomaticFailover, awaitsOperator, forgottenNode, undoneAtOnce
  // Databases
  case acceptedLoss, undetectableRevert, replacedData, abandonedPrimary, onlyCopy
  // Recoveries
  case excludedManagers, lostFailover, lostTask, lostRecords
  // Volumes
  case releasedData, unconfirmedMark, uncertainMark, earlyReader
  // The ingress
  case addressInUse, dampedIngress, rateLimit, routedByProvider, routedNodeFailed
  // Intended waits
  case retainedOrphan, avoidedNode, delayedTransfer, strandedUpdate, fillRetry, replacementPause, portWait
  case backupRetry, orderRetry
  // The models
  case lateStart, shortCertificate

  public struct Terms: Sendable {
    /// The invariants that the excuse covers.
    public let scope: [Invariant]
    public let reason: String
    public let end: String
    /// The section under `deploy/docs` that states the limit; nil if a user would expect nothing else.
    public var manual: String?
  }

  /// The excuse's name, such as `no-quorum`.
  public var name: String { rawValue.map { $0.isUppercase ? "-\($0.lowercased())" : "\($0)" }.joined() }

  private static let nextCalmFault = "A fault meets a calm cluster, 6 s or more later."

  public var terms: Terms {
    switch self {
    case .noQuorum:
      Terms(
        scope: [.siteIsServed],
        reason: "No majority of the managers runs on good disks and links.",
        end: "Such a majority exists.", manual: "databases.md#failures")
    case .noCompleteZone:
      Terms(
        scope: [.siteIsServed, .databaseHasWayOut],
        reason: "No faultless, active machine has the newest data.",
        end: "One has it.", manual: "databases.md#failures")
    case .faultInMajority:
      Terms(
        scope: [.siteIsServed],
        reason: "A fault has hit the leader or a data node that was faultless.",
        end: "At once; the bound counts from the fault.")
    case .newLeader:
      Terms(
        scope: [.databaseHasWayOut, .ingressHasHolder],
        reason:
          "No leader has a quorum yet, and a new one starts its timers again. `site-is-served` bounds that.",
        end: "The bound counts from the election.")
    case .halfWorkingMachine:
      Terms(
        scope: [.siteIsServed],
        reason: "A machine that answers but does not work is given time to recover.",
        end: "After 70 s.", manual: "databases.md#failures")
    case .unprobedUplink:
      Terms(
        scope: [.siteIsServed, .statusIsTruthful],
        reason: "Without the outside probe, no manager knows of a lost uplink.",
        end: "The uplink returns.", manual: "databases.md#a-zone-loses-the-internet")
    case .badImage:
      Terms(
        scope: [.siteIsServed],
        reason: "A stop-first update tries a bad version in a service's only slot.",
        end: "The update pauses or rolls back.", manual: "services.md#failed-updates")
    case .noWorkingVersion:
      Terms(
        scope: [.siteIsServed],
        reason: "The image of the former version is bad too, or the log knows of no version that has worked.",
        end: "The image works.", manual: "services.md#failed-updates")
    case .recentCrash:
      Terms(
        scope: [.rolloutKeepsMinimum],
        reason: "A removal may have been decided before a fault took other tasks.",
        end: "2 s after the fault.")
    case .unheardNode:
      Terms(
        scope: [.plannedStopsAreHeld],
        reason: "In a random run, a planned stop does not wait for a data node that is out of touch.",
        end: "12 s after all are in touch; after 2 s if they have caught up and no stop is under way.",
        manual: "databases.md#switchovers-and-restarts")
    case .slowRequests:
      Terms(
        scope: [.plannedStopsAreHeld],
        reason: "A planned stop has waited 10 s for running requests.",
        end: "With that stop.", manual: "databases.md#switchovers-and-restarts")
    case .failedServer:
      Terms(
        scope: [.plannedStopsAreHeld, .switchoversAwaitReplay],
        reason: "A server has failed during its planned stop, so waiting helps nobody.",
        end: "With that stop.")
    case .lateStall:
      Terms(
        scope: [.switchoversAwaitReplay],
        reason: "The replay stalled only after the switchover had begun.",
        end: "With that switchover.", manual: "databases.md#replay-lag")
    case .cannotSchedule:
      Terms(
        scope: [.stoppedServicesReturn],
        reason: "The leader does not hear every machine and its engine.",
        end: "It hears them.", manual: "services.md#lost-nodes")
    case .unobservedNode:
      Terms(
        scope: [.drainedNodeIsIdle, .restoreIsClean],
        reason: "Nothing waits for the containers of a lost node or a silent engine.",
        end: "The node reports its containers.", manual: "nodes.md#drains")
    case .outdatedManager:
      Terms(
        scope: [.holdsAreBounded, .dataStaysWithTask, .oneVolumeWriter, .rightDataIsAccepted],
        reason: "A manager that is behind the log continues work that the log has ended.",
        end: "It has caught up.")
    case .delayedMessages:
      Terms(
        scope: [.ingressFollowsLog, .oneIngressHolder, .movesTowardVisitors, .ingressReachesPrimary],
        reason: "In a random run, slow links and disks delay reports and decisions.",
        end: "After 5 s for the address, 45 s for its move and 60 s for a primary's.")
    case .wrongClock:
      Terms(
        scope: [.providerRateLimit, .backupBeforeJob],
        reason: "The leader's wall clock is wrong.",
        end: "The clock is right.", manual: "ingress.md#rate-limits")
    case .fullDisk:
      Terms(
        scope: [.noHalt],
        reason: "A manager that cannot write its log has to halt.",
        end: "The disk has room.")
    case .lastingFault:
      Terms(
        scope: [.convergence, .operationsEnd],
        reason: "The run never heals a minority.",
        end: "With the run; the site must be served.")
    case .unsettledCluster:
      Terms(
        scope: [.shortFaultsDoNoHarm, .tasksStayUntilReplaced],
        reason: "No fault has met a calm cluster yet.",
        end: "One does.")
    case .longFault:
      Terms(
        scope: [.shortFaultsDoNoHarm],
        reason: "A fault has come within a second of the tolerance.",
        end: Self.nextCalmFault, manual: "settings.md#tolerance")
    case .destructiveFault:
      Terms(
        scope: [.shortFaultsDoNoHarm, .tasksStayUntilReplaced],
        reason: "A fault has ended processes or changed data by itself: `Incident.severity`.",
        end: Self.nextCalmFault)
    case .requestedChange:
      Terms(
        scope: [.shortFaultsDoNoHarm, .tasksStayUntilReplaced],
        reason: "A request or an operation stops containers or moves a database.",
        end: Self.nextCalmFault)
    case .overloadedTasks:
      Terms(
        scope: [.shortFaultsDoNoHarm],
        reason: "A spike has made tasks unhealthy, so they may be replaced.",
        end: "A fault meets calm services.", manual: "services.md#failing-health-checks")
    case .deadGuard:
      Terms(
        scope: [.shortFaultsDoNoHarm],
        reason:
          "The guard died with its manager, and the address has expired while the new manager awaited a leader.",
        end: "The manager has started its guard.", manual: "settings.md#limits")
    case .stoppedOnPurpose:
      Terms(
        scope: [.siteIsServed, .rolloutKeepsMinimum, .stoppedServicesReturn],
        reason: "A hold, a backup, a restore, a move or an upgrade stops a part of the site.",
        end: "The operation ends.", manual: "operations.md")
    case .plannedOutage:
      Terms(
        scope: [.statusIsTruthful],
        reason:
          "An accepted outage, or one by an operation or a starting version, has its problem, but its alert waits.",
        end: "A minute after that work.", manual: "monitoring.md#ordinary-work")
    case .noAutomaticFailover:
      Terms(
        scope: [.siteIsServed],
        reason: "A database is paused, or has `relax_after: never`.",
        end: "An operator changes that.", manual: "databases.md#failures")
    case .awaitsOperator:
      Terms(
        scope: [.siteIsServed, .stoppedServicesReturn, .operationsEnd, .convergence, .groupsEndAsOne],
        reason:
          "A database, a volume or an update after its migration waits for a decision, and the status says so.",
        end: "An operator decides.", manual: "guide/disaster-recovery.md")
    case .forgottenNode:
      Terms(
        scope: [.rolloutKeepsMinimum, .addressHeldWhileUsed, .updateCommandsRunOnce, .linearizable],
        reason: "An operator has declared a node lost for good, although it runs.",
        end: "With the run, for that node.", manual: "services.md#lost-nodes")
    case .strandedUpdate:
      Terms(
        scope: [.groupsEndAsOne],
        reason: "The other updates do not wait for one that has no node to run on.",
        end: "With that update.", manual: "services.md#services-that-share-an-image")
    case .undoneAtOnce:
      Terms(
        scope: [.successHasEffect],
        reason: "An operator's request was applied in the same step as the end of a batch.",
        end: "With that batch.")
    case .acceptedLoss:
      Terms(
        scope: [.noLostRow, .oneWriter],
        reason: "An operator has chosen a copy with `take-over`.",
        end: "Each other server has followed the chosen one.", manual: "databases.md#commits-that-can-be-lost"
      )
    case .undetectableRevert:
      Terms(
        scope: [.noLostRow, .successHasEffect, .staleMountsAreLockedOut],
        reason: "A revert took data that no manager knew of, and no other copy could be compared.",
        end: "At once; the remaining rows count.", manual: "databases.md#snapshots")
    case .replacedData:
      Terms(
        scope: [.noLostRow, .oneWriter, .drainedNodeIsIdle],
        reason: "A restore or the rollback of an upgrade gives up the later rows.",
        end: "At once; the restored rows count.", manual: "databases.md#commits-that-can-be-lost")
    case .abandonedPrimary:
      Terms(
        scope: [.replacedPrimaryFenced, .drainedNodeIsIdle],
        reason: "A takeover or a recovery has replaced a primary that may run alone, and is not fenced then.",
        end: "The copies are in sync.", manual: "databases.md#fencing")
    case .onlyCopy:
      Terms(
        scope: [.noLostRow, .convergence],
        reason: "A random run does not damage or revert the only copy, which only a backup would survive.",
        end: "A second copy exists.", manual: "databases.md#commits-that-can-be-lost")
    case .excludedManagers:
      Terms(
        scope: [.oneIngressHolder, .ingressFollowsLog],
        reason: "The machines of the lost managers still act on the former log.",
        end: "They have new managers.",
        manual: "guide/disaster-recovery.md#a-majority-of-the-managers-is-lost")
    case .lostFailover:
      Terms(
        scope: [.noLostRow, .oneWriter, .promoteOnce],
        reason: "A recovery has lost steps of a database, so another server may have later rows.",
        end: "The recovered log's primary serves; for another server, when it follows.",
        manual: "nodes.md#after-a-recovery")
    case .lostTask:
      Terms(
        scope: [.rolloutKeepsMinimum, .addressHeldWhileUsed, .dueTimeStartsOnce, .updateCommandsRunOnce],
        reason: "A recovery has lost the entry that placed a container.",
        end: "That container ends.", manual: "nodes.md#after-a-recovery")
    case .lostRecords:
      Terms(
        scope: [
          .linearizable, .dueTimeRecorded, .addressesStable, .providerRateLimit, .certificateOrderedOnce,
          .certificatesMoveForward, .updateCommandsRunOnce,
        ],
        reason: "A recovery has lost requests, runs, orders and addresses.",
        end: "At once; the checks go on from the recovered log.", manual: "nodes.md#after-a-recovery")
    case .releasedData:
      Terms(
        scope: [.dataStaysWithTask, .oneVolumeWriter, .sharedFilesAreKept],
        reason: "A release, a restore, `accept` or `forget` has given a volume's data up.",
        end: "Its next writer starts.", manual: "guide/disaster-recovery.md#the-node-of-a-volume-is-lost")
    case .unconfirmedMark:
      Terms(
        scope: [.dataStaysWithTask, .oneVolumeWriter],
        reason:
          "A volume was deleted before its first mark was confirmed, or a recovery has lost that entry or a release.",
        end: "Its next writer starts.", manual: "services.md#identity")
    case .uncertainMark:
      Terms(
        scope: [.rightDataIsAccepted],
        reason:
          "A deletion, an awaited restore or a recovery has left a directory that no manager can vouch for.",
        end: "An operator accepts a copy.", manual: "services.md#identity")
    case .earlyReader:
      Terms(
        scope: [.dataStaysWithTask],
        reason: "A reader was placed before the volume's first writer.",
        end: "That container ends.")
    case .addressInUse:
      Terms(
        scope: [.siteIsServed],
        reason: "A machine outside the cluster has the ingress address.",
        end: "It gives the address up.", manual: "ingress.md#limits")
    case .dampedIngress:
      Terms(
        scope: [.siteIsServed, .ingressReachesPrimary],
        reason: "Earlier failovers delay the next move of the ingress.",
        end: "After 45 s for the move, and 70 s for the site.", manual: "ingress.md#when-it-moves")
    case .rateLimit:
      Terms(
        scope: [.siteIsServed, .operationsEnd, .convergence],
        reason: "The provider's rate limit is used up.",
        end: "After its period.", manual: "ingress.md#rate-limits")
    case .routedByProvider:
      Terms(
        scope: [.ingressReachesPrimary],
        reason: "A move waits for the provider; `site-is-served` judges it.",
        end: "With the run.", manual: "ingress.md#jobs-that-follow-the-holder")
    case .routedNodeFailed:
      Terms(
        scope: [.routedNodeServes],
        reason: "A fault has hit the machine to which the provider routes.",
        end: "It serves as the holder again, or the route changes.",
        manual: "ingress.md#jobs-that-follow-the-holder")
    case .retainedOrphan:
      Terms(
        scope: [.convergence],
        reason: "An orphan keeps its address while its service waits for a volume.",
        end: "After 5 minutes.")
    case .replacementPause:
      Terms(
        scope: [.convergence],
        reason:
          "A cache that cannot be flushed is replaced at a bounded rate, and the status shows it meanwhile.",
        end: "After 160 s.", manual: "purging.md#flushes-and-replaced-tasks")
    case .portWait:
      Terms(
        scope: [.convergence],
        reason: "A new task waits for the ports of the others, even if its version has given one up.",
        end: "After 2 minutes for each such version.", manual: "networking.md#ports-that-open-late")
    case .avoidedNode:
      Terms(
        scope: [.convergence],
        reason: "A node is avoided after its Docker disk was full, or it could not mount a shared volume.",
        end: "After 2 minutes.", manual: "services.md#nodes-that-cannot-start-tasks")
    case .fillRetry:
      Terms(
        scope: [.convergence],
        reason: "A shared volume's fill has failed, and the status says that it is tried again.",
        end: "After 5 minutes.")
    case .backupRetry:
      Terms(
        scope: [.convergence],
        reason: "A fill waits for its database's first backup, which failed before the faults ended.",
        end: "The backup's next attempt is due.", manual: "backups.md#failures")
    case .orderRetry:
      Terms(
        scope: [.convergence],
        reason: "A host has no certificate yet, two or more of its orders failed before the faults ended, "
          + "and no domain is recorded as failing validation.",
        end: "The next order is due, or after 5 minutes.", manual: "certificates.md#failures")
    case .delayedTransfer:
      Terms(
        scope: [.convergence],
        reason: "A drained leader delays its transfer after leadership has flapped.",
        end: "After 10 minutes.", manual: "nodes.md#drains")
    case .lateStart:
      Terms(
        scope: [.addressHeldWhileUsed, .updateCommandsRunOnce, .restoreIsClean, .dataStaysWithTask],
        reason:
          "The model starts a container unseen after its manager's death; a real engine shows it first.",
        end: "That container ends.")
    case .shortCertificate:
      Terms(
        scope: [.certificateOrderedOnce],
        reason: "A certificate that lasts less than a day is retried more than five times an hour.",
        end: "With the run.")
    }
  }
}
