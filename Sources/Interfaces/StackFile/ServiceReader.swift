internal import Cluster
internal import Timing

/// Reads one service. Container settings are read in `ServiceReader+Container`.
struct ServiceReader {
  let stackName: String
  let name: String
  let definitions: StackReader.Definitions

  func read(_ element: Element) -> Service? {
    guard let record = Record(element, ServiceKeys.service) else { return nil }
    let image = record["image"]
    if image == nil, record["build"] == nil {
      element.error("the service has no image", remedy: "name one in `image`, or its source in `build`")
    }
    var template = TaskTemplate(
      image: image.map { $0.nonEmptyText() ?? "" } ?? ImageName.ofBuild(stack: stackName, service: name))
    if !template.image.isEmpty, let problem = ImageReferenceRules.problem(with: template.image) {
      image?.error("`\(template.image)` is not an image reference: \(problem)")
    }
    readContainer(record, into: &template)
    template.secrets = SecretMountReader(definitions: definitions.secrets).read(
      record, beside: template.mounts)
    var service = Service(name: name, template: template)
    service.replicaOrigin = .unstated
    if let restart = record["restart"] { readRestart(restart, into: &service.restart) }
    if let deploy = record["deploy"] { DeployReader.read(deploy, into: &service) }
    // Compose would leave it exited, and Swarm would repeat its work for ever.
    let isRestartUnset = record["restart"].map { $0.quietText == "" } ?? true
    if isRestartUnset, record["deploy"] == nil, !service.isServer {
      service.restart.isUnstated = true
    }
    // `tercet inspect` writes this key where it needs a `deploy` that the operator's file lacks, as after a scale.
    if element.child("x-restart-unstated")?.bool() ?? false { service.restart.isUnstated = true }
    service.endpoint = EndpointReader(service: name, networks: definitions.networks).read(
      record, joined: template.networks)
    if service.labels.contains(where: RouteReader.reads) {
      RouteReader(of: element).read(into: &service, definitions.secrets)
    }
    guard element.expands(by: Self.expandedBytes(of: service)) else { return nil }
    checkPlaceholders(record, service)
    return service
  }

  /// Swarm ignores Compose's `restart: "no"`, so a server may have that line without its author noticing.
  static func checkFailover(of field: Field, in stack: Stack) {
    guard let service = stack.services.first(where: { $0.name == field.key }) else { return }
    guard service.restart.condition == .none, service.job == nil, service.isServer else { return }
    field.keyElement.warning(
      .asWritten,
      "the service is never restarted, so it is not replaced when it exits or is unhealthy",
      remedy: "for a server, set deploy.restart_policy.condition to `any`")
  }

  /// Under Swarm, a long delay makes a program that exits run periodically.
  static func checkRestartDelay(of field: Field, in stack: Stack) {
    guard let service = stack.services.first(where: { $0.name == field.key }),
      case let policy = service.restart,
      policy.condition != .none, policy.delay > max(policy.window, .seconds(60)),
      let place = field.value.value("deploy")?.value("restart_policy")?.fields()?.first(where: {
        $0.key == "delay"
      })
    else { return }
    let message =
      "the delay is not a schedule: a task restarts at once after its first exit, or if it has run for `window`"
    let remedy = "to run it on a schedule, use the label `swarm.cronjob.schedule`"
    if policy.condition == .any, service.job == nil, !service.isServer {
      place.keyElement.refuse(message, remedy: remedy + "; otherwise write a delay of at most 60s")
    } else {
      place.keyElement.warning(.asWritten, message, remedy: remedy)
    }
  }

  /// The full names of the service's networks, and its ranges of ports at about their size in a request.
  private static func expandedBytes(of service: Service) -> Int {
    let networks = service.template.networks + (service.endpoint?.aliases.map(\.network) ?? [])
    return networks.reduce(64 * service.template.ports.count) { $0 + $1.utf8.count }
  }

  /// Reads Compose's `restart` as a `deploy.restart_policy`.
  private func readRestart(_ element: Element, into policy: inout RestartPolicy) {
    guard let text = element.optionalText() else { return }
    let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
    switch parts.first {
    case "no": policy.condition = .none
    case "always", "unless-stopped": policy.condition = .any
    case "on-failure":
      policy.condition = .onFailure
      guard parts.count == 2 else { return }
      guard let attempts = Int(parts[1]), attempts >= 0 else {
        element.error("`\(parts[1])` is not a number of attempts")
        return
      }
      policy.maximumAttempts = attempts
    default:
      element.error("`\(text)` is not one of `no`, `always`, `unless-stopped`, `on-failure`, `on-failure:3`")
    }
  }
}
