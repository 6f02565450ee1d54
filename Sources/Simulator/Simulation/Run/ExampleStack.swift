public import Cluster
public import Timing

/// The stack that simulated clusters run: a web service that publishes a port and has a health check, and a
/// database with a copy in each zone that carries data. A scenario may add `agent`, a global service that
/// publishes a port and may be a Varnish in a container; `work`, tasks that run to successful completion once
/// for each release; and `store`, a single replica with a local volume.
public enum ExampleStack {
  public static let web = ServiceName(stack: "example", service: "web")
  public static let agent = ServiceName(stack: "example", service: "agent")
  public static let work = ServiceName(stack: "example", service: "work")
  public static let store = ServiceName(stack: "example", service: "store")
  public static let database = "shop"
  static let storeVolume = "example_data"

  public static func stack(
    image: String = "shop:1", replicas: Int = 3, order: UpdatePolicy.Order = .startFirst,
    failureAction: UpdatePolicy.FailureAction = .rollBack,
    zones: [String] = ["a", "b"],
    relaxAfter: Duration? = .seconds(2), hasAgents: Bool = false, agentsAreCaches: Bool = false,
    jobs: Int = 0, hasStore: Bool = false, namesDatabase: Bool = false
  ) -> Stack {
    var template = TaskTemplate(image: image)
    template.ports = [Port(target: 8080, published: 8080)]
    template.healthcheck = Healthcheck(
      test: ["CMD", "true"], interval: .seconds(1), timeout: .seconds(1), retries: 2)
    let update = UpdatePolicy(monitor: .seconds(2), failureAction: failureAction, order: order)
    let service = Service(
      name: "web", template: template, mode: .replicated(replicas), update: update, rollback: update)
    // Each deployment changes the database too.
    var specification = DatabaseSpecification(
      name: database, zones: zones, owner: "shop", parameters: [Setting("shop.release", image)],
      relaxAfter: relaxAfter)
    if namesDatabase { specification.service = ProvidedService(name: "db") }
    var services = [service]
    if hasAgents {
      template.ports = [Port(target: 9090, published: 9090)]
      services.append(
        Service(
          name: agent.service, template: template, mode: .global, update: update, rollback: update,
          labels: agentsAreCaches ? [Setting(Service.cacheLabel, "true")] : []))
    }
    if hasStore {
      template.ports = [Port(target: 7070, published: 7070)]
      template.mounts = [Mount(kind: .volume(driverOptions: []), source: storeVolume, target: "/data")]
      services.append(Service(name: store.service, template: template, update: update, rollback: update))
    }
    if jobs > 0 {
      services.append(
        Service(
          name: work.service, template: TaskTemplate(image: image), mode: .replicated(jobs),
          restart: RestartPolicy(condition: .onFailure, delay: .seconds(1)),
          update: UpdatePolicy(monitor: .seconds(1), failureAction: .proceed)))
    }
    return Stack(name: "example", services: services, databases: [specification])
  }
}

extension ClusterSimulation {
  /// The example stack with the parts that the scenario's settings add.
  func addingExtras(to stack: Stack) -> Stack {
    let whole = addingUpdateCommands(
      to: addingEventJob(to: addingIngress(to: addingRoutes(to: addingPloneCheck(to: stack)))))
    return addingPassword(to: addingPurger(to: whole))
  }
}
