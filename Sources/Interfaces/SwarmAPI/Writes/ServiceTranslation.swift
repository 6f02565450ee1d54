internal import Cluster
internal import Foundation
internal import NIOHTTP1
internal import StackFile

/// Reads Swarm's `ServiceSpec` by rewriting it as a stack file of one service. The stack file reader then
/// gives it the same checks, defaults and jobs as `tercet deploy` does.
struct ServiceTranslation {
  static let keys = "Name Labels TaskTemplate Mode UpdateConfig RollbackConfig Networks EndpointSpec"

  let view: SwarmView
  let name: ServiceName
  /// The service that is updated.
  let stored: Service?
  private(set) var warnings: [String] = []

  /// The top-level definitions that the service refers to, by section and key.
  var definitions: [String: [String: JSON]] = [:]
  /// The targets of secrets that the client has read in a version that is no longer the current one.
  var earlierSecrets: [String] = []

  init(view: SwarmView, name: ServiceName, stored: Service?) {
    self.view = view
    self.name = name
    self.stored = stored
  }

  var masks: Masks { Masks(state: view.state, stored: stored?.template) }

  /// Nil for swarm-cronjob, which is never deployed.
  mutating func read(_ specification: Fields) throws(APIError) -> Service? {
    let task = try specification.object(
      "TaskTemplate",
      known: "ContainerSpec Resources RestartPolicy Placement Networks LogDriver ForceUpdate Runtime")
    guard (try task.text("Runtime") ?? "container") == "container" else {
      throw task.error("Runtime", "Tercet runs containers only")
    }
    let container = try task.object("ContainerSpec", known: Self.containerKeys)
    let endpoint = try specification.object("EndpointSpec", known: "Mode Ports")
    var labels = try specification.dictionary("Labels")
    let image = Self.image(try container.text("Image") ?? "", writtenAs: labels[SwarmView.imageLabel])
    labels[SwarmView.stackLabel] = nil
    labels[SwarmView.imageLabel] = nil

    let policies: JSON = [
      "labels": labels, "endpoint_mode": endpoint.given("Mode"),
      "update_config": try Self.policy("UpdateConfig", of: specification),
      "rollback_config": try Self.policy("RollbackConfig", of: specification),
      "restart_policy": try Self.restartPolicy(of: task), "resources": try Self.resources(of: task),
    ]
    let placement = try self.placement(of: task)
    let deploy = policies.merging(try mode(of: specification)).merging(["placement": placement])
    let networks = try self.networks(of: task["Networks"] == nil ? specification : task)
    let outer: JSON = [
      "image": image.name, "deploy": deploy, "networks": networks, "ports": try Self.ports(of: endpoint),
      "logging": try logging(of: task),
    ]
    let inner = try self.container(container)

    guard var service = try parse(outer.merging(inner)) else { return nil }
    service.template.imagePin = image.digest.map { ImagePin(digest: $0) }
    for (place, mount) in (service.template.secrets ?? []).enumerated() {
      guard earlierSecrets.contains(mount.target) else { continue }
      let known = stored?.template.secrets?.first { $0.id == mount.id && $0.target == mount.target }
      service.template.secrets?[place].version = known?.version
    }
    return service
  }

  private mutating func parse(_ service: JSON) throws(APIError) -> Service? {
    var file: [String: JSON] = definitions.mapValues { JSON.object($0) }
    file["services"] = .object([name.service: service])
    // A schedule's time zone is the only file that a request can name.
    var surroundings = StackFile.Surroundings(readFile: { path in
      guard path.hasPrefix("/usr/share/zoneinfo/") else { return nil }
      return FileManager.default.contents(atPath: path).map { Array($0) }
    })
    surroundings.isWholeStack = false
    let prefix = "services.\(name.service)"
    func text(_ diagnostic: Diagnostic) -> String {
      let isOwn = diagnostic.path.hasPrefix(prefix)
      let key = isOwn ? String(diagnostic.path.dropFirst(prefix.count + 1)) : diagnostic.path
      let remedy = diagnostic.remedy.map { "; \($0)" } ?? ""
      return (key.isEmpty ? "" : "\(key): ") + diagnostic.message + remedy
    }
    let result: (Stack, [Diagnostic])
    do throws(StackFileError) {
      result = try StackFile.parse(
        text: JSON.object(file).stackFileText, fileName: "", stackName: name.stack, surroundings: surroundings
      )
    } catch {
      let errors = error.diagnostics.filter { $0.severity == .error }
      throw APIError(.badRequest, errors.map(text).joined(separator: "\n"))
    }
    warnings += result.1.map(text)
    return result.0.services.first
  }

  /// Clients add `:latest`, and the digest that they have resolved, which becomes the pin. `docker stack deploy`
  /// keeps the file's own text in a label.
  private static func image(_ text: String, writtenAs label: String?) -> (name: String, digest: String?) {
    let image = ImageName(text)
    if let label, ImageName(label).canonical == image.canonical { return (label, nil) }
    guard image.tag != nil, let digest = image.digest else { return (text, nil) }
    let tagged = String(text.prefix { $0 != "@" })
    if let label, ImageName(label).canonical == ImageName(tagged).canonical { return (label, digest) }
    return (tagged, digest)
  }

  // MARK: Mode and policies

  private func mode(of specification: Fields) throws(APIError) -> JSON {
    let mode = try specification.object("Mode", known: "Replicated Global ReplicatedJob GlobalJob")
    guard ["Replicated", "Global", "ReplicatedJob", "GlobalJob"].count(where: { mode[$0] != nil }) <= 1 else {
      throw specification.error("Mode", "a service has one mode")
    }
    // A cron job is shown in a job's mode. Written back, it must not start to run at each update.
    let isScheduled = stored?.job?.runsOnDeploy == false
    if mode["Global"] != nil { return ["mode": "global"] }
    if mode["GlobalJob"] != nil { return ["mode": isScheduled ? "global" : "global-job"] }
    guard mode["ReplicatedJob"] != nil else {
      return ["replicas": try mode.object("Replicated", known: "Replicas")["Replicas"]]
    }
    let job = try mode.object("ReplicatedJob", known: "MaxConcurrent TotalCompletions")
    let concurrent = try job.integer("MaxConcurrent")
    let total = try job.integer("TotalCompletions") ?? concurrent ?? 1
    if isScheduled {
      guard stored?.mode == .replicated(Int(total)) else {
        throw job.error("TotalCompletions", "the label `swarm.cronjob.replicas` sets the tasks of a cron job")
      }
      return ["replicas": 0]
    }
    guard (concurrent ?? total) >= total else {
      throw job.error("MaxConcurrent", "all tasks of a job run at once; set it to the number of replicas")
    }
    return ["mode": "replicated-job", "replicas": total]
  }

  private static func policy(_ key: String, of specification: Fields) throws(APIError) -> JSON {
    let policy = try specification.object(
      key, known: "Parallelism Delay FailureAction Monitor MaxFailureRatio Order")
    return [
      "parallelism": policy["Parallelism"], "delay": try policy.quantity("Delay", unit: "ns"),
      "monitor": try policy.quantity("Monitor", unit: "ns"), "failure_action": policy["FailureAction"],
      "max_failure_ratio": policy["MaxFailureRatio"], "order": policy["Order"],
    ]
  }

  private static func restartPolicy(of task: Fields) throws(APIError) -> JSON {
    let policy = try task.object("RestartPolicy", known: "Condition Delay MaxAttempts Window")
    return [
      "condition": policy.given("Condition"),
      "delay": try policy.quantity("Delay", unit: "ns", keepsZero: true),
      "max_attempts": policy["MaxAttempts"], "window": try policy.quantity("Window", unit: "ns"),
    ]
  }

  private static func resources(of task: Fields) throws(APIError) -> JSON {
    let resources = try task.object("Resources", known: "Limits Reservations")
    let limits = try resources.object("Limits", known: "NanoCPUs MemoryBytes Pids")
    let reservations = try resources.object("Reservations", known: "NanoCPUs MemoryBytes")
    let upper: JSON = [
      "cpus": try limits.quantity("NanoCPUs", unit: "e-9"), "memory": limits["MemoryBytes"],
      "pids": limits["Pids"],
    ]
    let lower: JSON = [
      "cpus": try reservations.quantity("NanoCPUs", unit: "e-9"), "memory": reservations["MemoryBytes"],
    ]
    return ["limits": upper, "reservations": lower]
  }

  private mutating func placement(of task: Fields) throws(APIError) -> JSON {
    let placement = try task.object("Placement", known: "Constraints Preferences MaxReplicas Platforms")
    var preferences: [JSON] = []
    for preference in try placement.objects("Preferences", known: "Spread") {
      let spread = try preference.object("Spread", known: "SpreadDescriptor")
      preferences.append(["spread": spread["SpreadDescriptor"]])
    }
    // Clients add the image's platforms by themselves, so they are not an error.
    var architectures: [String] = []
    for platform in try placement.objects("Platforms", known: "Architecture OS") {
      let name = try platform.text("Architecture") ?? ""
      architectures.append(["amd64": "x86_64", "arm64": "aarch64"][name] ?? name)
    }
    for node in view.state.nodes.values where node.description.runsContainers && !architectures.isEmpty {
      guard !architectures.contains(node.description.architecture) else { continue }
      warnings.append(
        "Placement.Platforms has no effect, and node \(node.name) has another architecture; "
          + "add a constraint on node.platform.arch")
    }
    return [
      "constraints": placement["Constraints"], "preferences": preferences,
      "max_replicas_per_node": placement["MaxReplicas"],
    ]
  }

  // MARK: Networks and ports

  private mutating func networks(of owner: Fields) throws(APIError) -> JSON {
    var networks: [String: JSON] = [:]
    for attachment in try owner.objects("Networks", known: "Target Aliases DriverOpts") {
      guard let target = try attachment.text("Target") else {
        throw attachment.error("Target", "it is empty")
      }
      let known = view.network(target)
      // As in a stack file, a name needs no earlier creation.
      guard known != nil || !SwarmView.isID(target) else {
        throw APIError(.notFound, "network \(target) not found")
      }
      let key = define(["name": known ?? target, "external": true], in: "networks", as: known ?? target)
      networks[key] = ["aliases": attachment["Aliases"], "driver_opts": attachment.given("DriverOpts")]
    }
    return .object(networks)
  }

  private static func ports(of endpoint: Fields) throws(APIError) -> [JSON] {
    try endpoint.objects("Ports", known: "Name Protocol TargetPort PublishedPort PublishMode").map {
      port -> JSON in
      [
        "target": port["TargetPort"], "published": port.given("PublishedPort"), "protocol": port["Protocol"],
        "mode": port["PublishMode"],
      ]
    }
  }

  /// Adds a top-level definition and returns its key. The quotes keep the name from being read as an `x-` key.
  mutating func define(_ definition: JSON, in section: String, as name: String) -> String {
    let key = "'\(name)'"
    definitions[section, default: [:]][key] = definition
    return key
  }
}
