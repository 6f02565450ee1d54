import Cluster
import Manager

// MARK: Images whose containers do not work

extension ClusterSimulation {
  mutating func setNature(_ nature: ImageNature, of image: String) {
    images[image] = nature
    guard nature != .loopback else { return }
    for index in machines.indices where machines[index].containers.openPorts(of: image) { changed(index) }
  }

  /// The results of a load balancer's checks. Those behind a service address do not try a port.
  func checkedServers(at index: Int) -> BalancerObservation {
    let running = serving(at: index, withRoutes: true)
    let refusing = machines[index].containers.running.filter { $0.isOnLoopback && $0.isRunning }.map(\.task)
    let closed = machines[index].balancer.servers.filter { !$0.isRouted && refusing.contains($0.task) }.map(
      \.id)
    var seen = BalancerObservation(serving: running.filter { !closed.contains($0) }, closed: closed)
    seen.addresses = machines[index].balancer.addresses
    return seen
  }

  /// Why a bad image may keep a service of the site down; nil if it must be served all the same.
  func excuse(forImagesOf name: ServiceName, in state: State) -> Excuse? {
    guard !images.isEmpty, let service = state.services[name]?.admitted else { return nil }
    func isBad(_ revision: UInt64) -> Bool {
      service.template(of: revision).flatMap { images[$0.image] } ?? .healthy != .healthy
    }
    guard let rollout = service.rollout, rollout.isMoving || rollout.isPaused else {
      return isBad(service.revision) ? .noWorkingVersion : nil
    }
    if isBad(service.previousRevision ?? service.revision) { return .noWorkingVersion }
    guard isBad(service.revision) || state.tasks(of: name).contains(where: { isBad($0.revision) }) else {
      return nil
    }
    if rollout.isPaused {
      // The first version was failing when the update began.
      guard let fallback = service.fallback else { return .noWorkingVersion }
      return updateCommands != nil && fallback.predatesMigration ? .awaitsOperator : nil
    }
    let triesOnlyReplica =
      rollout.phase == .updating && service.replacement.order == .stopFirst
      && state.desiredTasks(of: service) == 1
    // No task may stop for an image that no node has.
    return triesOnlyReplica && images[service.specification.template.image] != .missing ? .badImage : nil
  }
}
