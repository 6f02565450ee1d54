/// DockerEngine: carries out a node's container actions on its Docker engine and reports the containers'
/// state. Placement is decided elsewhere.

public import Cluster
public import Logging
internal import Synchronization
package import Timing

/// One Docker engine, reached through its unix socket. The cluster's containers are identified by their
/// labels and names; no others are touched.
public final class DockerEngine: Sendable {
  /// Waits until the node's mount of a shared volume is ready, and throws if it does not get ready.
  ///
  /// - Returns: `MountObservation.instance` and `MountObservation.root`.
  public typealias SharedRoot = @Sendable (SharedMount.ID) async throws -> (instance: String, root: String)

  package let client: EngineClient
  let cluster: String
  let node: String
  let logger: Logger
  let flights = SingleFlight()
  let networkGate = NetworkGate()
  let credentials: RegistryCredentials
  let secrets: SecretDirectory
  let ledger: ImageLedger
  let archive: TaskArchive?
  let volumeLedger: AnonymousVolumeLedger
  let pullPauses: [Duration]
  let processDirectory: String
  let sharedRoot: SharedRoot?
  /// The names of the containers from which launches are copying an image's files.
  let imageFilesInUse = Mutex<Set<String>>([])
  /// The IDs of the containers that this process has killed because their mounts had ended.
  let killedContainers = Mutex<Set<String>>([])
  /// The one-off containers that this process runs for a client.
  let oneOffSessions = Mutex<Set<TaskID>>([])
  /// An image has arrived since `retainImages` last began.
  let hasNewImages = Mutex(false)
  /// The image copier, or nil until the daemon has connected it.
  let imageCopier = Mutex<ImageCopier?>(nil)
  /// A call of `retainImages` is running.
  let isRetaining = Atomic(false)
  /// The path of the Swarm API's socket, once this process serves it.
  let swarmSocket = Mutex<String?>(nil)
  /// The engine's own log settings; nil until they are read, and again when it restarts.
  let engineLogging = Mutex<LoggingBody?>(nil)

  /// - Parameters:
  ///   - socket: the path of the engine's socket, such as `/run/docker.sock`.
  ///   - cluster: the cluster's identity; only containers with it in the label `tercet.cluster` are seen.
  ///   - node: this node's name.
  ///   - credentialsFile: Docker's own `config.json`, read anew for each pull; it need not exist.
  ///   - imagesFile: where the images that this driver fetches are listed, so that they can be pruned after a restart.
  ///   - volumesFile: where the anonymous volumes of tasks are listed; nil lists them in memory only.
  ///   - tasks: where ended tasks and single starts are recorded, and a lasting secret of the node that
  ///     encrypts them; nil records none.
  ///   - endedTaskBytes: the most that the ended tasks and their logs take in that directory.
  ///   - retriesPulls: whether `ensureImage` waits up to 15 s for a registry that fails.
  ///   - processDirectory: the `/proc` of the engine's PID namespace.
  ///   - sharedRoot: finds the mounts of shared volumes; with nil, a task that has such a volume is refused.
  public init(
    socket: String, cluster: String, node: String, logger: Logger,
    credentialsFile: String = "/root/.docker/config.json", imagesFile: String? = nil,
    volumesFile: String? = nil,
    tasks: (directory: String, secret: String)? = nil, endedTaskBytes: Int = 1 << 30,
    retriesPulls: Bool = false, processDirectory: String = "/proc", sharedRoot: SharedRoot? = nil
  ) {
    client = EngineClient(socket: socket)
    self.cluster = cluster
    self.node = node
    self.logger = logger
    self.processDirectory = processDirectory
    self.sharedRoot = sharedRoot
    secrets = SecretDirectory(root: "/run/tercet/secrets-\(cluster)-\(node)")
    credentials = RegistryCredentials(file: credentialsFile)
    ledger = ImageLedger(file: imagesFile, logger: logger)
    volumeLedger = AnonymousVolumeLedger(file: volumesFile, logger: logger)
    archive = tasks.map {
      TaskArchive(directory: $0.directory, secret: $0.secret, budgetBytes: endedTaskBytes, logger: logger)
    }
    let pulls = RetryPolicy<Duration>(first: .seconds(1), limit: .seconds(8))
    pullPauses = retriesPulls ? (1...4).map(pulls.delay(afterFailures:)) : []
  }

  /// Closes all connections. Must be called once, after everything else has ended.
  public func shutdown() async throws { try await client.shutdown() }

  // MARK: Queries

  /// The container's details, or nil when there is no such container.
  package func details(of container: String, within limit: Duration = .seconds(10)) async throws
    -> ContainerDetails?
  {
    let request = EngineRequest(
      .get, "/containers/\(percentEncoded(container))/json", what: "inspect the container \(container)"
    ).timeout(limit)
    let answer = try await client.send(request)
    return answer.status == 404 ? nil : try answer.decode(ContainerDetails.self)
  }

  /// The containers of the cluster's tasks with the given labels, running or not. Manual copies are excluded.
  package func containers(labels: [String: String] = [:]) async throws -> [ContainerSummary] {
    let desired = labels.merging([Labels.cluster: cluster]) { own, _ in own }
    return try await containers(matching: desired.map { "\($0.key)=\($0.value)" }).filter(\.isOfTask)
  }

  /// - Parameter labels: each `NAME` or `NAME=value`.
  func containers(matching labels: [String]) async throws -> [ContainerSummary] {
    let filter = filters(["label": labels.sorted()])
    let request = EngineRequest(
      .get, "/containers/json", query: ["all": "true", "filters": filter], what: "list containers")
    return try await client.send(request).decode([ContainerSummary].self)
  }
}
