/// The rules that a run must keep, by the names that scenario files use. Section numbers are those of the
/// paper "In Search of an Understandable Consensus Algorithm" (extended version).
public enum Invariant: String, Hashable, CaseIterable, Sendable {
  /// At most one leader is elected in a term, over all history (5.2).
  case oneLeaderPerTerm = "one-leader-per-term"
  /// A member gives one vote a term, across all its restarts (5.2).
  case oneVotePerTerm = "one-vote-per-term"
  /// Logs that hold an entry of the same index and term are equal up to there (5.3).
  case logMatching = "log-matching"
  /// A leader never removes or replaces an entry of its own log (5.3).
  case leaderAppendOnly = "leader-append-only"
  /// An entry committed in one term is in the log of every leader of a later one (5.4).
  case leaderCompleteness = "leader-completeness"
  /// Committed entries never change, and are the same on all nodes (5.4.3).
  case committedImmutable = "committed-immutable"
  /// Committed entries are on the disks of a quorum.
  case durableQuorum = "durable-quorum"
  /// A leader commits by counting only in its own term (5.4.2).
  case ownTermCommit = "own-term-commit"
  /// Term, commit index and applied index never decrease while a process runs, and durable state survives a
  /// restart. A restarted manager acts on no state that is older than one it has acted on.
  case nothingGoesBack = "nothing-goes-back"
  /// compacted ≤ snapshot ≤ applied ≤ committed ≤ last.
  case indicesInOrder = "indices-in-order"
  /// No message is sent before the state that it depends on is durable.
  case durableBeforeSent = "durable-before-sent"
  /// At most one membership is uncommitted, consecutive quorums overlap, and the latest one counts (6).
  case membershipSteps = "membership-steps"
  /// Queues stay within their bounds.
  case queueBounds = "queue-bounds"
  /// Equal logs give equal states.
  case equalStates = "equal-states"
  /// A node's writes match its log in memory.
  case writesTellTheLog = "writes-tell-the-log"
  /// No interaction between correct nodes makes one halt.
  case noHalt = "no-halt"

  // MARK: The product
  /// The assertions in `Manager` and `Control` hold.
  case assertionsHold = "assertions-hold"
  /// Below `FeatureLevel.minimum` a node takes no action, renews no lease and feeds no worker, and the log gets no
  /// intent but the raise, a new cluster's settings and a recovery.
  case noActionBelowMinimumLevel = "no-action-below-minimum-level"
  /// A request is answered once, and is applied at one log index.
  case appliedOnce = "applied-once"
  /// An acknowledged request was committed between the client's call and the response.
  case acknowledgedIsCommitted = "acknowledged-is-committed"
  /// A manager never replaces a node's report with an older one.
  case reportsInOrder = "reports-in-order"
  /// A server becomes the primary only with every row that was acknowledged, unless an operator accepts the loss or a
  /// revert cannot be detected.
  case noLostRow = "no-lost-row"
  /// Data with acknowledged rows that its primary lacks is neither deleted nor rewound.
  case acknowledgedDataIsKept = "acknowledged-data-is-kept"
  /// No standby streams from a primary that has other records at the positions of its own.
  case historiesStayApart = "histories-stay-apart"
  /// No server acknowledges a row while it lacks one that another has acknowledged.
  case oneWriter = "one-writer"
  /// No two servers are promoted to the same timeline.
  case promoteOnce = "promote-at-most-once"
  /// The log accepts no step of a database that was decided before its last one took effect.
  case oneStepPerEpoch = "one-step-per-epoch"
  /// A driver never carries out a step of an earlier epoch.
  case fencesRise = "fences-rise"
  /// A replaced primary rejects clients within the tolerance and 2.5 s of its cut, whatever becomes of its manager.
  case replacedPrimaryFenced = "replaced-primary-fenced"
  /// A switchover neither stops a primary nor replaces a crashed one while its successor's replay stands still.
  case switchoversAwaitReplay = "switchovers-await-replay"
  /// A switchover or restart stops a primary only when its clients' requests are held and the running ones
  /// have finished, or after the limit. A node releases them only when its route leads to a primary.
  case plannedStopsAreHeld = "planned-stops-are-held"
  /// Only services that use the database are held, and for a limited time.
  case holdsAreBounded = "holds-are-bounded"
  /// Data that could follow its primary is not rewound or copied, unless an operator asks for it. No node
  /// begins to replace intact data if its last news of the primary is damage.
  case copyNeedsEvidence = "copy-needs-evidence"
  /// With a quorum and an intact copy, a database becomes writable, or the status names a command that is accepted.
  case databaseHasWayOut = "database-has-way-out"
  /// Restored data is the database's own, overwrites nothing, starts after the stack's tasks have stopped, and archives
  /// into a new stanza.
  case restoreIsClean = "restore-is-clean"
  /// Until it is confirmed, a recovered cluster writes to no repository, starts no scheduled job, and uses no issuer,
  /// ingress address or provider.
  case rehearsalIsSilent = "rehearsal-is-silent"
  /// Once the faults have ended, so does every operation.
  case operationsEnd = "operations-end"
  /// The machines have done what an operation reports as done.
  case successHasEffect = "success-has-effect"
  /// A service that an operation has stopped runs again afterwards, also on a node that was drained meanwhile.
  case stoppedServicesReturn = "stopped-services-return"
  /// A job with `tercet.backup-first` starts only after a backup that was made since its run was due.
  case backupBeforeJob = "backup-before-job"
  /// A node begins a backup or a drill beside another only if that one has long made no progress.
  case backupsTakeTurns = "backups-take-turns"
  /// Unless the log awaits an export, the repository's newest equals an export of the present state.
  case exportIsCurrent = "export-is-current"
  /// An export displaces neither another cluster's nor that of a later state, unless an admin has asked for that.
  case exportsMoveForward = "exports-move-forward"
  /// No task starts before its version's `tercet.before-update` has succeeded, and no `tercet.after-update` before the
  /// old tasks are replaced. A run starts one container, and never beside another command of the service.
  case updateCommandsRunOnce = "update-commands-run-once"
  /// No server is given a parameter that Postgres rejects.
  case validParameters = "valid-parameters"
  /// An outside probe moves a primary only from a zone that lost the internet to one that had it.
  case movesTowardVisitors = "moves-toward-visitors"
  /// Upgraded data has every acknowledged row, and the old data stays until an operator finishes the upgrade.
  case upgradeKeepsData = "upgrade-keeps-data"
  /// A cache receives purges in log order. An older purge is repeated only if its outcome is unknown.
  case purgesInOrder = "purges-in-order"
  /// Once a cache has caught up, it serves no page whose purge was acknowledged.
  case noStalePage = "no-stale-page"
  /// No container that serves is removed when too few others do.
  case rolloutKeepsMinimum = "rollout-keeps-minimum"
  /// A fault that ends a second before the tolerance stops no healthy container, closes no session, and moves neither a
  /// primary nor the ingress.
  case shortFaultsDoNoHarm = "short-faults-do-no-harm"
  /// Neither a silence nor a spike stops a task before its replacement serves, or takes the traffic from all tasks.
  case tasksStayUntilReplaced = "tasks-stay-until-replaced"
  /// Without other faults, a hung task's container ends within a bound, and no update stops its successor before that.
  case hungTaskEnds = "hung-task-ends"
  /// A single replica that must not overlap never runs twice, unless no other node has lately reached one of the two.
  case singleTaskRunsOnce = "single-task-runs-once"
  /// Without other faults, a hung task's replacement does not start beside it on a node that lacks the memory for both.
  case replacementFitsMemory = "replacement-fits-memory"
  /// No task fails for its image before its node has asked a manager that holds it.
  case imagesReachNodes = "images-reach-nodes"
  /// A node whose drain has finished runs no serving container and no primary, and does not lead.
  case drainedNodeIsIdle = "drained-node-is-idle"
  /// Work that has succeeded gets no further container, unless its node was lost before the leader could hear of that.
  case workDoneOnce = "work-done-once"
  /// No due time of a cron job starts twice, and with `skip-running` no run starts beside another.
  case dueTimeStartsOnce = "due-time-starts-once"
  /// Every due time that the leader's clock has passed is in exactly one record: a run, skipped or missed.
  case dueTimeRecorded = "due-time-recorded"
  /// Every container and every backup sees its volume's newest data, unless an operator gave that up.
  case dataStaysWithTask = "data-stays-with-task"
  /// Two copies of a volume never both take writes. The one that does has all earlier writes, unless it was restored.
  case oneVolumeWriter = "one-volume-writer"
  /// A written anonymous volume passes to its slot's next task on the node, unless that needs a fresh one or the slot has
  /// since worked elsewhere. It is deleted only if it is disposable, or two better ones of the slot remain.
  case anonymousVolumesLast = "anonymous-volumes-last"
  /// No node reports a mismatch for a volume's newest data.
  case rightDataIsAccepted = "right-data-is-accepted"
  /// A shared volume comes into force with the newest files of its local volume. Neither a fill nor a deletion takes
  /// acknowledged files from a volume in force. `noLostRow` covers the commits of those files.
  case sharedFilesAreKept = "shared-files-are-kept"
  /// No container is started on a bare mount point, on an unfilled shared volume, or on the local copy of one in force.
  case tasksStartWithFiles = "tasks-start-with-files"
  /// No server admits a mount that has read commits which its data lacks.
  case staleMountsAreLockedOut = "stale-mounts-are-locked-out"
  /// A deploy without `replicas` keeps a manual scale above 0, and otherwise gives 1. Nothing else changes the number
  /// unasked.
  case manualScalesStay = "manual-scales-stay"
  /// A container starts with the secrets of its own revision, also after a rollback.
  case secretsMatchRevision = "secrets-match-revision"
  /// The database accepts the password of the version that a service runs, returns to, or keeps during a pause.
  case passwordsMatch = "passwords-match"
  /// Of the services that one deploy gives the same new image, none succeeds before the last has finished, and none goes
  /// on after one has failed. A stack's rollback covers all of them.
  case groupsEndAsOne = "groups-end-as-one"
  /// A job that has got a change together with a service returns when that is rolled back, and no run starts for that.
  case jobsReturnWithService = "jobs-return-with-service"
  /// Without faults, a service address sends no task a port on which only other tasks listen.
  case listenersGetTraffic = "listeners-get-traffic"
  /// Without faults, no update stops the last task that listens on a port while its successor has yet to open that.
  case lastListenerStays = "last-listener-stays"
  /// An order reaches the issuer once, not before the time that the issuer gave, and with the one account of its
  /// contact. No hour has more than five that fail in a row, plus one for every 12 minutes once the domains lead here.
  case certificateOrderedOnce = "certificate-ordered-once"
  /// Neither the log nor a new task goes back to an earlier certificate, and a task's chain and key belong together.
  case certificatesMoveForward = "certificates-move-forward"
  /// A route leads only to its own service, at the port of each task's version.
  case routesServe = "routes-serve"
  /// A route leaves its service only for the declared one, and only after a task of that was ready. A protected service
  /// stays protected meanwhile.
  case routesHandOver = "routes-hand-over"
  /// A plain deployer's commands and their failures give a stack no privilege, and take no protection from it.
  case deployersGainNothing = "deployers-gain-nothing"
  /// Nor do they change another stack's service, or block its update or its rollback.
  case deployersSpareOtherStacks = "deployers-spare-other-stacks"
  /// In the log, no two nodes share a subnet and no two tasks or services an address.
  case addressesUnique = "addresses-unique"
  /// The address of a service or a task never changes.
  case addressesStable = "addresses-stable"
  /// The address of a running container is neither released nor given to another container.
  case addressHeldWhileUsed = "address-held-while-used"
  /// A container starts only after its node's network knows the task.
  case networkBeforeStart = "network-before-start"
  /// A machine that the log does not name holds the ingress address beside another for at most 3 s.
  case oneIngressHolder = "one-ingress-holder"
  /// A machine takes the ingress address only if the log names it, or did a moment ago.
  case ingressFollowsLog = "ingress-follows-log"
  /// No machine takes a new ingress address that a machine outside the cluster has.
  case ingressAddressUnused = "ingress-address-unused"
  /// With a quorum and a serving node, the ingress address is never without a holder for 10 s.
  case ingressHasHolder = "ingress-has-holder"
  /// The ingress leaves a machine that is cut off from the primary, whichever stacks they belong to.
  case ingressReachesPrimary = "ingress-reaches-primary"
  /// A site that one zone could serve is served within a bound, once no hung task holds it up.
  case siteIsServed = "site-is-served"
  /// The machine to which a provider routes the visitors keeps the address and its proxy.
  case routedNodeServes = "routed-node-serves"
  /// A provider gets no more calls than the ingress's rate limit allows.
  case providerRateLimit = "provider-rate-limit"
  /// `tercet status` does not say "No problems" for 15 s while the site is not served or not backed up.
  case statusIsTruthful = "status-is-truthful"
  /// A deploy is refused, updates services and stops all tasks of one exactly if its plan says so. After a zone's loss, a
  /// service stops or restarts as forecast.
  case plansComeTrue = "plans-come-true"
  /// The clients' history is equivalent to a sequential one (Herlihy and Wing, 1990).
  case linearizable = "linearizable"
  /// Once faults have ended, the cluster converges in bounded time.
  case convergence = "convergence"
}
