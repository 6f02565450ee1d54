/// A container to create and start, with its networks and volumes. Any of these may exist already.
public struct TaskLaunch: Hashable, Sendable {
  public var task: Task
  /// With all placeholders filled in.
  public var template: TaskTemplate
  /// For the image's registry.
  public var login: RegistryLogin?
  /// The node's networks the container joins, by full name; each is made when missing. The service's name and
  /// the task's hostname resolve on them.
  public var networks: [String]
  /// The cluster's identity: the label by which the node knows its own containers.
  public var cluster: String
  /// Nil for a task that is not on the cluster network.
  public var network: TaskInterface?
  /// The contents of the template's secrets and configs.
  public var secrets: [SecretFileContent] = []

  public init(
    task: Task, template: TaskTemplate, networks: [String], cluster: String, network: TaskInterface? = nil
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
