internal import Cluster
internal import Foundation
internal import Manager
internal import NIOHTTP1
internal import StackFile

/// Turns Swarm's `ServiceSpec` into a `Service`. It hands each field to the reader of stack files as a value, so that
/// both ways in have the same checks, defaults and jobs.
struct ServiceTranslation {
  typealias Value = StackFile.Value

  let view: SwarmView
  let name: ServiceName
  private(set) var warnings: [DeployWarning] = []
  /// The warnings that concern the number of replicas.
  private(set) var replicaWarnings: [DeployWarning] = []

  /// The settings that could be read, but would do harm. The caller has to refuse them.
  private(set) var refusals: [String] = []

  /// The top-level definitions that the service refers to, by section and key.
  private var definitions: [String: [String: Value]] = [:]

  init(view: SwarmView, name: ServiceName) {
    self.view = view
    self.name = name
  }

  /// The label that a stack adds by itself.
  var stackLabels: [String] { name.stack == ServiceName.standaloneStack ? [] : [SwarmView.stackLabel] }

  /// - Parameter specification: as `Schema.service` has read it.
  /// - Returns: nil for swarm-cronjob, which is never deployed.
  mutating func read(_ specification: JSON) throws(APIError) -> Service? {
    let root = RequestField(json: specification)
    let task = root["TaskTemplate"]
    guard task["Runtime"].text ?? "container" == "container" else {
      throw task["Runtime"].error("Tercet runs containers only")
    }
    let written = task["ContainerSpec"]["Image"]
    guard let text = written.text else { throw written.error("the service has no image") }
    let image = Self.image(text, writtenAs: root["Labels"][SwarmView.imageLabel].text)

    var deploy = try Self.mode(root["Mode"])
    deploy["labels"] = root["Labels"].removing([SwarmView.stackLabel, SwarmView.imageLabel]).value
    deploy["endpoint_mode"] = root["EndpointSpec"]["Mode"].value
    deploy["update_config"] = Self.policy(root["UpdateConfig"])
    deploy["rollback_config"] = Self.policy(root["RollbackConfig"])
    deploy["restart_policy"] = Self.restartPolicy(task["RestartPolicy"])
    deploy["resources"] = Self.resources(task["Resources"])
    deploy["placement"] = placement(task["Placement"])

    var keys = try container(task["ContainerSpec"])
    keys["image"] = written.scalar(image.name)
    keys["deploy"] = Value(.mapping(deploy), at: "")
    keys["networks"] = try networks(task["Networks"])
    keys["ports"] = Self.ports(root["EndpointSpec"]["Ports"])
    let logging = task["LogDriver"]
    if logging.isGiven {
      keys["logging"] = logging.mapping([
        "driver": logging["Name"].value, "options": logging["Options"].value,
      ])
    }

    defineRouteSecrets(in: root["Labels"])
    guard var service = try parse(Value(.mapping(keys), at: "")) else { return nil }
    // The order may be the schema's default: see `WrittenOrder`.
    service.update.isStopFirstWritten = false
    service.template.imagePin = image.digest.map { ImagePin(digest: $0) }
    keepEarlierSecrets(of: task["ContainerSpec"], in: &service.template)
    return service
  }

  /// A client sends a label as the file has it: with the key of one of the stack's secrets, or the name of an external one.
  private mutating func defineRouteSecrets(in labels: RequestField) {
    let kinds: KeyValuePairs<ServiceLabel, SecretID.Kind> = [
      .routeCertificate: .secret, .routeAuthority: .config, .routePassword: .secret,
      .routeUnavailablePage: .config,
    ]
    let deployed = view.view.state.services[name]?.specification
    for (label, kind) in kinds {
      let field = labels[label.rawValue]
      let keys = (field.text ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
      for key in keys where keys.count <= 2 {
        let own = "\(name.stack)_\(key)"
        var full = view.view.state.secrets[SecretID(kind, own)]?.current == nil ? key : own
        // The file may have given it another name, and a deployer's new secret must not take the place of an admin's.
        if ServiceLabel.routeOptions.contains(label), deployed?.labels[label.rawValue] == field.text {
          full = deployed?.routeOptions?.usedSecrets.first { $0.kind == kind }?.name ?? full
        }
        definitions[kind.rawValue + "s", default: [:]][key] = Self.external(full, at: field)
      }
    }
  }

  private mutating func parse(_ service: Value) throws(APIError) -> Service? {
    var sections = definitions
    sections["services"] = [name.service: service]
    let root = Value(.mapping(sections.mapValues { Value(.mapping($0), at: "") }), at: "")
    func text(_ diagnostic: Diagnostic) -> String {
      let remedy = diagnostic.remedy.map { "; \($0)" } ?? ""
      return (diagnostic.path.isEmpty ? "" : "\(diagnostic.path): ") + diagnostic.message + remedy
    }
    let result: (Stack, [Diagnostic])
    do throws(StackFileError) {
      result = try StackFile.read(root, stackName: name.stack) { path in
        // A schedule's time zone is the only file that a request can name.
        guard path.hasPrefix("/usr/share/zoneinfo/") else { return nil }
        return FileManager.default.contents(atPath: path).map { Array($0) }
      }
    } catch {
      let errors = error.diagnostics.filter { $0.severity == .error }
      throw APIError(.badRequest, errors.map(text).joined(separator: "\n"))
    }
    func warning(_ diagnostic: Diagnostic) -> DeployWarning? {
      diagnostic.kind.map { DeployWarning($0, text(diagnostic)) }
    }
    refusals = result.1.filter { $0.severity == .error }.map(text)
    warnings += result.1.compactMap(warning)
    replicaWarnings = result.1.filter { $0.path == "Mode.Replicated.Replicas" }.compactMap(warning)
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

  private static func mode(_ mode: RequestField) throws(APIError) -> [String: Value] {
    guard mode.json?.members.count ?? 0 <= 1 else { throw mode.error("a service has one mode") }
    if mode["Global"].json != nil { return ["mode": mode.scalar("global")] }
    if mode["GlobalJob"].json != nil { return ["mode": mode.scalar("global-job")] }
    let job = mode["ReplicatedJob"]
    guard job.json != nil else {
      return ["replicas": mode["Replicated"]["Replicas"].value ?? mode.scalar("1")]
    }
    let total = job["TotalCompletions"].json?.whole ?? 1
    guard job["MaxConcurrent"].json?.whole ?? total >= total else {
      throw job["MaxConcurrent"].error("all tasks of a job run at once; set it to the number of replicas")
    }
    return ["mode": mode.scalar("replicated-job"), "replicas": job["TotalCompletions"].scalar(String(total))]
  }

  private static func policy(_ policy: RequestField) -> Value {
    policy.mapping([
      "parallelism": policy["Parallelism"].value, "delay": policy["Delay"].quantity("ns"),
      "monitor": policy["Monitor"].quantity("ns"), "failure_action": policy["FailureAction"].value,
      "max_failure_ratio": policy["MaxFailureRatio"].value, "order": policy["Order"].value,
    ])
  }

  private static func restartPolicy(_ policy: RequestField) -> Value {
    // Swarm's window of 0 has no end, and a stack file's would end at once.
    let window = policy["Window"].isGiven ? policy["Window"].quantity("ns") : nil
    return policy.mapping([
      "condition": policy["Condition"].value, "delay": policy["Delay"].quantity("ns"),
      "max_attempts": policy["MaxAttempts"].value, "window": window,
    ])
  }

  private static func resources(_ resources: RequestField) -> Value {
    func amounts(_ part: RequestField) -> Value {
      part.mapping([
        "cpus": part["NanoCPUs"].quantity("e-9"), "memory": part["MemoryBytes"].value,
        "pids": part["Pids"].value,
      ])
    }
    return resources.mapping([
      "limits": amounts(resources["Limits"]), "reservations": amounts(resources["Reservations"]),
    ])
  }

  private mutating func placement(_ placement: RequestField) -> Value {
    // Clients add the image's platforms by themselves, so they are not an error.
    let architectures = placement["Platforms"].items.map { platform -> String in
      let name = platform["Architecture"].text ?? ""
      return ["amd64": "x86_64", "arm64": "aarch64"][name] ?? name
    }
    for node in view.state.nodes.values where node.description.runsContainers && !architectures.isEmpty {
      guard !architectures.contains(node.description.architecture) else { continue }
      warnings.append(
        DeployWarning(
          .taskMayWait,
          "\(placement["Platforms"].path) has no effect, and node \(node.name) has another architecture; "
            + "add a constraint on node.platform.arch"))
    }
    let preferences = placement["Preferences"].items.map { item -> Value? in
      item.mapping(["spread": item["Spread"]["SpreadDescriptor"].value])
    }
    return placement.mapping([
      "constraints": placement["Constraints"].value,
      "preferences": placement["Preferences"].list(preferences),
      "max_replicas_per_node": placement["MaxReplicas"].value,
    ])
  }

  // MARK: Networks and ports

  private mutating func networks(_ attachments: RequestField) throws(APIError) -> Value {
    var networks: [String: Value] = [:]
    for attachment in attachments.items {
      let field = attachment["Target"]
      guard let target = field.text else { throw field.error("it is empty") }
      let known = view.network(target)
      // As in a stack file, a name needs no earlier creation.
      guard known != nil || !SwarmView.isID(target) else {
        throw APIError(.notFound, "network \(target) not found")
      }
      let network = known ?? target
      let definition =
        view.isInternal(network: network)
        ? field.mapping(["name": field.scalar(network), "internal": field.scalar("true")])
        : Self.external(network, at: field)
      let key = define(definition, in: "networks", as: network)
      networks[key] = attachment.mapping(["aliases": attachment["Aliases"].value])
    }
    return Value(.mapping(networks), at: attachments.path)
  }

  private static func ports(_ ports: RequestField) -> Value {
    ports.list(
      ports.items.map { port -> Value? in
        port.mapping([
          "target": port["TargetPort"].value ?? port["TargetPort"].scalar("0"),
          "published": port["PublishedPort"].value, "protocol": port["Protocol"].value,
          "mode": port["PublishMode"].value,
        ])
      })
  }

  static func external(_ name: String, at field: RequestField) -> Value {
    field.mapping(["name": field.scalar(name), "external": field.scalar("true")])
  }

  /// Adds a top-level definition and returns its key. The quotes keep the name from being read as an `x-` key.
  mutating func define(_ definition: Value, in section: String, as name: String) -> String {
    let key = "'\(name)'"
    definitions[section, default: [:]][key] = definition
    return key
  }
}
