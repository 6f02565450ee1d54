internal import Cluster

/// Warns about Traefik's settings that are limited to a single machine.
enum TraefikCheck {
  /// - Returns: the services whose containers this Traefik would miss in a cluster with several nodes.
  static func check(_ service: Service, at field: Field, in stack: Stack, secrets: SecretDefinitions)
    -> [String]
  {
    let template = service.template
    let words = (template.entrypoint ?? []) + (template.command ?? [])
    // `--certificatesresolvers.NAME.acme.KEY=VALUE`, or TRAEFIK_CERTIFICATESRESOLVERS_NAME_ACME_KEY.
    let settings =
      words.flatMap { $0.split(whereSeparator: \.isWhitespace) }.map { $0.lowercased().assignment }
      + template.environment.map { ($0.name.lowercased().replacing("_", with: "."), $0.value.lowercased()) }
    // Any option of a provider turns it on, whatever its value is.
    let switches = [".docker", ".swarm", ".swarmmode"]
    let enabled = settings.filter { $0.value != "false" || !switches.contains(where: $0.name.hasSuffix) }.map(
      \.name)
    let isLocal = checkProvider(options: enabled, files: configurationFiles(of: template, secrets), at: field)
    checkACME(of: service, options: settings.map(\.name), at: field)
    guard isLocal else { return [] }
    return stack.services.filter { other in
      let isBackend = other.template.labels.contains { $0.name.lowercased().hasPrefix("traefik.http.") }
      return isBackend && other.name != service.name && !runs(other, beside: service)
    }.map(\.name)
  }

  /// Whether each of Traefik's nodes has a task of the backend. A common label or zone may mean one node.
  private static func runs(_ backend: Service, beside traefik: Service) -> Bool {
    let common = backend.placement.constraints.filter(traefik.placement.constraints.contains)
    if backend.mode == .global, common == backend.placement.constraints { return true }
    return common.contains { $0.isEqual && ![.role, .operatingSystem, .architecture].contains($0.attribute) }
  }

  /// The lines of each mounted secret or config that has the name of Traefik's static configuration, without comments.
  private static func configurationFiles(of template: TaskTemplate, _ secrets: SecretDefinitions)
    -> [[String]]
  {
    (template.secrets ?? []).compactMap { mount in
      guard ["/traefik.yml", "/traefik.yaml", "/traefik.toml"].contains(where: mount.target.hasSuffix),
        let content = secrets.definitions?.first(where: { $0.id == mount.id })?.content,
        let text = TextFile.text(of: content.bytes)
      else { return nil }
      return TextFile.lines(of: text).map { line in
        line.prefix { $0 != "#" }.lowercased().filter { !$0.isWhitespace }
      }
    }
  }

  /// The Docker provider asks one engine for its containers.
  /// - Returns: whether Traefik uses only its Docker provider.
  private static func checkProvider(options: [String], files: [[String]], at field: Field) -> Bool {
    let providers = options.compactMap { option in
      ["--providers.", "traefik.providers."].first(where: option.hasPrefix).map { option.dropFirst($0.count) }
    }
    let lines = files.joined()
    let usesDocker =
      providers.contains { $0 == "docker" || $0.hasPrefix("docker.") }
      || lines.contains { $0.hasPrefix("docker:") || $0 == "[providers.docker]" }
    let usesSwarm =
      providers.contains { $0.hasPrefix("swarm") || $0 == "docker.swarmmode" }
      || lines.contains {
        $0.hasPrefix("swarm:") || ["[providers.swarm]", "swarmmode:true", "swarmmode=true"].contains($0)
      }
    guard usesDocker, !usesSwarm else { return false }
    field.keyElement.warning(
      .limitedFailover,
      "Traefik's Docker provider sees only the containers of its own node, and answers 404 for tasks on other nodes",
      remedy:
        "use the Swarm provider (`--providers.swarm`, or `--providers.docker.swarmmode` in Traefik 2) with "
        + "the labels under `deploy.labels`, or replace Traefik with routes (`tercet.route`); see swarm-api.md "
        + "and routes.md in the manual")
    return true
  }

  /// Traefik's replicas share no ACME state.
  private static func checkACME(of service: Service, options: [String], at field: Field) {
    let template = service.template
    let acme = options.filter { $0.contains("certificatesresolvers.") && $0.contains(".acme.") }
    guard !acme.isEmpty else { return }
    let reason: String
    if service.mode != .replicated(1) {
      let reachesOneReplica = acme.contains { $0.contains(".tlschallenge") || $0.contains(".httpchallenge") }
      guard reachesOneReplica else { return }
      reason = "the issuer's challenge may reach a replica that did not place the order"
    } else if template.mounts.contains(where: { !$0.isReadOnly && !$0.source.hasSuffix(".sock") }) {
      reason = "its only replica keeps the certificates on one node"
    } else {
      reason = "its only replica loses the certificates with its container"
    }
    field.keyElement.warning(
      .limitedFailover,
      "Traefik's own ACME will not survive the loss of a zone: \(reason)",
      remedy: "let the cluster order them with `x-certificates`; see certificates.md in the manual")
  }
}
