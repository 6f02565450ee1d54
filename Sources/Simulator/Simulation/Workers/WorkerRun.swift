import Cluster
import Control
import Manager
import Raft

/// A cluster with workers through random faults, or at a size to be measured.
public struct WorkerRun: Sendable {
  /// The traffic between all nodes.
  public struct Traffic: Sendable {
    public var frames: Int
    public var bytes: Int
  }

  private var cluster: WorkerCluster
  private let services: Int
  private let replicas: Int
  private var release = 0
  private var removed: [Int] = []
  private var keys = OperatorKeyChanges()
  private var settings = NetworkSettings()

  /// The first broken invariant.
  public var failure: String? { cluster.failure }

  /// Joins the workers, enables the network, deploys the services and waits until all tasks run.
  ///
  /// - Parameter sharesVolume: adds a stack whose replicas have a shared volume.
  public init(workers: Int, services: Int, replicas: Int, seed: UInt64, sharesVolume: Bool = false) {
    cluster = WorkerCluster(workers: workers, seed: seed, sharesVolume: sharesVolume)
    self.services = services
    self.replicas = replicas
    cluster.run(for: .seconds(6))
    cluster.submit(.access(.storeAuthority(key: SecretContent(Array(WorkerCluster.confidential.utf8)))))
    for host in cluster.hosts.dropFirst(3) {
      let node = host.configuration.node
      let member = ManagerMember(
        id: host.configuration.id.rawValue, name: node.name, zone: node.zone, address: node.address)
      let token = JoinToken(hash: node.name, purpose: .worker, expiresMilliseconds: 1, creator: "test")
      cluster.submit(.access(.addToken(token)))
      cluster.submit(.access(.redeem(Redemption(tokenHash: node.name, request: "", key: "", node: member))))
    }
    cluster.run(for: .seconds(1))
    cluster.submit(.network(.enable(NetworkSettings())))
    cluster.run(for: .seconds(2))
    if sharesVolume { cluster.submit(.deploy(WorkerSharing.stack)) }
    deploy()
    settle()
  }

  /// Each revision has a secret and an environment of its own. One service and the database stay on the managers.
  private mutating func deploy() {
    release += 1
    var stack = Stack(name: "site")
    stack.secrets = []
    for number in 0...services {
      let name = ServiceName(stack: "site", service: number == 0 ? "admin" : "web\(number)")
      var template = TaskTemplate(image: number == 0 ? "private:1" : "web:\(number == 1 ? release : 1)")
      let text = "\(name) \(template.image)"
      let id = SecretID(.secret, "site_\(number)")
      stack.secrets?.append(
        SecretDefinition(id, version: template.image, content: SecretContent(Array(text.utf8))))
      template.secrets = [SecretMount(id, target: "/run/secrets/token")]
      template.environment = [Setting("TOKEN", text)]
      var service = Service(
        name: name.service, template: template, mode: .replicated(number == 0 ? 1 : replicas))
      service.update = UpdatePolicy(
        parallelism: 0, monitor: .seconds(1), order: release % 2 == 0 ? .startFirst : .stopFirst)
      if number == 0 {
        service.template.command = [WorkerCluster.confidential]
        service.labels = [Setting("note", WorkerCluster.confidential)]
        service.placement.constraints = [Constraint(attribute: .role, isEqual: true, value: "manager")]
      }
      stack.services.append(service)
    }
    stack.services.sort { $0.name < $1.name }
    stack.secrets?.sort { $0.id < $1.id }
    stack.databases = [
      DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "db", password: WorkerCluster.confidential)
    ]
    cluster.submit(.deploy(stack))
  }

  // MARK: Faults

  /// Cuts, restarts, shutdowns, deploys, purges, a removal, new addresses and MTUs, and lost kernel state, on an
  /// unreliable network; then checks convergence.
  public mutating func runFaults(steps: Int = 30) {
    var purges: [(token: UInt64, path: String)] = []
    // As a cluster from before encryption was the default.
    if cluster.random.int(0...1) == 0 { cluster.submit(.network(.encrypt(false))) }
    cluster.isUnreliable = true
    cluster.submit(.network(.encrypt(true)))
    for step in 0..<steps {
      let place = cluster.random.int(0...cluster.hosts.count - 1)
      switch cluster.random.int(0...11) {
      case 0, 1: cluster.hosts[place].isCut.toggle()
      case 2: cluster.restart(place)
      case 3: cluster.restart(cluster.leader ?? place)
      case 4: deploy()
      case 5: cluster.tell(place, .observed(.shutdown))
      case 6 where place >= 3 && removed.isEmpty:
        removed = [place]
      case 9: move(place, to: "10.0.\(step + 1).\(place + 1)")
      case 10: settings.mtu = 1_300 + step
      case 11: cluster.hosts[place].network = nil
      default:
        let token = cluster.drawToken()
        let path = "/page\(step)"
        for other in cluster.hosts.indices where other != 2 { cluster.hosts[other].pages.append(path) }
        cluster.tell(
          place, .purge([.init(token: token, origin: "door", purges: [.address(host: nil, path: path)])]))
        purges.append((token, path))
      }
      if cluster.sharing != nil, step.isMultiple(of: 8) { crashMount(on: place) }
      keys.step(in: &cluster)
      actAsHosts()
      cluster.run(for: .milliseconds(cluster.random.int(50...1_500)))
    }
    heal()
    settle()
    keys.check(in: &cluster)
    for (token, path) in purges where cluster.answers[token] == .purged {
      for (place, host) in cluster.hosts.enumerated()
      where host.pages.contains(path) && !removed.contains(place) {
        cluster.fail("the cache of \(host.name) keeps \(path), whose purge was acknowledged")
      }
    }
    if cluster.state?.network?.encryption != .on { cluster.fail("the network is not encrypted") }
  }

  private mutating func crashMount(on place: Int) {
    cluster.sharing?.crashMount(on: place)
    if let seen = cluster.sharing?.mountObservation(on: place) { cluster.tell(place, .observed(seen)) }
  }

  private mutating func move(_ place: Int, to address: String) {
    cluster.hosts[place].configuration.node.address = address
    cluster.restart(place)
  }

  /// The work that is repeated until it has its effect: the operator sets the MTU, a worker announces its address,
  /// and each node reports that its kernel lacks the network.
  private mutating func actAsHosts() {
    guard let state = cluster.state else { return }
    if state.network?.settings != settings { cluster.submit(.network(.enable(settings))) }
    for (place, host) in cluster.hosts.enumerated() {
      let id = host.configuration.id
      let address = host.configuration.node.address
      if state.access.workers[id].map({ $0.address != address }) == true {
        cluster.submit(.access(.moveWorker(id, address: address)))
      }
      guard host.network == nil, host.configuration.node.runsContainers else { continue }
      cluster.tell(place, .observed(.network(.host([HostFault(.network, "the tunnel is missing")]))))
    }
  }

  private mutating func heal() {
    cluster.isUnreliable = false
    for place in cluster.hosts.indices { cluster.hosts[place].isCut = false }
    cluster.run(for: .seconds(5))
    // The machines that shut down start again.
    let reports = cluster.leader.flatMap { cluster.hosts[$0].manager?.view(at: cluster.now).reports } ?? []
    for place in cluster.hosts.indices {
      let name = cluster.hosts[place].name
      guard reports.contains(where: { $0.report.description.name == name && $0.report.isShuttingDown }) else {
        continue
      }
      if cluster.state?.nodes[name]?.availability != .drained {
        cluster.fail("\(name) shuts down and is not drained")
      }
      cluster.restart(place)
      cluster.run(for: .seconds(3))
    }
    cluster.submit(.network(.encrypt(true)))
    cluster.run(for: .seconds(3))
    for place in removed {
      cluster.submit(.access(.removeWorker(cluster.hosts[place].name)))
      cluster.run(for: .seconds(1))
      // As the managers' links tell it.
      cluster.tell(place, .dismissed(by: NodeID(1)))
    }
    // A rollout may have been paused by the faults.
    deploy()
  }

  private mutating func settle() {
    for _ in 0..<120 where cluster.failure == nil {
      actAsHosts()
      cluster.run(for: .seconds(1))
      if shortfall == nil { return }
    }
    cluster.fail("it does not converge: \(shortfall ?? "")")
  }

  private var shortfall: String? {
    guard let state = cluster.state else { return "there is no leader" }
    let sharers = cluster.sharing == nil ? 0 : WorkerSharing.replicas
    guard state.tasks.count == services * replicas + 1 + sharers else {
      return "there are \(state.tasks.count) tasks"
    }
    if let (name, _) = state.services.first(where: { $1.rollout?.isMoving == true }) {
      return "\(name) is being updated"
    }
    let projection = WorkerProjection(state)
    for (place, host) in cluster.hosts.enumerated() {
      guard host.containers.map(\.task).sorted() == state.tasks(on: host.name).map(\.id) else {
        return "\(host.name) does not run its tasks"
      }
      guard !removed.contains(place) else { continue }
      guard state.nodes[host.name].map({ $0.availability == .active && $0.health == .ready }) == true else {
        return "\(host.name) is drained or lost"
      }
      if let fault = networkShortfall(of: host) { return "\(host.name) \(fault)" }
      if let fault = mountShortfall(on: place) { return "\(host.name) \(fault)" }
      guard let own = host.worker?.state else { continue }
      let expected = projection.state(for: host.name)
      guard
        (own.nodes, own.services, own.tasks, own.secrets) == (
          expected.nodes, expected.services, expected.tasks, expected.secrets
        ),
        (own.network, own.databases, own.access, own.caches) == (
          expected.network, expected.databases, expected.access, expected.caches
        )
      else { return "the state of \(host.name) is not its part of the leader's" }
    }
    return nil
  }

  private func mountShortfall(on place: Int) -> String? {
    let users = cluster.hosts[place].containers.filter { $0.isOf(WorkerSharing.service) }
    guard let sharing = cluster.sharing, !users.isEmpty else { return nil }
    guard let instance = sharing.readyInstance(on: place),
      users.allSatisfy({ $0.isRunning && $0.sharedMounts == [instance] })
    else { return "has a container without a ready mount" }
    return sharing.hasRouteToDatabase(on: place) ? nil : "has no route for its mount"
  }

  private func networkShortfall(of host: WorkerCluster.Host) -> String? {
    guard host.configuration.node.runsContainers else { return nil }
    guard let topology = host.network?.topology else { return "has not restored its network" }
    guard topology.settings == settings else { return "has the MTU \(topology.settings.mtu)" }
    let outdated = ([topology.local] + topology.peers).first { peer in
      cluster.hosts.first { $0.name == peer.name }?.configuration.node.address != peer.address
    }
    return outdated.map { "has a former address of \($0.name)" }
  }

  // MARK: Measures

  /// The traffic of one second at rest.
  public mutating func trafficAtRest() -> Traffic {
    cluster.run(for: .seconds(2))
    let traffic = self.traffic { $0.cluster.run(for: .seconds(3)) }
    return Traffic(frames: traffic.frames / 3, bytes: traffic.bytes / 3)
  }

  /// The traffic of the three seconds in which one service gets one more task.
  public mutating func trafficOfScaling() -> Traffic {
    traffic { run in
      run.cluster.submit(.scale(ServiceName(stack: "site", service: "web1"), replicas: run.replicas + 1))
      run.cluster.run(for: .seconds(3))
    }
  }

  private mutating func traffic(of work: (inout WorkerRun) -> Void) -> Traffic {
    let before = (frames: cluster.frames, bytes: cluster.bytes)
    work(&self)
    return Traffic(frames: cluster.frames - before.frames, bytes: cluster.bytes - before.bytes)
  }

  /// One pass of the leader's controllers over the present state, for the caller to time. It returns the number of tasks
  /// that it places. Nil without a leader.
  ///
  /// - Parameter losesWorker: the first worker has just been declared lost.
  public func schedulingPass(losesWorker: Bool) -> (() -> Int)? {
    guard let view = cluster.leader.flatMap({ cluster.hosts[$0].manager?.view(at: cluster.now) }) else {
      return nil
    }
    var state = view.state
    var reports = SortedMap<String, Report>()
    var heard = SortedMap<String, Instant>()
    for received in view.reports {
      reports[received.report.description.name] = received.report
      heard[received.report.description.name] = cluster.now
    }
    if losesWorker {
      let lost = Proposal(
        request: nil, origin: "", wallClockMilliseconds: 0, intent: .health(node: "w1", .lost))
      _ = state.apply(lost, at: state.appliedIndex + 1)
      heard["w1"] = .origin
    }
    let input = ControllerInput(
      state: state, reports: reports, heard: heard, listeningSince: .origin, leadingSince: .origin,
      now: cluster.now)
    var controllers = Controllers()
    return {
      controllers.decide(input).reduce(0) { count, intent in
        if case .assign(_, let add) = intent { count + add.count } else { count }
      }
    }
  }
}
