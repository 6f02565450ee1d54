// The features that every operating cluster has. Only replay asks for them: `State.apply` must apply an old entry by the
// rules of its level, so that a release's log gives that release's state. Plans, views and other modules take them for
// granted, and `ReplayFeatureTests` checks that. Code names the feature that it depends on, never a number or another
// feature of the same level.
//
// No release stops below level 6, but every log begins at level 1, and the releases applied entries there until their
// leader had heard all managers. A feature that changed no rule of `apply` has no name here.

extension FeatureLevel {
  // MARK: Level 2

  /// The purge queue is bounded by bytes as well as by count: `PurgeQueue.maximumBytes`.
  static let boundsPurgeBytes = FeatureLevel(rawValue: 2)

  // MARK: Level 3

  /// A rollout does not roll back to a port that another service has taken meanwhile.
  static let checksPortsOnRollback = FeatureLevel(rawValue: 3)
  /// Deploying the same file again retries a paused rollout.
  static let retriesRollouts = FeatureLevel(rawValue: 3)

  // MARK: Level 5

  /// The leader ends a membership change that was cancelled or cannot continue: `ManagerStep.abandoned`.
  static let abandonsManagerChanges = FeatureLevel(rawValue: 5)
  /// After a forced takeover, each lost complete copy is recorded until it follows again.
  static let recordsLostCopies = FeatureLevel(rawValue: 5)
  /// A recovery compensates for entries that only the lost managers had: `State.recover`.
  static let compensatesLostEntries = FeatureLevel(rawValue: 5)

  // MARK: Level 6, the release 4c5eb1a

  /// Tasks after a recovery never reuse an ID that only the lost managers knew: `State.recoveries`.
  static let countsRecoveries = FeatureLevel(rawValue: 6)

  // MARK: Level 7, the release fad56e5

  /// The state records which node holds a service's local volumes: `VolumeRecord`, `Intent.release`.
  static let pinsVolumes = FeatureLevel(rawValue: 7)
  /// Postgres validates a database's parameters before they are in force: `ParameterChange`.
  static let validatesParameters = FeatureLevel(rawValue: 7)
  /// A database's steps carry a reason, and it keeps a history of them: `DatabaseTransition`.
  static let recordsTransitions = FeatureLevel(rawValue: 7)
  /// The cluster chooses a published port that the stack leaves open: `PublishedPorts.assigningPorts`.
  static let assignsPorts = FeatureLevel(rawValue: 7)
  /// Placeholders may have every field and action that Docker knows.
  static let fullStackFormat = FeatureLevel(rawValue: 7)

  // MARK: Level 8, the release b186140c

  /// An operator's role is checked again when the entry is applied: `State.refusal(ofAuthorOf:)`.
  static let authorizesEntries = FeatureLevel(rawValue: 8)
  /// The state records the volumes that each stack has mounted: `StackRecord`.
  static let recordsStackVolumes = FeatureLevel(rawValue: 8)
  /// The log refuses placeholders that expand beyond `PlaceholderCheck.maximumBytes`.
  static let limitsPlaceholders = FeatureLevel(rawValue: 8)
  /// A deployment may lower `max_connections` and the other `DatabaseParameters.standbyLimits`.
  static let lowersDatabaseLimits = FeatureLevel(rawValue: 8)
  /// A database that is restored as a copy runs no background workers.
  static let disablesWorkersInCopies = FeatureLevel(rawValue: 8)
  /// Services may publish the same host port, on different nodes.
  static let sharesHostPorts = FeatureLevel(rawValue: 8)
  /// UDP ports are balanced over the cluster network.
  static let balancesUDP = FeatureLevel(rawValue: 8)

  // MARK: Level 9, the release dd7e7e40

  /// The log records how far a database's acknowledged commits reach, and copies are compared with that.
  static let recordsCommitPositions = FeatureLevel(rawValue: 9)
  /// The state records whose backups a database may restore, and where its data came from: `Backups.ancestors`.
  static let recordsBackupOrigins = FeatureLevel(rawValue: 9)
  /// An entry that changes a service twice gives it one revision. Before, tasks got only the first change.
  static let mergesRevisions = FeatureLevel(rawValue: 9)
  /// A new service needs a free Swarm name, and a new network a valid one: `State.nameRefusal`.
  static let checksSwarmNames = FeatureLevel(rawValue: 9)
  /// A secret that an admin has withheld stays so after its use ends: `StoredSecret.isWithheld`.
  static let remembersWithheldSecrets = FeatureLevel(rawValue: 9)
  /// A plain deployer cannot aim an uptime check at a manager itself: `StackEffect.localRequest`.
  static let restrictsUptimeTargets = FeatureLevel(rawValue: 9)
  /// Objects have rising versions, and keep what Docker's clients wrote: `ObjectRecord`, `Edit.document`.
  static let recordsObjects = FeatureLevel(rawValue: 9)
  /// Certificates with the same issuer and contact get the same account.
  static let sharesACMEAccounts = FeatureLevel(rawValue: 9)
  /// An ingress's moves are damped and limited, and wait for their jobs.
  static let pacesIngresses = FeatureLevel(rawValue: 9)
  /// The cluster network's MTU can be changed while tasks have addresses.
  static let changesMTU = FeatureLevel(rawValue: 9)
  /// The state follows a node to a new address: `AccessChange.moveWorker`, `State.follow`.
  static let movesNodes = FeatureLevel(rawValue: 9)
  /// An address that is added to an ingress waits for a probe: `IngressState.unprobedAddresses`.
  static let probesAddresses = FeatureLevel(rawValue: 9)
  /// Volumes are backed up, restored and moved: `Stack.volumes`, `Intent.volume`.
  static let managesVolumeData = FeatureLevel(rawValue: 9)

  // MARK: Level 10, the release cd86106c

  /// The secrets of a job that follows an ingress are withheld from deployers: `StackEffect.lendsSecret`.
  static let lendsSecrets = FeatureLevel(rawValue: 10)
  /// The cluster chooses a database's port that the stack leaves open: `PublishedPorts.assigningDatabasePorts`.
  static let assignsDatabasePorts = FeatureLevel(rawValue: 10)
  /// Services wait for another one's `tercet.before-update`: `UpdateWait`, `Service.dependencies`.
  static let holdsDependents = FeatureLevel(rawValue: 10)
  /// The log takes up a database's new or restored data whose first start a recovery has lost.
  static let adoptsNewData = FeatureLevel(rawValue: 10)
  /// The state records each volume's node and identity, and pins follow from that: `LocalVolume`.
  static let locatesVolumes = FeatureLevel(rawValue: 10)
  /// A volume's backup has a `RestorePoint`, and is restored with its database in one entry: `BackupRequest.isJoint`.
  static let restoresJointly = FeatureLevel(rawValue: 10)
  /// The state has a run's warnings and the time since which data lacks a backup; a restore can salvage.
  static let auditsBackups = FeatureLevel(rawValue: 10)
  /// One rule admits operations, their deadlines and holds are stored, a move awaits its services, and stopped tasks
  /// return to a drained node: `ClusterOperation`.
  static let listsOperations = FeatureLevel(rawValue: 10)
  /// A deployer may change its stacks through the Swarm API: `Intent.edit`.
  static let authorizesEdits = FeatureLevel(rawValue: 10)
  /// An upgrade's rollback checks the old data against `DatabaseUpgrade.oldPosition`.
  static let checksKeptData = FeatureLevel(rawValue: 10)
  /// The load balancers end TLS and route by host name: `Service.routes`.
  static let routesHosts = FeatureLevel(rawValue: 10)
  /// A cluster network begins with WireGuard.
  static let encryptsNewNetworks = FeatureLevel(rawValue: 10)

  // MARK: Level 11, the release 95c5fab4

  /// A route's former target and certificate serve until the new ones do: `KeptRoute`, `SpareCertificate`.
  static let handsOverRoutes = FeatureLevel(rawValue: 11)
  /// Routes redirect, ask for passwords, admit networks, compress and have pages for 503: `RouteOptions`.
  static let appliesRouteOptions = FeatureLevel(rawValue: 11)
  /// A role may have the owner's access, and a failed update takes a new password back: `FormerLogin`.
  static let rotatesPasswords = FeatureLevel(rawValue: 11)
  /// A plain deployer may set `ServiceLabel.uptimeRoutes`.
  static let watchesRoutes = FeatureLevel(rawValue: 11)
  /// A paused rollout starts the former version again: `ServiceState.fallback`.
  static let restartsFormerVersions = FeatureLevel(rawValue: 11)
  /// A rollback is refused if a service would get a separate, empty volume.
  static let checksVolumesOnRollback = FeatureLevel(rawValue: 11)

  // MARK: Level 12, the release fb378710

  /// A rehearsal remembers the old cluster's repositories and keys: `State.recoveredKeys(in:)`.
  static let remembersRecoveredKeys = FeatureLevel(rawValue: 12)
  /// Every path stays where it is served until its declared service is ready, however many deploys overlap.
  static let keepsEveryPath = FeatureLevel(rawValue: 12)
  /// A flush can name its stack, and a restore spares the caches of other sites: `Purge.flush`.
  static let flushesStacks = FeatureLevel(rawValue: 12)
  /// `Policy` also judges the ports that a failure brings back and a route's page, and the state has `ReservedImage`s.
  static let authorizesFailures = FeatureLevel(rawValue: 12)
  /// A key with an end changes no role, and an operator is revoked with its last key.
  static let endsRolesWithKeys = FeatureLevel(rawValue: 12)
  /// A volume also gets its home from a task whose revision a later deploy has withdrawn.
  static let locatesWithdrawnVolumes = FeatureLevel(rawValue: 12)
  /// A rollback is also refused if it would separate the users of a volume before its writer has run.
  static let checksUnwrittenVolumesOnRollback = FeatureLevel(rawValue: 12)
  /// Services with the same new image or password end their updates as one, and only a database's clients are searched
  /// for its password: `DeployGroup`.
  static let groupsUpdates = FeatureLevel(rawValue: 12)
  /// A task records that it replaces a failed one: `DesiredTask.followsUncountedFailure`.
  static let recordsUncountedFailures = FeatureLevel(rawValue: 12)
}
