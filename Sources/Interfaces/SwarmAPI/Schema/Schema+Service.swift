// The types of moby's `api/types/swarm` and `api/types/mount`, with the defaults of `daemon/cluster/convert`.

extension Schema {
  static let service = object([
    Member("Name", .text), Member("Labels", .map).or(JSON([:])), Member("TaskTemplate", task),
    Member("Mode", mode), Member("UpdateConfig", updatePolicy), Member("RollbackConfig", updatePolicy),
    // The place before API 1.25.
    Member("Networks", attachments),
    Member("EndpointSpec", .object([Member("Mode", .text).or("vip"), Member("Ports", .list(port))])),
  ])

  static let task = object([
    Member("ContainerSpec", container), Member("Resources", resources),
    Member("RestartPolicy", restartPolicy),
    Member("Placement", placement), Member("Networks", attachments), Member("LogDriver", driver),
    Member("ForceUpdate", .integer).or(0), Member("Runtime", .text).or("container"),
    .refused("PluginSpec", "Tercet runs containers only"),
    .refused("NetworkAttachmentSpec", "Tercet runs containers only"),
  ])

  static let texts = list(.text)
  private static let driver = object([Member("Name", .text), Member("Options", .map)])

  // MARK: The service

  private static let mode = object([
    Member("Replicated", .object([Member("Replicas", .integer).pointer.or(1)])),
    Member("Global", .object([])),
    Member(
      "ReplicatedJob",
      .object([Member("MaxConcurrent", .integer).pointer, Member("TotalCompletions", .integer).pointer])),
    Member("GlobalJob", .object([])),
  ])

  private static let updatePolicy = object([
    Member("Parallelism", .integer).or(0), Member("Delay", .integer),
    Member("FailureAction", .text).or("pause"),
    Member("Monitor", .integer), Member("MaxFailureRatio", .ratio).or(0),
    Member("Order", .text).or("stop-first"),
  ])

  private static let port = object([
    Member("Name", .text).withoutEffect(), Member("Protocol", .text).or("tcp"),
    Member("TargetPort", .integer),
    Member("PublishedPort", .integer), Member("PublishMode", .text).or("ingress"),
  ])

  // MARK: Tasks

  private static let attachments = list(
    .object([
      Member("Target", .text), Member("Aliases", texts),
      Member("DriverOpts", .map).withoutEffect("all networks share the cluster network"),
    ]))

  private static let resources = object([
    Member(
      "Limits",
      .object([Member("NanoCPUs", .integer), Member("MemoryBytes", .integer), Member("Pids", .integer)])),
    Member(
      "Reservations",
      .object([
        Member("NanoCPUs", .integer), Member("MemoryBytes", .integer),
        .refused("GenericResources", "place the service with a label of the node and a constraint"),
      ])),
    Member.refused("SwapBytes").pointer, Member.refused("MemorySwappiness").pointer,
  ])

  private static let restartPolicy = object([
    Member("Condition", .text).or("any"), Member("Delay", .integer).pointer,
    Member("MaxAttempts", .integer).or(0),
    Member("Window", .integer).pointer,
  ])

  private static let placement = object([
    Member("Constraints", texts), Member("MaxReplicas", .integer),
    Member("Preferences", .list(.object([Member("Spread", .object([Member("SpreadDescriptor", .text)]))]))),
    Member("Platforms", .list(.object([Member("Architecture", .text), Member("OS", .text)]))).withoutEffect(),
  ])

  // MARK: Containers

  private static let container = object([
    Member("Image", .text), Member("Labels", .map), Member("Command", texts), Member("Args", texts),
    Member("Hostname", .text), Member("Env", texts), Member("Dir", .text), Member("User", .text),
    Member("Groups", texts), Member("Privileges", privileges), Member("Init", .flag).pointer,
    Member("StopSignal", .text), Member("TTY", .flag), Member("OpenStdin", .flag), Member("ReadOnly", .flag),
    Member("Mounts", .list(mount)), Member("StopGracePeriod", .integer).pointer,
    Member("Healthcheck", healthcheck),
    Member("Hosts", texts), Member("DNSConfig", resolver), Member("Secrets", references(to: "Secret")),
    Member("Configs", references(to: "Config")), Member("Isolation", .text).or("default"),
    Member("Sysctls", .map),
    Member("CapabilityAdd", texts), Member("CapabilityDrop", texts), Member("Ulimits", .list(ulimit)),
    Member("OomScoreAdj", .integer),
  ])

  private static let privileges = object([
    Member.refused("CredentialSpec", "it is for Windows, and nodes run Linux").or(JSON.null),
    Member.refused("SELinuxContext", securityRemedy).or(JSON.null), .refused("Seccomp", securityRemedy),
    .refused("AppArmor", securityRemedy), Member("NoNewPrivileges", .flag).pointer,
  ])

  private static let securityRemedy = "write `security_opt` in a stack file and use `tercet deploy`"

  private static let healthcheck = object([
    Member("Test", texts), Member("Interval", .integer), Member("Timeout", .integer),
    Member("StartPeriod", .integer), Member("Retries", .integer),
    Member("StartInterval", .integer).withoutEffect("checks during the start period run at `Interval`"),
  ])

  private static let resolver = object([
    Member("Nameservers", texts), Member("Search", texts), Member("Options", texts),
  ])

  private static let ulimit = object([
    Member("Name", .text), Member("Soft", .integer).or(0), Member("Hard", .integer).or(0),
  ])

  private static let mount = object([
    Member("Type", .text).or("bind"), Member("Source", .text), Member("Target", .text),
    Member("ReadOnly", .flag),
    Member("Consistency", .text).withoutEffect(),
    Member("BindOptions", .object([Member("Propagation", .text)])),
    Member(
      "VolumeOptions",
      .object([
        Member("NoCopy", .flag), Member("Labels", .map), Member("DriverConfig", driver),
        .refused("Subpath", "give the service its own volume"),
      ])),
    Member("TmpfsOptions", .object([Member("SizeBytes", .integer), Member("Mode", .integer)])),
  ])

  private static func references(to kind: String) -> Schema {
    let file = object([
      Member("Name", .text), Member("UID", .text).or("0"), Member("GID", .text).or("0"),
      Member("Mode", .integer).pointer.or(0o444),
    ])
    return list(
      .object([
        Member("File", file), Member(kind + "ID", .text), Member(kind + "Name", .text),
        Member.refused("Runtime", "it can only be mounted as a file").pointer,
      ]))
  }
}
