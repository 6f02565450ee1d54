internal import Support

/// Request bodies. The keys are those of the Engine API. Nil values are omitted, so that the engine's or the
/// image's defaults apply.

/// The body of `POST /containers/create`.
package struct ContainerBody: Encodable {
  var image: String
  var hostname: String?
  var user: String?
  var workingDirectory: String?
  var environment: [String]
  var command: [String]?
  var entrypoint: [String]?
  var labels: [String: String]
  var stopSignal: String?
  var stopTimeoutSeconds: Int
  var healthcheck: HealthcheckBody?
  var exposedPorts: [String: Empty]
  var hostConfig: HostConfigBody
  var networking: NetworkingBody
  var hasTerminal: Bool?
  var keepsInputOpen: Bool?
  /// The input ends when the attached client closes it.
  var closesInput: Bool?

  struct Empty: Encodable {}

  enum CodingKeys: String, CodingKey {
    case image = "Image"
    case hostname = "Hostname"
    case user = "User"
    case workingDirectory = "WorkingDir"
    case environment = "Env"
    case command = "Cmd"
    case entrypoint = "Entrypoint"
    case labels = "Labels"
    case stopSignal = "StopSignal"
    case stopTimeoutSeconds = "StopTimeout"
    case healthcheck = "Healthcheck"
    case exposedPorts = "ExposedPorts"
    case hostConfig = "HostConfig"
    case networking = "NetworkingConfig"
    case hasTerminal = "Tty"
    case keepsInputOpen = "OpenStdin"
    case closesInput = "StdinOnce"
  }
}

/// A health check, with durations in nanoseconds; zero leaves the image's own.
struct HealthcheckBody: Encodable {
  var test: [String]
  var interval: Int64
  var timeout: Int64
  var startPeriod: Int64
  /// From Docker 27 on, checks in the start period run every 5 s unless this is set, however short the interval.
  var startInterval: Int64?
  var retries: Int

  enum CodingKeys: String, CodingKey {
    case test = "Test"
    case interval = "Interval"
    case timeout = "Timeout"
    case startPeriod = "StartPeriod"
    case startInterval = "StartInterval"
    case retries = "Retries"
  }
}

struct HostConfigBody: Encodable {
  var networkMode: String?
  var mounts: [MountBody]
  var portBindings: [String: [PortBindingBody]]
  var restartPolicy = RestartPolicyBody()
  var memory: Int64?
  var nanoCPUs: Int64?
  var processes: Int64?
  var runsInit: Bool?
  var isReadOnly: Bool
  var temporaryFilesystems: [String: String]
  var addedCapabilities: [String]
  var droppedCapabilities: [String]
  var sysctls: [String: String]
  var ulimits: [UlimitBody]
  var extraHosts: [String]
  var nameServers: [String]
  var logging: LoggingBody?
  var sharedMemory: Int64?
  var securityOptions: [String]
  var searchDomains: [String]?
  var resolverOptions: [String]?
  var addedGroups: [String]?
  var outOfMemoryScore: Int?
  var cpuShares: Int?

  enum CodingKeys: String, CodingKey {
    case networkMode = "NetworkMode"
    case mounts = "Mounts"
    case portBindings = "PortBindings"
    case restartPolicy = "RestartPolicy"
    case memory = "Memory"
    case nanoCPUs = "NanoCpus"
    case processes = "PidsLimit"
    case runsInit = "Init"
    case isReadOnly = "ReadonlyRootfs"
    case temporaryFilesystems = "Tmpfs"
    case addedCapabilities = "CapAdd"
    case droppedCapabilities = "CapDrop"
    case sysctls = "Sysctls"
    case ulimits = "Ulimits"
    case extraHosts = "ExtraHosts"
    case nameServers = "Dns"
    case logging = "LogConfig"
    case sharedMemory = "ShmSize"
    case securityOptions = "SecurityOpt"
    case searchDomains = "DnsSearch"
    case resolverOptions = "DnsOptions"
    case addedGroups = "GroupAdd"
    case outOfMemoryScore = "OomScoreAdj"
    case cpuShares = "CpuShares"
  }
}

/// The engine restarts nothing: Tercet replaces a container that ended.
struct RestartPolicyBody: Encodable {
  var name = "no"
  enum CodingKeys: String, CodingKey { case name = "Name" }
}

struct MountBody: Encodable {
  var type: String
  var source: String?
  var target: String
  var isReadOnly: Bool
  var volume: VolumeBody?
  var bind: [String: String]?
  var temporary: [String: Int64]?

  /// How to make the volume when the node has none of its name.
  struct VolumeBody: Encodable {
    var labels: [String: String]
    var driver: DriverBody?
    var skipsCopy: Bool?
    enum CodingKeys: String, CodingKey {
      case labels = "Labels"
      case driver = "DriverConfig"
      case skipsCopy = "NoCopy"
    }
  }

  struct DriverBody: Encodable {
    var name: String
    var options: [String: String]
    enum CodingKeys: String, CodingKey {
      case name = "Name"
      case options = "Options"
    }
  }

  enum CodingKeys: String, CodingKey {
    case type = "Type"
    case source = "Source"
    case target = "Target"
    case isReadOnly = "ReadOnly"
    case volume = "VolumeOptions"
    case bind = "BindOptions"
    case temporary = "TmpfsOptions"
  }
}

struct PortBindingBody: Encodable, Hashable {
  var port: String
  var address: String?
  enum CodingKeys: String, CodingKey {
    case port = "HostPort"
    case address = "HostIp"
  }
}

struct UlimitBody: Encodable {
  var name: String
  var soft: Int64
  var hard: Int64
  enum CodingKeys: String, CodingKey {
    case name = "Name"
    case soft = "Soft"
    case hard = "Hard"
  }
}

struct LoggingBody: Codable, Equatable {
  var driver: String
  @DefaultEmpty var options: [String: String]
  enum CodingKeys: String, CodingKey {
    case driver = "Type"
    case options = "Config"
  }
}

struct NetworkingBody: Encodable {
  var endpoints: [String: EndpointBody]
  enum CodingKeys: String, CodingKey { case endpoints = "EndpointsConfig" }
}

struct EndpointBody: Encodable {
  var aliases: [String]
  var addressing: [String: String]?

  enum CodingKeys: String, CodingKey {
    case aliases = "Aliases"
    case addressing = "IPAMConfig"
  }
}

/// The body of `POST /networks/create`.
struct NetworkBody: Encodable {
  var name: String
  var driver = "bridge"
  var refusesDuplicate = true
  var labels: [String: String]
  var addressing: [String: [[String: String]]]?
  var options: [String: String]?

  enum CodingKeys: String, CodingKey {
    case name = "Name"
    case driver = "Driver"
    case refusesDuplicate = "CheckDuplicate"
    case addressing = "IPAM"
    case options = "Options"
    case labels = "Labels"
  }
}

/// The body of `POST /networks/{id}/connect`.
struct ConnectBody: Encodable {
  var container: String
  var endpoint: EndpointBody

  enum CodingKeys: String, CodingKey {
    case container = "Container"
    case endpoint = "EndpointConfig"
  }
}
