import DequeModule
import Raft

@testable import Cluster

extension Breach {
  /// Changes of `State.populated` that leave a state which is wrong by itself.
  static let ofStates = ofMembers + ofServices + ofTasks + ofData + ofSharedVolumes + ofNetwork + ofLists

  private static let ofMembers: [Breach] = [
    Breach("a node is stored under its name") { $0.nodes["c"] = $0.nodes["b"] },
    Breach("a node that is drained for a shutdown is drained") { $0.nodes["b"]?.isDrainedForShutdown = true },
    Breach("a node's assigned labels are sorted, and nil if there are none") {
      $0.nodes["b"]?.assignedLabels = []
    },
    Breach("removed and excluded managers are sorted") { $0.managers.removed.append(NodeID(2)) },
    Breach("a removed manager's identity is not in use") { $0.managers.removed.append(NodeID(4)) },
    Breach("the manager that is being added is in the roster") { $0.managers.joined[NodeID(4)] = nil },
    Breach("operators and tokens stay within their limits") { state in
      for number in 0..<Access.maximumTokens { state.access.tokens["\(number)"] = state.access.tokens["w1"] }
    },
    Breach("a worker has a name and an address of its own") {
      $0.access.workers[NodeID(9)] = $0.access.workers.values[0]
    },
    Breach("removed workers are sorted, and their identities are not in use") {
      $0.access.removedWorkers = $0.access.workers.keys
    },
  ]

  private static let ofSharedVolumes: [Breach] = [
    Breach("a shared volume's store is in a database of its stack") {
      $0.databases["db"]?.specification.fileStores = nil
    },
    Breach("a shared volume is in force, deleted or about to be filled") {
      $0.sharedVolumes["data_files"]?.fill = nil
    },
    Breach("exactly the mounts of the shared volumes in force are shared") {
      $0.services[shopWeb]?.specification.template.mounts[0].isShared = true
    },
  ]

  private static let ofServices: [Breach] = [
    Breach("stacks are sorted") { $0.stacks.reverse() },
    Breach("every part of a stack belongs to a listed stack") { $0.stacks = ["shop"] },
    Breach("a port has one owner, unless all its owners have it as a host port") {
      $0.databases["db"]?.specification.port = 80
    },
    Breach("a route shares its ports and its host with no other owner") {
      $0.services[shopWeb]?.specification.setRoutes([HostRoute(host: "a.test", port: 80)])
    },
    Breach("a service is stored under its name") { $0.services[shopWeb]?.specification.name = "www" },
    Breach("a service's replicas stay within their limit") {
      $0.services[shopWeb]?.specification.mode = .replicated(-1)
    },
    Breach("a deploy has settled a service's number of replicas") {
      $0.services[shopWeb]?.specification.replicaOrigin = .unstated
    },
    Breach("a service's revisions are sorted, each number once") {
      $0.services.update(shopWeb) { $0.revisions += $0.revisions }
    },
    Breach("the revision in force has the service's template") {
      $0.services[shopWeb]?.specification.template.image = "web:2"
    },
    Breach("a revision to roll back to is kept") { $0.services[shopWeb]?.previousRevision = 1 },
    Breach("a rollout leads to the revision in force") {
      $0.services[shopWeb]?.rollout = Rollout(from: 1, to: 2)
    },
    Breach("only an update stays under watch") {
      var rollout = Rollout(from: 1, to: $0.services[shopWeb]?.revision ?? 0, phase: .completed)
      rollout.isFinished = true
      $0.services[shopWeb]?.rollout = rollout
    },
  ]

  private static let ofTasks: [Breach] = [
    Breach("a task has an ID of its own") { $0.oneOffs[$0.webTask.id] = $0.webTask },
    Breach("a task's service and revision are kept") { $0.services[shopWeb] = nil },
    Breach("an unfinished task is on a known node") { $0.nodes["a"] = nil },
    Breach("a failed task is done") { $0.tasks.updateAll { $0.hasFailed = true } },
    Breach("a one-off container has slot 0") { $0.oneOffs.updateAll { $0.slot = 1 } },
    Breach("exactly the services that are jobs have a job's state") { $0.jobs[State.job] = nil },
    Breach("a job's runs are numbered in order") { $0.jobs.updateAll { $0.runs += $0.runs } },
    Breach("only a running run has running tasks") {
      $0.jobs[State.job]?.runs[0].tasks = [JobTask(id: TaskID(1), slot: 1, node: "a", attempt: 0)]
    },
  ]

  private static let ofData: [Breach] = [
    Breach("a volume record in use belongs to a service") { $0.volumeRecords[.blank] = .blank },
    Breach("a volume record names only known nodes") {
      $0.volumeRecords[shopWeb] = VolumeRecord(service: shopWeb, binding: .pinned("c"))
    },
    Breach("a volume names only known nodes, each as one home") {
      $0.localVolumes.updateAll { $0.homes += $0.homes }
    },
    Breach("a home has only epochs that its volume has issued") {
      $0.localVolumes.updateAll { $0.lastEpoch = 0 }
    },
    Breach("a volume is stored under its name, and is restored only if it has backups") {
      $0.volumes["shop/other"] = VolumeState(
        stack: "shop", specification: VolumeSpecification(name: "data", source: "shop_data", backup: nil))
    },
    Breach("a service stays pinned to its old node until its move has an outcome") {
      $0.volumeMoves[shopWeb] = VolumeMove(
        id: 1, token: "1", from: "b", to: "a", services: [shopWeb], storage: [])
    },
    Breach("a secret has at least one version, and each once") {
      $0.secrets.updateAll { $0.versions += $0.versions }
    },
    Breach("a secret's current version is kept") { $0.secrets[State.token]?.current = "2" },
    Breach("a version that a kept revision mounts is kept") { $0.secrets[State.token] = nil },
    Breach("a certificate is stored under its name") { $0.certificates["shop/site"]?.stack = "data" },
    Breach("an account's key comes with its thumbprint") { $0.certificates["shop/site"]?.thumbprint = nil },
    Breach("a certificate's chain and key are those of its leaf") {
      $0.certificates["shop/site"]?.leaf?.serial = "1"
    },
    Breach("a database is stored under its name") { $0.databases["db"]?.specification.name = "other" },
    Breach("a database's epoch is above that of a removed one of its name") {
      $0.removedDatabases["db"] = RemovedDatabase(epoch: 4)
    },
    Breach("a node has one part in a database") {
      $0.databases["db"]?.mode = .sync(primary: "a", secondary: "a")
    },
    Breach("a paused database has a primary") {
      $0.databases.updateAll {
        $0.isPaused = true
        $0.mode = .switching(from: "a", to: "b")
      }
    },
    Breach("no epoch of a database is in its future") { $0.databases["db"]?.incarnation = 5 },
    Breach("a primary is not among the copies that were given up") {
      $0.databases["db"]?.lineage.completeness = .lacksCommits(heldBy: ["a"])
    },
    Breach("a conflict is between the primary and another copy") {
      $0.databases["db"]?.condition = .conflict(with: "a")
    },
    Breach("a copy is compared before it joins") {
      $0.databases["db"]?.lineage.uncompared = Lineage.Uncompared(
        node: "b", position: WALPosition(timeline: 1, lsn: LSN(1)), wasPrimary: false)
    },
    Breach("a database's transitions are bounded, and in the order of the log") {
      $0.databases["db"]?.transitions.reverse()
    },
  ]

  private static let ofNetwork: [Breach] = [
    Breach("each node has a subnet of its own within the range") {
      $0.changeNetwork { $0.nodes["b"] = $0.nodes["a"] }
    },
    Breach("only known nodes have a subnet or a key") { $0.nodes["b"] = nil },
    Breach("a node has a key of its own, and only for encryption") {
      $0.network?.encryption = .off
      $0.network?.publicKeys["a"] = WireGuardKey(String(repeating: "A", count: 43) + "=")
    },
    Breach("a service address belongs to a name that exists") { $0.services[State.job] = nil },
    Breach("a service address is from the services' subnet") {
      $0.changeNetwork { $0.serviceAddresses[shopWeb] = $0.attachments.values[0].address }
    },
    Breach("a task's address is from its node's subnet") {
      $0.network?.attachments.updateAll { $0.node = "b" }
    },
    Breach("a task is attached on its own node") { $0.tasks.updateAll { $0.node = "b" } },
    Breach("no address is given out twice") {
      $0.changeNetwork { $0.attachments[TaskID(1)] = $0.attachments.values[0] }
    },
    Breach("an ingress has a holder from generation 1 on") { $0.ingresses["shop"]?.holder = nil },
    Breach("a handover is from another node to the holder") {
      $0.ingresses["shop"]?.handover = IngressState.Handover(node: "a", nextHops: [])
    },
    Breach("the requested holder is not the holder") { $0.ingresses["shop"]?.requestedHolder = "a" },
    Breach("an address belongs to one ingress") { $0.ingresses["data"] = $0.ingresses["shop"] },
    Breach("no ingress has an address of the cluster network") {
      $0.ingresses["shop"]?.specification.addresses = ["172.16.9.9/24"]
    },
  ]

  private static let ofLists: [Breach] = [
    Breach("exactly the caches that nodes describe are registered") { $0.caches["varnish"] = nil },
    Breach("exactly the unfinished tasks of cache services are registered as caches") {
      $0.tasks.updateAll { $0.isDone = true }
    },
    Breach("a cache's position is an applied entry") { $0.caches["varnish"]?.position = 1_000 },
    Breach("a cache that lacks dropped purges records since when") {
      $0.purges.droppedThrough = $0.purges.batches[0].index
    },
    Breach("the newest purge is kept while a cache lacks it") { $0.purges.batches.removeLast() },
    Breach("the purge queue's indices are those of applied entries") { $0.purges.last = 1_000 },
    Breach("the purge queue stays within its capacity") { $0.purges.count = PurgeQueue.capacity + 1 },
    Breach("batches are in the order of the log, after the dropped ones") { $0.purges.batches.reverse() },
    Breach("no batch is empty") { $0.purges.batches[0].purges = [] },
    Breach("the purge queue's counts are the sums over its batches") { $0.purges.count += 1 },
    Breach("the history stays within its capacity") { state in
      state.history.purges += Array(repeating: state.history.purges[0], count: History.purgeCapacity)
    },
    Breach("the history is in the order of the log") { $0.history.intents.reverse() },
    Breach("the ledger has one answer for each of its requests, in the order of the log") {
      $0.requests.record(RequestID(high: 2, low: 1), RequestLedger.Answer(index: 1, outcome: .accepted))
    },
  ]

  /// Changes that are wrong only as a step from `State.populated`.
  static let ofTransitions = ofMemberSteps + ofTaskSteps + ofDataSteps

  private static let ofMemberSteps: [Breach] = [
    Breach("the feature level never falls") { $0.featureLevel = .first },
    Breach("a shared volume's generation never falls") { $0.sharedVolumes["data_files"]?.generation = 0 },
    Breach("the number of recoveries never falls") { $0.recoveries = 0 },
    Breach("a refused or repeated intent has no effect", isIgnored: true) { $0.nodes["b"]?.health = .lost },
    Breach("a removed manager stays removed") { $0.managers.removed = [] },
    Breach("a manager's disk never changes") { $0.managers.joined[NodeID(4)]?.disk = nil },
    Breach("a removed worker stays removed") { $0.access.removedWorkers = [] },
    Breach("a revocation is never forgotten") { $0.access.operators["bob"] = nil },
    Breach("a token is used once") { $0.access.tokens["w1"]?.usedBy = nil },
    Breach("a node keeps its subnet") {
      $0.changeNetwork { $0.nodes["b"] = $0.freeSubnet.map { AddressPool(subnet: $0) } }
    },
    Breach("an ingress's generation rises exactly when its holder changes") {
      $0.ingresses["shop"]?.holder = "b"
    },
  ]

  private static let ofTaskSteps: [Breach] = [
    Breach("a new task's ID names the entry that placed it") { $0.addTask(on: "a", placedAt: 1) },
    Breach("a new task is on a node that takes tasks") { $0.addTask(on: "c", placedAt: $0.appliedIndex) },
    Breach("a service that is held gets no task") {
      $0.heldStacks = ["shop"]
      $0.addTask(on: "a", placedAt: $0.appliedIndex)
    },
    Breach("a new task is with its data") { $0.addTask(on: "b", placedAt: $0.appliedIndex) },
    Breach("a new task on an active network has an address") {
      $0.addTask(on: "a", placedAt: $0.appliedIndex)
    },
    Breach("a change of a service raises its version") {
      $0.services[shopWeb]?.specification.mode = .replicated(7)
    },
    Breach("a task changes only by ending, once") { $0.tasks.updateAll { $0.slot = 2 } },
    Breach("a task keeps its address") { $0.network?.attachments = SortedMap() },
    Breach("a service keeps its address") {
      $0.changeNetwork { $0.serviceAddresses[shopWeb] = $0.servicePool.subnet[99] }
    },
    Breach("a run's number is never reused") { $0.jobs[State.job] = JobState() },
    Breach("a job's cursor never goes back") { $0.jobs[State.job]?.cursor = -1 },
    Breach("a run that has ended stays ended") { $0.jobs[State.job]?.runs[0].phase = .waiting },
  ]

  private static let ofDataSteps: [Breach] = [
    Breach("only a removed stack's record is forgotten, and only beyond the limit") {
      $0.stackRecords["shop"] = nil
    },
    Breach("a removed database's last epoch stays recorded") { $0.databases["db"] = nil },
    Breach("a database's epoch never falls") { $0.databases["db"]?.epoch = 3 },
    Breach("a database's mode changes only with its epoch") {
      $0.databases["db"]?.mode = .solo(primary: "b")
    },
    Breach("the acknowledged position never falls within one history") {
      $0.databases["db"]?.lineage.acknowledged = nil
    },
    Breach("a cache's position never falls") { $0.caches["varnish"]?.position = 0 },
    Breach("the purge queue's indices never fall") { $0.purges = PurgeQueue() },
    Breach("a purge leaves the queue within its limit in bytes") { state in
      let ban = Purge.ban(expression: String(repeating: "x", count: PurgeQueue.maximumBytes))
      state.purges.take(PurgeQueue.Batch(index: state.purges.last + 1, purges: [ban]))
    },
    Breach("only an overflow removes a purge that a cache lacks") {
      $0.purges.remove(through: $0.purges.batches[0].index)
    },
  ]
}

extension State {
  fileprivate mutating func changeNetwork(_ change: (inout ClusterNetwork) -> Void) {
    guard var changed = network else { return }
    change(&changed)
    network = changed
  }

  fileprivate mutating func addTask(on node: String, placedAt index: Index) {
    var task = webTask
    task.id = TaskID(placedAt: index, recoveries: recoveries, ordinal: 1)
    task.node = node
    tasks[task.id] = task
  }
}
