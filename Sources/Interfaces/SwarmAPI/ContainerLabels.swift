public import Cluster

/// The labels that Swarm gives a task's container. Log options, filters and monitoring agents rely on them.
public enum ContainerLabels {
  /// The launch with those labels, whose IDs are this API's. They win over the service's own.
  public static func adding(to launch: TaskLaunch) -> TaskLaunch {
    let task = launch.task
    var added = [
      Setting(SwarmView.stackLabel, task.service.stack),
      Setting("com.docker.swarm.node.id", task.node),
      Setting(
        "com.docker.swarm.service.id",
        SwarmView.id(.services, task.service.description, cluster: launch.cluster)),
      Setting("com.docker.swarm.service.name", task.service.swarmName),
      Setting("com.docker.swarm.task", ""),
      Setting("com.docker.swarm.task.id", task.id.description),
      Setting("com.docker.swarm.task.name", task.containerName),
    ]
    if task.service.stack == ServiceName.standaloneStack {
      added.removeAll { $0.name == SwarmView.stackLabel }
    }
    var launch = launch
    launch.template.labels.removeAll { own in added.contains { $0.name == own.name } }
    launch.template.labels += added
    return launch
  }
}
