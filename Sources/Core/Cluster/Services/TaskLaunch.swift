/// A container to create and start, with its networks and volumes. Any of these may exist already.
public struct TaskLaunch: Hashable, Sendable {
  public var task: DesiredTask
  /// The template, with all placeholders filled in.
  public var template: TaskTemplate
  /// The login for the image's registry.
  public var login: RegistryLogin?
  /// Why the node could not get the image. If it is still missing, the launch fails with this, and is recorded so.
  public var imageFailure: FailureText?
  /// The node's networks the container joins, by full name; each is made when missing. The service's name and
  /// the task's hostname resolve on them.
  public var networks: [String]
  /// The cluster's identity: the label by which the node knows its own containers.
  public var cluster: String
  /// The task's interface, or nil for a task that is not on the cluster network.
  public var network: TaskInterface?
  /// The contents of the template's secrets and configs.
  public var secrets: [SecretFileContent] = []
  /// The task must not get another container if this one is removed: see `State.startsOnce`.
  public var startsOnce = false
  /// Nobody waits for it, so on a busy node it yields the CPU to the tasks that serve visitors.
  public var isBackground = false
  /// The node checks these proofs before the container mounts anything.
  public var volumes: [VolumeProof] = []
  /// The mounts that serve the template's shared volumes. The container gets no other generation.
  public var sharedMounts: [SharedMount.ID] = []
  /// The slot's kept volumes that the task may continue with, one for each path: see `inheritedVolumes`.
  public var inheritableVolumes: [AnonymousVolume] = []

  public init(
    task: DesiredTask, template: TaskTemplate, networks: [String], cluster: String,
    network: TaskInterface? = nil
  ) {
    self.network = network
    self.task = task
    self.template = template
    self.networks = networks
    self.cluster = cluster
  }
}

extension TaskLaunch {
  public var imageRequest: ImageRequest { ImageRequest(template.image, pin: template.imagePin, login: login) }
}

extension State {
  /// Whether a service's tasks run to completion, so that starting one again would repeat its work.
  public func startsOnce(_ name: ServiceName) -> Bool { services[name]?.startsOnce == true }

  /// The task's launch, or nil if the task's revision or node is unknown.
  public func launch(of task: DesiredTask, cluster: String) -> TaskLaunch? {
    guard var template = services[task.service]?.template(of: task.revision),
      let node = nodes[task.node]?.description
    else { return nil }
    if task.isOneOff { template = template.withoutTraffic }
    // An update command gets its service's values for placeholders, and so its volumes.
    var subject = task
    subject.service = services.updatedService(of: task.service) ?? task.service
    let labels = services[subject.service]?.specification.labels ?? []
    var launch = TaskLaunch(
      task: task, template: template.filled(for: subject, on: node, serviceLabels: labels),
      networks: template.networks(inStack: task.service.stack), cluster: cluster,
      network: network?.interface(of: task.id))
    launch.template.environment = environment(launch.template.environment, of: task)
    launch.secrets = secrets.files(of: template)
    if launch.secrets.contains(where: \.mount.isTemplate) {
      let values = SecretTemplate(
        placeholders: TemplateContext(task: task, node: node, image: template.image, serviceLabels: labels),
        environment: launch.template.environment, files: launch.secrets)
      for (place, file) in launch.secrets.enumerated() where file.mount.isTemplate {
        launch.secrets[place].content = values.render(file.content)
      }
    }
    launch.volumes = storage.proofs(for: launch.template, on: task.node)
    launch.sharedMounts = template.sharedSources.compactMap { sharedVolumes[$0]?.mountID }
    launch.login = login(forImage: template.image, ofStack: task.service.stack)
    launch.startsOnce = !task.isOneOff && startsOnce(task.service)
    let trigger = workloads.run(of: task)?.trigger
    launch.isBackground = trigger == .schedule || trigger == .outage
    return launch
  }

  /// A task's environment. A job on events also learns its run's trigger and the present holder of the ingress.
  public func environment(_ own: [Setting], of task: DesiredTask) -> [Setting] {
    guard let job = services[task.service]?.specification.job, job.hasEvents else { return own }
    var added = SortedMap<String, String>()
    added["TERCET_JOB_TRIGGER"] = workloads.run(of: task).map { "\($0.trigger)" }
    if let ingress = ingresses[task.service.stack], let holder = ingress.holder, let node = nodes[holder] {
      added["TERCET_INGRESS_NODE"] = node.name
      added["TERCET_INGRESS_ZONE"] = node.zone
      added["TERCET_INGRESS_NODE_ADDRESS"] = node.description.address
      added["TERCET_INGRESS_ADDRESSES"] = ingress.specification.addresses.joined(separator: " ")
      added["TERCET_INGRESS_GENERATION"] = String(ingress.generation)
      for label in node.labels {
        let name = label.name.uppercased().map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" }
        added["TERCET_INGRESS_LABEL_" + String(name)] = label.value
      }
    }
    let settings: [Setting] = added.map { Setting($0.0, $0.1) }
    return (own.filter { !added.has($0.name) } + settings).sortedByName()
  }
}

extension ServiceState {
  /// Whether the service's tasks start only once: see `State.startsOnce`.
  public var startsOnce: Bool { isJob || specification.runsToCompletion }
}
