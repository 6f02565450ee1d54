internal import Cluster
internal import Timing

/// Reads the top level of a stack file.
struct StackReader {
  let stackName: String
  let reading: Reading
  var readsBuilds = false
  /// The inactive services: see `StackFile.Contents.inactiveServices`.
  var inactiveServices: [String: [String]] = [:]

  private static let keys = Keys(
    known: [
      "version", "name", "services", "networks", "volumes", "secrets", "configs", "x-databases", "x-purger",
      "x-ingress",
      "x-certificates", "x-variable-rules",
    ],
    unsupported: [
      "include": "name each file with -c, or deploy the output of `docker compose config`",
      "models": "run the model's server as a service",
    ])

  func read(_ root: Element) -> StackFile.Contents {
    if stackName.isEmpty {
      root.error("the stack has no name", remedy: "add `name:` to the file, or name it with --stack")
    } else if !isValidName(stackName) {
      root.error(
        "`\(stackName)` is not a valid stack name",
        remedy:
          "use 1 to 63 letters, digits, `-`, `_` or `.`, the first a letter or digit, or name it with --stack"
      )
    }
    guard let record = Record(root, Self.keys) else { return .init(stack: Stack(name: stackName)) }
    if let name = record["name"]?.text(), name != stackName {
      record.keyElement("name")?.warning(
        .withoutEffect, "the key has no effect: the stack is deployed as `\(stackName)`")
    }
    let certificates = CertificateReader(record, stackName: stackName)
    var secrets = SecretDefinitions(record, stackName: stackName)
    certificates.provide(to: &secrets)
    let surroundings = Definitions(
      networks: NetworkDefinitions(record["networks"], stackName: stackName),
      volumes: VolumeDefinitions(record["volumes"], stackName: stackName),
      secrets: secrets)
    let services = read(record["services"], readService(surroundings))
    let databases = read(record["x-databases"]) {
      DatabaseReader.read($0, services: services.map(\.value), secrets: surroundings.secrets)
    }
    var purger: Purger?
    if let key = record.keyElement("x-purger"), let value = record["x-purger"],
      PurgerReader.holdsSettings(value, under: key)
    {
      purger = PurgerReader.read(value, stackName: stackName, services: services.map(\.value))
    }
    if services.isEmpty, databases.isEmpty, !reading.hasErrors {
      let profile = inactiveServices.values.joined().min()
      root.error(
        "the stack has neither services nor databases",
        remedy: profile.map { "activate a profile, as with --profile \($0)" } ?? "add them under `services:`")
    }
    checkPorts(services)
    checkPorts(databases)
    let dependencies = DependencyReader(services.map(\.field))
    var stack = Stack(
      name: stackName,
      services: JobReader.resolve(
        services.map { ($0.field, $0.value) }, awaited: dependencies.awaitedServices),
      databases: databases.map(\.value), purger: purger)
    stack.ingress = IngressReader.read(record, services: stack.services)
    stack.volumes = VolumeBackupReader.read(surroundings.volumes, in: stack, secrets: surroundings.secrets)
    stack.sharedVolumes = SharedVolumeReader(
      definitions: surroundings.volumes, databaseNames: (record["x-databases"]?.fields() ?? []).map(\.key),
      databases: stack.databases
    ).read()
    var hidden: [String] = []
    for service in services {
      BackupReader.checkLabel(of: service.field, in: stack)
      MonitoringLabelCheck.check(service.value, at: service.field)
      hidden += TraefikCheck.check(service.value, at: service.field, in: stack, secrets: surroundings.secrets)
    }
    stack.secrets = surroundings.secrets.definitions
    stack.certificates = certificates.read(secrets, services: stack.services)
    let replaced = stack.providedServices.map(\.name)
    stack.services.removeAll { replaced.contains($0.name) }
    RouteReader.check(services.map(\.field), in: stack)
    ProtectionCheck.check(services.map(\.field), in: stack)
    dependencies.read(into: &stack, inactiveServices: inactiveServices)
    for service in services { ServiceReader.checkRestartDelay(of: service.field, in: stack) }
    for service in services where reading.surroundings.isWholeStack {
      JobReader.checkEvents(of: service.field, in: stack)
      ServiceReader.checkFailover(of: service.field, in: stack)
    }
    let fields = services.map(\.field)
    var contents =
      readsBuilds
      ? BuildReader.read(fields, in: root, of: stack, secrets: secrets, dependencies: dependencies)
      : BuildReader.skip(fields, of: stack)
    contents.servicesHiddenFromTraefik = hidden
    contents.encryptedNetworks = surroundings.networks.encryptedKeys
    return contents
  }

  /// The top-level definitions that services refer to.
  struct Definitions {
    let networks: NetworkDefinitions
    let volumes: VolumeDefinitions
    let secrets: SecretDefinitions
  }

  /// A value with the place of its name.
  private struct Placed<Value> {
    let field: Field
    let value: Value
  }

  private func readService(_ definitions: Definitions) -> (Field) -> Service? {
    { field in
      ServiceReader(stackName: stackName, name: field.key, definitions: definitions).read(field.value)
    }
  }

  private func read<Value>(_ element: Element?, _ readOne: (Field) -> Value?) -> [Placed<Value>] {
    (element?.fields() ?? []).compactMap { field in
      guard !reading.isAbandoned, field.checkName() else { return nil }
      return readOne(field).map { Placed(field: field, value: $0) }
    }
  }

  /// A published port belongs to one service in the cluster, unless all have it as a host port.
  private func checkPorts(_ services: [Placed<Service>]) {
    var owners: [PublishedPort: (name: String, mode: Port.Mode)] = [:]
    for service in services {
      for port in service.value.template.ports where port.published != 0 {
        let published = PublishedPort(number: port.published, transport: port.transport)
        if let owner = owners[published], owner.name != service.field.key,
          owner.mode != .host || port.mode != .host
        {
          service.field.keyElement.error(
            "port \(port.published) is published by `\(owner.name)` already", remedy: "publish another one")
        }
        owners[published] = (service.field.key, port.mode)
      }
    }
  }

  private struct PublishedPort: Hashable {
    let number: Int
    let transport: Port.Transport
  }

  private func checkPorts(_ databases: [Placed<DatabaseSpecification>]) {
    var owners: [Int: String] = [:]
    for database in databases where database.value.port != 0 {
      if let owner = owners[database.value.port] {
        database.field.keyElement.error(
          "port \(database.value.port) belongs to the database `\(owner)` already",
          remedy: "give each database a port of its own")
      }
      owners[database.value.port] = database.field.key
    }
  }
}
