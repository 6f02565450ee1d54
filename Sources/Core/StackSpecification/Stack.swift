// StackSpecification: the content of a stack file as values, with their rules and encodings.

public import Timing

/// The content of one stack file: services and databases that are deployed together.
public struct Stack: Hashable, Codable, Sendable {
  public var name: String
  /// The services, sorted by name.
  public var services: [Service]
  /// The databases, sorted by name.
  public var databases: [DatabaseSpecification]
  public var images: StackImages?
  public var purger: Purger?
  public var ingress: Ingress?
  /// The secrets and configs that the file defines, sorted; nil if there are none.
  public var secrets: [SecretDefinition]?
  /// The certificates, sorted by name; nil if there are none.
  public var certificates: [CertificateSpecification]?
  /// The volumes with `x-backup` or `x-disposable`, sorted by name; nil if there are none.
  public var volumes: [VolumeSpecification]?
  /// The volumes with `x-shared`, sorted by name; nil if there are none.
  public var sharedVolumes: [SharedVolumeSpecification]?
  /// True if the stack comes from an export and has replicas with a named volume. An earlier release may have accepted
  /// those without a choice in the file, and a recovery must not fail for that.
  public var isImported: Bool?
}

extension Stack {
  public init(
    name: String, services: [Service] = [], databases: [DatabaseSpecification] = [], purger: Purger? = nil
  ) {
    self.purger = purger
    self.name = name
    self.services = services.sorted { $0.name < $1.name }
    self.databases = databases.sorted { $0.name < $1.name }
  }
}

/// One service of a stack: its container template, replicas, placement and policies.
public struct Service: Hashable, Codable, Sendable {
  /// The service's name, without the stack's name.
  public var name: String
  @Indirect public var template: TaskTemplate
  public var mode: Mode
  /// The origin of the number of replicas, or nil if the stack file has set the number in `mode`. A job and a
  /// global service are deployed without it.
  public var replicaOrigin: ReplicaOrigin?
  public var placement: Placement
  public var restart: RestartPolicy
  public var update: UpdatePolicy
  public var rollback: UpdatePolicy
  /// `deploy.labels`: about the service, not on its containers.
  public var labels: [Setting]
  /// The endpoint's settings, or nil if all have their defaults.
  public var endpoint: ServiceEndpoint?
  /// The job's settings, or nil unless the service's tasks run to completion, on a schedule or once.
  public var job: Job?
  /// The update commands, or nil if the service has none.
  public var updateCommands: UpdateCommands?
  /// The stack's services in this service's `depends_on`, sorted; nil if there are none.
  public var dependencies: [String]?

  public enum Mode: Hashable, Codable, Sendable {
    /// This many tasks, on any eligible nodes.
    case replicated(Int)
    /// One task on every eligible node.
    case global
  }
}

extension Service {
  public init(
    name: String, template: TaskTemplate, mode: Mode = .replicated(1), placement: Placement = Placement(),
    restart: RestartPolicy = RestartPolicy(), update: UpdatePolicy = .update,
    rollback: UpdatePolicy = .rollback,
    labels: [Setting] = []
  ) {
    self.name = name
    self.template = template
    self.mode = mode
    self.placement = placement
    self.restart = restart
    self.update = update
    self.rollback = rollback
    self.labels = labels
  }
}

/// Everything a container is made of. Two equal templates need no new containers; a change makes a new revision
/// of the service, which is rolled out.
public struct TaskTemplate: Hashable, Codable, Sendable {
  public var image: String
  /// The pinned image, or nil when the name was not resolved: each node uses the image of that name that it
  /// has, or pulls it.
  public var imagePin: ImagePin?
  /// Replaces the image's own entry point; nil keeps it.
  public var entrypoint: [String]?
  /// Replaces the image's own command; nil keeps it.
  public var command: [String]?
  /// The variables, sorted by name. Values may hold placeholders such as `{{.Node.Address}}`, see
  /// `Placeholders`.
  public var environment: [Setting] = []
  public var user: String?
  public var workingDirectory: String?
  public var hostname: String?
  /// The containers' labels, sorted by name.
  public var labels: [Setting] = []
  public var mounts: [Mount] = []
  /// Secrets and configs, sorted by target; nil if there are none.
  public var secrets: [SecretMount]?
  /// Names of the stack's networks; empty means the stack's default network.
  public var networks: [String] = []
  public var ports: [Port] = []
  public var healthcheck: Healthcheck?
  /// How long a container may take to end after the stop signal before it is killed.
  public var stopGracePeriod: Duration = .seconds(10)
  /// The stop signal, such as `SIGQUIT`; nil keeps the image's.
  public var stopSignal: String?
  public var resources = Resources()
  /// Whether to run a small init as process 1; nil keeps the engine's default.
  public var runsInit: Bool?
  public var isReadOnly = false
  /// Paths, with Docker's options after a colon.
  public var temporaryFilesystems: [String] = []
  public var addedCapabilities: [String] = []
  public var droppedCapabilities: [String] = []
  public var sysctls: [Setting] = []
  public var ulimits: [Ulimit] = []
  /// Lines of /etc/hosts as `name:address`.
  public var extraHosts: [String] = []
  public var nameServers: [String] = []
  public var logging: Logging?
  /// The size of /dev/shm in bytes; nil keeps the engine's default.
  public var sharedMemoryBytes: Int64?
  public var securityOptions: [String] = []
  /// The container's options, or nil if all have their defaults.
  public var options: ContainerOptions?
}

extension TaskTemplate {
  public init(image: String) {
    self.image = image
  }
}

/// A host path, volume or tmpfs that is mounted into a container.
public struct Mount: Hashable, Codable, Sendable {
  public enum Kind: Hashable, Codable, Sendable {
    /// A path of the host.
    case bind
    /// A volume of the node, by its full name; made when missing. Driver options make bind volumes.
    case volume(driverOptions: [Setting])
    case temporary
  }

  public var kind: Kind
  /// The host's path or the volume's name; empty for an anonymous volume or a temporary file system.
  public var source: String
  /// The path in the container.
  public var target: String
  public var isReadOnly: Bool
  /// The mount's options, or nil if all have their defaults.
  public var options: MountOptions?
  /// The source is a shared volume in force. The state derives this for the mounts of every stack, so JSON lacks it.
  public var isShared = false

  private enum CodingKeys: String, CodingKey {
    case kind, source, target, isReadOnly, options
  }
}

extension Mount {
  public init(kind: Kind, source: String, target: String, isReadOnly: Bool = false) {
    self.kind = kind
    self.source = source
    self.target = target
    self.isReadOnly = isReadOnly
  }
}

/// A published port.
public struct Port: Hashable, Codable, Sendable {
  public enum Mode: UInt64, Hashable, Codable, Sendable {
    /// The zone's load balancer listens on the published port and spreads over the zone's tasks.
    case balanced = 0
    /// The port is published on the container's node, so only one task per node can have it.
    case host = 1
  }

  public enum Transport: UInt64, Hashable, Codable, Sendable {
    case tcp = 0
    case udp = 1
    case sctp = 2
  }

  /// The port inside the container: 1 to 65535.
  public var target: Int
  /// The port on the zone's machines: 1 to 65535. In a stack that is yet to be deployed, 0 asks the cluster
  /// to assign one.
  public var published: Int
  public var transport: Transport
  public var mode: Mode
  /// The only IP address on which it is published; nil for all.
  public var address: String?

  public init(
    target: Int, published: Int, transport: Transport = .tcp, mode: Mode = .balanced, address: String? = nil
  ) {
    self.address = address
    self.target = target
    self.published = published
    self.transport = transport
    self.mode = mode
  }
}

/// A container's Docker health check.
public struct Healthcheck: Hashable, Codable, Sendable {
  /// The test, in Docker's form: `["CMD", …]`, `["CMD-SHELL", line]`, or `["NONE"]` to switch the image's own
  /// off.
  public var test: [String]
  public var interval: Duration
  public var timeout: Duration
  public var startPeriod: Duration
  public var retries: Int

  public init(
    test: [String], interval: Duration = .seconds(30), timeout: Duration = .seconds(30),
    startPeriod: Duration = .zero, retries: Int = 3
  ) {
    self.test = test
    self.interval = interval
    self.timeout = timeout
    self.startPeriod = startPeriod
    self.retries = retries
  }
}

/// A task's resource limits and reservations.
public struct Resources: Hashable, Codable, Sendable {
  /// The CPU limit in billionths of a processor; 0 is no limit.
  public var limitNanoCPUs: Int64
  /// The memory limit in bytes; 0 is no limit.
  public var limitMemoryBytes: Int64
  public var limitProcesses: Int64
  public var reservedNanoCPUs: Int64
  public var reservedMemoryBytes: Int64

  public init(
    limitNanoCPUs: Int64 = 0, limitMemoryBytes: Int64 = 0, limitProcesses: Int64 = 0,
    reservedNanoCPUs: Int64 = 0, reservedMemoryBytes: Int64 = 0
  ) {
    self.limitNanoCPUs = limitNanoCPUs
    self.limitMemoryBytes = limitMemoryBytes
    self.limitProcesses = limitProcesses
    self.reservedNanoCPUs = reservedNanoCPUs
    self.reservedMemoryBytes = reservedMemoryBytes
  }
}

public struct Ulimit: Hashable, Codable, Sendable {
  public var name: String
  public var soft: Int64
  public var hard: Int64

  public init(name: String, soft: Int64, hard: Int64) {
    self.name = name
    self.soft = soft
    self.hard = hard
  }
}

/// Docker's log driver and its options.
public struct Logging: Hashable, Codable, Sendable {
  public var driver: String
  public var options: [Setting]

  public init(driver: String, options: [Setting]) {
    self.driver = driver
    self.options = options
  }
}

/// Where a service's tasks may run and how they spread.
public struct Placement: Hashable, Codable, Sendable {
  public var constraints: [Constraint]
  /// Node labels to spread over, after zones; the most important first.
  public var spread: [String]
  /// The most tasks on one node; 0 is no limit.
  public var maximumPerNode: Int

  public init(constraints: [Constraint] = [], spread: [String] = [], maximumPerNode: Int = 0) {
    self.constraints = constraints
    self.spread = spread
    self.maximumPerNode = maximumPerNode
  }
}

/// One of Docker's placement constraints, such as `node.labels.zone == a`.
public struct Constraint: Hashable, Codable, Sendable, CustomStringConvertible {
  public enum Attribute: Hashable, Codable, Sendable {
    case id
    case hostname
    case role
    /// The node's zone: `node.zone`, Tercet's own.
    case zone
    case operatingSystem
    case architecture
    case label(String)
    /// `node.ip`: compared with an address or an IPv4 subnet.
    case address
  }

  public var attribute: Attribute
  public var isEqual: Bool
  public var value: String

  public init(attribute: Attribute, isEqual: Bool, value: String) {
    self.attribute = attribute
    self.isEqual = isEqual
    self.value = value
  }

  public var description: String {
    let name =
      switch attribute {
      case .id: "node.id"
      case .hostname: "node.hostname"
      case .role: "node.role"
      case .zone: "node.zone"
      case .operatingSystem: "node.platform.os"
      case .architecture: "node.platform.arch"
      case .address: "node.ip"
      case .label(let label): "node.labels.\(label)"
      }
    return "\(name) \(isEqual ? "==" : "!=") \(value)"
  }
}

/// The policy for a container that exits by itself.
public struct RestartPolicy: Hashable, Codable, Sendable {
  public enum Condition: UInt64, Hashable, Codable, Sendable {
    case any = 0
    case onFailure = 1
    case none = 2
  }

  public var condition: Condition
  /// The delay between two attempts; the first replacement is immediate.
  public var delay: Duration
  /// The number of replacements of one slot before retries stop; 0 is no limit.
  public var maximumAttempts: Int
  /// A task that ran this long resets the count of attempts.
  public var window: Duration
  /// True if the stack file has neither `restart` nor `deploy`, so that Compose and Swarm disagree about a restart.
  public var isUnstated: Bool?

  public init(
    condition: Condition = .any, delay: Duration = .seconds(5), maximumAttempts: Int = 0,
    window: Duration = .seconds(60)
  ) {
    self.condition = condition
    self.delay = delay
    self.maximumAttempts = maximumAttempts
    self.window = window
  }

  /// Whether a task that exited is finished, and is not to run again.
  public func isOver(succeeded: Bool) -> Bool {
    switch condition {
    case .any: false
    case .onFailure: succeeded
    case .none: true
    }
  }
}

extension Service {
  /// Whether the service has a published port, a route or a health check, and so is not expected to run to
  /// completion.
  public var isServer: Bool {
    !template.ports.isEmpty || !routes.isEmpty || template.healthcheck.map { $0.test != ["NONE"] } == true
  }

  /// Whether one of the service's tasks that exited is finished, and is not to run again. A server also exits
  /// successfully when its machine shuts down, and has to restart afterwards.
  public func isOver(succeeded: Bool) -> Bool {
    succeeded ? runsToCompletion || waitsAfterSuccess : restart.condition == .none
  }

  /// Whether the service's restart condition says that a task does its work and ends.
  public var runsToCompletion: Bool {
    restart.isOver(succeeded: true) && (restart.condition == .none || !isServer)
  }

  /// Whether a task that exits successfully waits until the file says whether it is to run again. Until it exits, it may
  /// as well be a worker or a server without a declared port, and is treated as one.
  public var waitsAfterSuccess: Bool {
    restart.isUnstated != nil && restart.condition == .any && job == nil && !isServer
  }

  /// A deployed service that is restarted without saying so may rely on that, so only a new one begins to wait.
  public func keepingRestarts(of deployed: Service?) -> Service {
    guard let deployed, deployed.restart.isUnstated == nil else { return self }
    var service = self
    service.restart.isUnstated = nil
    return service
  }
}

/// How a new revision replaces the old one.
public struct UpdatePolicy: Hashable, Codable, Sendable {
  public enum Order: UInt64, Hashable, Codable, Sendable {
    case stopFirst = 0
    case startFirst = 1
  }

  public enum FailureAction: UInt64, Hashable, Codable, Sendable {
    case pause = 0
    case proceed = 1
    case rollBack = 2
  }

  /// Tasks replaced at the same time; 0 is all at once.
  public var parallelism: Int
  public var delay: Duration
  /// A task that fails within this time after it became healthy counts as a failure of the update.
  public var monitor: Duration
  public var failureAction: FailureAction
  /// Failures tolerated, in thousandths of the tasks.
  public var maximumFailurePermille: Int
  public var order: Order
  /// The stack file itself says `order: stop-first`, which is also the default.
  public var isStopFirstWritten = false

  public init(
    parallelism: Int = 1, delay: Duration = .zero, monitor: Duration = .seconds(5),
    failureAction: FailureAction = .pause, maximumFailurePermille: Int = 0, order: Order = .stopFirst
  ) {
    self.parallelism = parallelism
    self.delay = delay
    self.monitor = monitor
    self.failureAction = failureAction
    self.maximumFailurePermille = maximumFailurePermille
    self.order = order
  }

  /// How many tasks may be missing while they are replaced.
  public var replaceable: Int {
    switch order {
    case .startFirst: 0
    case .stopFirst: parallelism == 0 ? .max : parallelism
    }
  }

  /// Docker Swarm's defaults (`docker service create --help`).
  public static let update = UpdatePolicy()
  public static let rollback = UpdatePolicy()
}
