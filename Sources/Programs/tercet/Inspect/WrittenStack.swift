import Cluster
import YAMLReader

/// A deployed stack as a stack file. With its variables set, `StackFile` reads the same stack from it.
///
/// A new key of the stack file needs a line in this directory, and a use in the tests' `EveryKey`.
struct WrittenStack {
  let stack: Stack
  let hidden: HiddenValues
  let declarations: Declarations

  /// The image of a service that only gives a database or the purger its networks and aliases.
  private static let replacedImage = "replaced-by-tercet"

  private init(_ stack: Stack, reveals: Bool) {
    self.stack = stack
    hidden = HiddenValues(reveals: reveals)
    declarations = Declarations(of: stack, hidden: hidden)
  }

  /// Returns the file, with the variables that it uses.
  ///
  /// - Parameter reveals: whether the values that a plan hides are written out.
  static func file(of stack: Stack, reveals: Bool) throws -> (text: String, variables: HiddenValues) {
    let written = WrittenStack(stack, reveals: reveals)
    return (try written.root().serialized(), written.hidden)
  }

  private func root() -> YAMLValue {
    var root = Fields()
    root["name"] = .text(stack.name)
    // Swarm's rules would fill an empty value from the environment.
    root["x-variable-rules"] = .text("compose")
    root["services"] = services()
    root["x-databases"] = databases()
    root["x-purger"] = stack.purger.map(fields(of:))?.mapping
    root["x-ingress"] = stack.ingress.map(fields(of:))?.mapping
    root["x-certificates"] = certificates()
    root["networks"] = declarations.networkSection
    root["volumes"] = declarations.volumeSection(addExtensions: addExtensions)
    root["secrets"] = declarations.section(of: .secret)
    root["configs"] = declarations.section(of: .config)
    return root.mapping
  }

  private func services() -> YAMLValue? {
    var services = Fields()
    for service in stack.services {
      services[service.name] = WrittenService(service, in: self).fields().mapping
    }
    let provided = stack.databases.compactMap(\.service) + [stack.purger?.service].compactMap(\.self)
    for service in provided where !service.networks.isEmpty {
      var fields = Fields()
      fields["image"] = .text(Self.replacedImage)
      fields["networks"] = networks(service.networks, aliases: service.aliases)
      services[service.name] = fields.mapping
    }
    // A file needs a service or a database, so an empty stack comes from a file with only swarm-cronjob.
    if let zone = schedulerZone ?? (stack.services.isEmpty && stack.databases.isEmpty ? "UTC" : nil) {
      var fields = Fields()
      fields["image"] = .text("crazymax/swarm-cronjob")
      fields["environment"] = .texts(["TZ=" + zone])
      let name = "swarm-cronjob".unique { services[$0] != nil }
      services[name] = fields.mapping
    }
    return services.optionalMapping
  }

  /// The time zone that a swarm-cronjob service has given the schedules without one of their own.
  private var schedulerZone: String? {
    stack.services.lazy.compactMap { service -> String? in
      guard let zone = service.job?.schedule?.zone, zone != .utc else { return nil }
      return service.labels["swarm.cronjob.schedule"]?.contains("TZ=") == true ? nil : zone.name
    }.first
  }

  /// - Parameter names: full names.
  func networks(_ names: [String], aliases: [NetworkAlias]) -> YAMLValue? {
    guard !aliases.isEmpty else {
      return names == [declarations.defaultNetwork] ? nil : .texts(names.map(declarations.key(forNetwork:)))
    }
    var networks = Fields()
    for name in names {
      var fields = Fields()
      fields["aliases"] = .texts(aliases.filter { $0.network == name }.map(\.name))
      networks[declarations.key(forNetwork: name)] = fields.mapping
    }
    return networks.mapping
  }

  private func fields(of purger: Purger) -> Fields {
    var fields = Fields()
    fields["service"] = .text(purger.service.name)
    fields["cache"] = .text(purger.cache)
    fields["port"] = .number(purger.port)
    fields["sites"] = .texts(purger.sites)
    fields["headers"] = .texts(purger.headers)
    return fields
  }

  private func fields(of ingress: Ingress) -> Fields {
    var placement = Fields()
    placement["constraints"] = .texts(ingress.constraints?.map(\.description))
    var fields = Fields()
    fields["address"] = .texts(ingress.addresses)
    fields["interface"] = .text(ingress.interface)
    fields["propagation_delay"] = .duration(ingress.propagationDelay)
    fields["rate_limit"] = .text(ingress.rateLimit.map { "\($0.count)/\($0.period.text)" })
    fields["placement"] = placement.optionalMapping
    return fields
  }

  private func certificates() -> YAMLValue? {
    var certificates = Fields()
    for certificate in stack.certificates ?? [] {
      var fields = Fields()
      fields["domains"] = .texts(certificate.domains)
      fields["email"] = .text(certificate.email)
      // An empty directory keeps it self-signed.
      fields["directory"] = .text(certificate.directory ?? "")
      fields["authority"] = declarations.reference(to: .config, certificate.authority)
      fields["dns"] = certificate.dns.map {
        challenge($0, hidden.scope(of: certificate.name, certificate.attributes))
      }
      certificates[certificate.name] = fields.mapping
    }
    return certificates.optionalMapping
  }

  private func challenge(_ dns: DNSChallenge, _ values: HiddenValues.Scope) -> YAMLValue {
    var secrets = Fields()
    for secret in dns.secrets { secrets[secret.name] = declarations.reference(to: .secret, secret.value) }
    var fields = Fields()
    fields["provider"] = .text(dns.provider)
    fields["environment"] = values.settings(dns.environment, at: "dns.environment")
    fields["secrets"] = secrets.optionalMapping
    fields["resolvers"] = .texts(dns.resolvers)
    fields["check_propagation"] = dns.checksPropagation ? nil : .literal("false")
    return fields.mapping
  }
}

extension Stack {
  /// One service, with the stack's definitions of the volumes, secrets and configs that it uses.
  func excerpt(with service: Service) -> Stack {
    var stack = Stack(name: name, services: [service])
    let sources = service.template.mounts.map(\.source)
    let used = stack.usedSecrets
    stack.volumes = volumes?.filter { sources.contains($0.source) }
    stack.sharedVolumes = sharedVolumes?.filter { sources.contains($0.source) }
    stack.certificates = certificates?.filter { $0.files(inStack: name).contains(where: used.contains) }
    let needed = stack.usedSecrets
    stack.secrets = secrets?.filter { needed.contains($0.id) }
    return stack
  }
}
