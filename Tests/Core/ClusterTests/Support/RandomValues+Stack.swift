import Cluster
import Timing

extension RandomValues {
  mutating func stack() -> Stack {
    var stack = Stack(
      name: text(), services: list { $0.service() },
      databases: list { $0.databaseSpecification() })
    stack.purger = optional { $0.purger() }
    stack.ingress = optional { $0.ingress() }
    stack.secrets = optional { [$0.secretDefinition()] }
    stack.images = optional { $0.stackImages() }
    stack.certificates = optional { [$0.certificateSpecification()] }
    stack.volumes = optional { [$0.volumeSpecification()] }
    stack.sharedVolumes = optional { [$0.sharedVolumeSpecification()] }
    stack.isImported = optional { $0.bool() }
    return stack
  }

  mutating func service() -> Service {
    var service = Service(
      name: text(), template: template(), mode: serviceMode(), placement: placement(),
      restart: restartPolicy(), update: updatePolicy(), rollback: updatePolicy(), labels: settings())
    service.endpoint = optional { $0.serviceEndpoint() }
    service.replicaOrigin = optional { $0.raw(3) }
    service.job = optional { $0.job() }
    service.dependencies = optional { [$0.text()] }
    service.updateCommands = optional {
      UpdateCommands(
        before: $0.optional { [$0.text()] }, after: $0.optional { [$0.text(), $0.text()] },
        timeLimit: $0.duration())
    }
    return service
  }

  mutating func serviceMode() -> Service.Mode {
    below(2) == 0 ? .replicated(int()) : .global
  }

  mutating func placement() -> Placement {
    Placement(constraints: list { $0.constraint() }, spread: texts(), maximumPerNode: int())
  }

  mutating func constraint() -> Constraint {
    Constraint(attribute: attribute(), isEqual: bool(), value: text())
  }

  mutating func attribute() -> Constraint.Attribute {
    switch below(8) {
    case 0: .id
    case 1: .hostname
    case 2: .role
    case 3: .zone
    case 4: .operatingSystem
    case 5: .architecture
    case 6: .address
    default: .label(text())
    }
  }

  mutating func restartPolicy() -> RestartPolicy {
    var policy = RestartPolicy(
      condition: raw(3), delay: duration(), maximumAttempts: int(), window: duration())
    policy.isUnstated = optional { _ in true }
    return policy
  }

  mutating func updatePolicy() -> UpdatePolicy {
    var policy = UpdatePolicy(
      parallelism: int(), delay: duration(), monitor: duration(), failureAction: raw(3),
      maximumFailurePermille: int(), order: raw(2))
    policy.isStopFirstWritten = bool()
    return policy
  }

  mutating func template() -> TaskTemplate {
    var template = TaskTemplate(image: text())
    template.imagePin = optional { $0.imagePin() }
    template.entrypoint = optional { $0.texts() }
    template.command = optional { $0.texts() }
    template.environment = settings()
    template.user = optional { $0.text() }
    template.workingDirectory = optional { $0.text() }
    template.hostname = optional { $0.text() }
    template.labels = settings()
    template.mounts = list { $0.mount() }
    template.secrets = optional { [$0.secretMount()] }
    template.networks = texts()
    template.ports = list { $0.port() }
    template.healthcheck = optional { $0.healthcheck() }
    template.stopGracePeriod = duration()
    template.stopSignal = optional { $0.text() }
    template.resources = resources()
    template.runsInit = optional { $0.bool() }
    template.isReadOnly = bool()
    template.temporaryFilesystems = texts()
    template.addedCapabilities = texts()
    template.droppedCapabilities = texts()
    template.sysctls = settings()
    template.ulimits = list { Ulimit(name: $0.text(), soft: $0.int64(), hard: $0.int64()) }
    template.extraHosts = texts()
    template.nameServers = texts()
    template.logging = optional { Logging(driver: $0.text(), options: $0.settings()) }
    template.sharedMemoryBytes = optional { $0.int64() }
    template.securityOptions = texts()
    template.options = optional { $0.containerOptions() }
    return template
  }

  mutating func mount() -> Mount {
    var mount = Mount(kind: mountKind(), source: text(), target: text(), isReadOnly: bool())
    mount.options = optional { $0.mountOptions() }
    mount.isShared = bool()
    return mount
  }

  mutating func mountOptions() -> MountOptions {
    var options = MountOptions()
    options.driver = optional { $0.text() }
    options.labels = settings()
    options.skipsCopy = bool()
    options.propagation = optional { $0.text() }
    options.sizeBytes = int64()
    options.permissions = int()
    return options
  }

  mutating func containerOptions() -> ContainerOptions {
    var options = ContainerOptions()
    options.searchDomains = texts()
    options.resolverOptions = texts()
    options.addedGroups = texts()
    options.hasTerminal = bool()
    options.keepsInputOpen = bool()
    options.outOfMemoryScore = int()
    return options
  }

  mutating func mountKind() -> Mount.Kind {
    switch below(3) {
    case 0: .bind
    case 1: .volume(driverOptions: settings())
    default: .temporary
    }
  }

  mutating func port() -> Port {
    Port(target: int(), published: int(), transport: raw(3), mode: raw(2), address: optional { $0.text() })
  }

  mutating func healthcheck() -> Healthcheck {
    Healthcheck(
      test: texts(), interval: duration(), timeout: duration(), startPeriod: duration(), retries: int())
  }

  mutating func resources() -> Resources {
    Resources(
      limitNanoCPUs: int64(), limitMemoryBytes: int64(), limitProcesses: int64(),
      reservedNanoCPUs: int64(), reservedMemoryBytes: int64())
  }

  mutating func databaseSpecification() -> DatabaseSpecification {
    var database = DatabaseSpecification(
      name: text(), zones: texts(), port: int(), owner: text(), password: text(), parameters: settings(),
      clientNetworks: texts(), relaxAfter: optional { $0.duration() })
    database.clientScope = optional { $0.bool() ? .ownNetworks : .unstated }
    database.profile = optional { _ in .relstorage }
    database.vacuumSchedule = optional { try! Schedule("\($0.below(60)) 3 * * *") }
    database.service = optional { $0.providedService() }
    database.backup = backupSettings()
    database.passwordSecret = optional { $0.text() }
    database.extensions = optional { [DatabaseExtension(name: $0.text(), schema: $0.optional { $0.text() })] }
    database.roles = optional {
      var role = DatabaseRole(name: $0.text(), access: $0.bool() ? .read : .write, password: $0.text())
      role.passwordSecret = $0.optional { $0.text() }
      return [role]
    }
    database.locale = optional { $0.text() }
    database.inheritedNetworks = optional { [$0.text()] }
    database.fileStores = optional { [$0.fileStore()] }
    return database
  }
}
