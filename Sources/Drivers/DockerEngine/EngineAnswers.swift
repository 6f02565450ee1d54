internal import Cluster
package import Support
internal import Timing

/// The parts of the engine's responses that the driver reads. The keys are those of the Engine API.
/// A field is required only if no default for it is safe.

struct VersionAnswer: Decodable {
  let newest: String
  let oldest: String?

  enum CodingKeys: String, CodingKey {
    case newest = "ApiVersion"
    case oldest = "MinAPIVersion"
  }
}

struct MessageAnswer: Decodable {
  let message: String
}

/// An item of the answer to `GET /containers/json`.
package struct ContainerSummary: Decodable, Hashable, Sendable {
  package let id: String
  /// Each name begins with a slash.
  @DefaultEmpty var names: [String]
  package let state: String
  /// The status for people, such as `Up 3 minutes (healthy)`.
  @DefaultEmpty package var status: String
  @DefaultEmpty package var labels: [String: String]
  let hostConfig: ContainerDetails.HostConfig?
  let networkSettings: ContainerDetails.NetworkSettings?
  let mounts: [MountPoint]?

  struct MountPoint: Decodable, Hashable, Sendable {
    let name: String?
    let source: String?
    @DefaultEmpty var target: String
    let isWritable: Bool?

    enum CodingKeys: String, CodingKey {
      case name = "Name"
      case source = "Source"
      case target = "Destination"
      case isWritable = "RW"
    }
  }

  enum CodingKeys: String, CodingKey {
    case id = "Id"
    case names = "Names"
    case state = "State"
    case status = "Status"
    case labels = "Labels"
    case hostConfig = "HostConfig"
    case networkSettings = "NetworkSettings"
    case mounts = "Mounts"
  }

  /// A manual copy has the labels, but not the name.
  var isOfTask: Bool { names.contains("/" + Labels.containerName(labels)) }

  var isRunning: Bool { ["running", "paused", "restarting"].contains(state) }

  /// The state and health from the container list, used to detect changes.
  var condition: String {
    let health = status.lastIndex(of: "(").map { String(status[$0...]) } ?? ""
    return state == "running" ? state + health : state
  }

  private var health: ContainerObservation.Health {
    if status.hasSuffix("(healthy)") { return .healthy }
    if status.hasSuffix("(unhealthy)") { return .unhealthy }
    return status.hasSuffix("(health: starting)") ? .starting : .unchecked
  }

  /// An observation from the list alone, for a container that is not inspected. It lacks the start time
  /// and the last output.
  func outline(_ task: TaskID) -> ContainerObservation {
    let condition: ContainerObservation.Condition =
      switch state {
      case "created": .created
      case "running", "paused", "restarting": .running
      default:
        .exited(
          code: status.hasPrefix("Exited (0)") ? 0 : 1, outOfMemory: false,
          message: "the engine does not say why it ended")
      }
    var observation = ContainerObservation(
      task: task, identity: Labels.identity(labels), name: Labels.containerName(labels), container: id,
      condition: condition, health: health)
    observation.sharedMounts = Labels.sharedMounts(in: labels)
    if condition == .running { observation.address = networkSettings?.address(in: hostConfig?.networkMode) }
    return observation
  }
}

/// The answer to `GET /networks`, and to `GET /networks/{id}`.
package struct NetworkSummary: Decodable, Sendable {
  let id: String
  let name: String
  /// The time of creation, in RFC 3339 with nanoseconds.
  @DefaultEmpty var created: String
  let scope: String?
  let isAttachable: Bool?
  @DefaultEmpty var labels: [String: String]

  enum CodingKeys: String, CodingKey {
    case id = "Id"
    case name = "Name"
    case created = "Created"
    case scope = "Scope"
    case isAttachable = "Attachable"
    case labels = "Labels"
  }
}

/// The answer to `GET /containers/{id}/json`.
package struct ContainerDetails: Decodable, Sendable {
  package let id: String
  /// The name begins with a slash.
  @DefaultEmpty var name: String
  /// The time of creation, in RFC 3339 with nanoseconds.
  @DefaultEmpty var created: String
  package let state: State
  package let config: Config
  let hostConfig: HostConfig?
  package let networkSettings: NetworkSettings?
  let mounts: [ContainerSummary.MountPoint]?
  /// The commands that run in the container, the engine's own health check included.
  let executions: [String]?

  package struct State: Decodable, Sendable {
    package let status: String
    /// The process ID; 0 unless the container runs.
    package let process: Int?
    private let reportedExitCode: Int?
    @DefaultEmpty var isOutOfMemory: Bool
    @DefaultEmpty var error: String
    /// The time of the start, in RFC 3339 with nanoseconds.
    @DefaultEmpty package var startedAt: String
    let finishedAt: String?
    let health: Health?

    /// An end without a code is not taken for success.
    var exitCode: Int { reportedExitCode ?? 1 }

    struct Health: Decodable, Sendable {
      let status: String?
      /// The last few, the newest last.
      let checks: [Check]?
      /// The checks that have failed since the last one passed.
      let failures: Int?

      enum CodingKeys: String, CodingKey {
        case status = "Status"
        case checks = "Log"
        case failures = "FailingStreak"
      }
    }

    struct Check: Decodable, Sendable {
      let exitCode: Int?
      let output: String?
      /// The check's start, in RFC 3339 with nanoseconds.
      let start: String?

      enum CodingKeys: String, CodingKey {
        case start = "Start"
        case exitCode = "ExitCode"
        case output = "Output"
      }
    }

    enum CodingKeys: String, CodingKey {
      case status = "Status"
      case process = "Pid"
      case reportedExitCode = "ExitCode"
      case isOutOfMemory = "OOMKilled"
      case error = "Error"
      case startedAt = "StartedAt"
      case finishedAt = "FinishedAt"
      case health = "Health"
    }
  }

  package struct Config: Decodable, Sendable {
    package let labels: [String: String]?
    let image: String?
    let environment: [String]?
    @DefaultEmpty var hasTerminal: Bool
    let stopTimeoutSeconds: Int?
    /// The engine has merged this check with the image's.
    let healthcheck: CheckSettings?
    let shell: [String]?

    enum CodingKeys: String, CodingKey {
      case labels = "Labels"
      case image = "Image"
      case environment = "Env"
      case hasTerminal = "Tty"
      case stopTimeoutSeconds = "StopTimeout"
      case healthcheck = "Healthcheck"
      case shell = "Shell"
    }

    /// The health check's command as the engine builds it (moby, `daemon/health.go`); nil without a check.
    var checkCommand: [String]? {
      guard let test = healthcheck?.test, test.count > 1 else { return nil }
      let arguments = Array(test.dropFirst())
      switch test[0] {
      case "CMD": return arguments
      case "CMD-SHELL":
        guard let shell, !shell.isEmpty else { return ["/bin/sh", "-c"] + arguments }
        return shell + arguments
      default: return nil
      }
    }
  }

  /// Times are in nanoseconds. A value that is missing or 0 stands for Docker's default.
  struct CheckSettings: Decodable, Sendable {
    var interval: Int64?
    var timeout: Int64?
    var retries: Int64?
    var test: [String]?
    var startPeriod: Int64?

    enum CodingKeys: String, CodingKey {
      case startPeriod = "StartPeriod"
      case test = "Test"
      case interval = "Interval"
      case timeout = "Timeout"
      case retries = "Retries"
    }

    var rules: ContainerObservation.CheckRules {
      var rules = ContainerObservation.CheckRules()
      if let interval, interval > 0 { rules.interval = Duration(nanoseconds: interval) }
      if let retries, retries > 0 { rules.retries = Int(retries) }
      if let startPeriod, startPeriod > 0 { rules.startPeriod = Duration(nanoseconds: startPeriod) }
      return rules
    }

    /// The limit of one check. It is at most a day, so that an image's absurd value cannot overflow.
    var timeLimit: Duration {
      guard let timeout, timeout > 0 else { return .seconds(30) }
      return min(Duration(nanoseconds: timeout), .seconds(86_400))
    }

    /// The value for `ContainerObservation.checkTime`. It is at most a year, so that an image's absurd values
    /// cannot overflow.
    var checkTime: Duration {
      func value(_ setting: Int64?, default standard: Double) -> Double {
        setting.flatMap { $0 > 0 ? Double($0) : nil } ?? standard
      }
      let round = value(interval, default: 30e9) + value(timeout, default: 30e9)
      return .milliseconds(Int(min(value(retries, default: 3) * round / 1e6, 365 * 86_400e3)))
    }
  }

  struct HostConfig: Decodable, Hashable, Sendable {
    let networkMode: String?
    /// The mounts that the container was created with; the container list lacks them.
    let mounts: [RequestedMount]?
    /// The temporary file systems, by path.
    let temporaryFilesystems: [String: String]?

    struct RequestedMount: Decodable, Hashable, Sendable {
      let source: String?
      enum CodingKeys: String, CodingKey { case source = "Source" }
    }

    enum CodingKeys: String, CodingKey {
      case networkMode = "NetworkMode"
      case mounts = "Mounts"
      case temporaryFilesystems = "Tmpfs"
    }
  }

  package struct NetworkSettings: Decodable, Hashable, Sendable {
    package let networks: [String: Endpoint?]?

    package struct Endpoint: Decodable, Hashable, Sendable {
      @DefaultEmpty package var address: String
      enum CodingKeys: String, CodingKey { case address = "IPAddress" }
    }

    enum CodingKeys: String, CodingKey { case networks = "Networks" }

    /// The address in the container's first network, which the node routes to, or else in any other.
    func address(in first: String?) -> String? {
      let networks = (networks ?? [:]).compactMapValues(\.self)
      let own = first.flatMap { networks[$0] }.map { [$0] } ?? []
      let others = networks.sorted { $0.key < $1.key }.map(\.value)
      return (own + others).map(\.address).first { !$0.isEmpty }
    }
  }

  enum CodingKeys: String, CodingKey {
    case id = "Id"
    case name = "Name"
    case created = "Created"
    case state = "State"
    case config = "Config"
    case executions = "ExecIDs"
    case mounts = "Mounts"
    case hostConfig = "HostConfig"
    case networkSettings = "NetworkSettings"
  }

  func label(_ name: String) -> String? { config.labels?[name] }
}

/// A line of `GET /events`
struct EventLine: Decodable {
  let action: String?
  let actor: Actor

  struct Actor: Decodable {
    let id: String
    let attributes: Attributes?

    enum CodingKeys: String, CodingKey {
      case id = "ID"
      case attributes = "Attributes"
    }
  }

  struct Attributes: Decodable {
    let exitCode: String?
  }

  enum CodingKeys: String, CodingKey {
    case action = "Action"
    case actor = "Actor"
  }

  /// A command in the container has succeeded, which nearly always is its health check.
  var isPassedCheck: Bool { action == "exec_die" && actor.attributes?.exitCode == "0" }
}

/// A line of `POST /images/create`: progress, or an error that the HTTP status does not show.
struct PullLine: Decodable {
  private struct Detail: Decodable { let message: String? }

  /// This field is deprecated in API 1.48.
  private let error: String?
  private let errorDetail: Detail?

  var failure: String? { [errorDetail?.message, error].compactMap(\.self).first { !$0.isEmpty } }
}
