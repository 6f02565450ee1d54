import APIDocuments
import Cluster
import Foundation
import Simulation
import Synchronization
import Timing

// MARK: Operators

extension LabRun {
  /// Like the simulator, it does not wait for the answer; but long enough to keep requests in their order.
  func operate(_ operation: Simulation.Operation, via target: Target?) {
    guard let zone = faults.zones(target ?? .all).first(where: faults.runsManager) else { return }
    let requests = requests(for: operation)
    let answered = DispatchSemaphore(value: 0)
    clients.crew.start { [clients] in
      let api = OperatorAPI(clients.layout) { clients.crew.isStopping }
      if case .purge(let path, let pages) = operation {
        clients.purge(path, pages: pages, at: zone, with: api)
      }
      for request in requests { clients.submit(request, at: zone, with: api) }
      answered.signal()
    }
    _ = answered.wait(timeout: .now() + .milliseconds(500))
  }

  private func requests(for operation: Simulation.Operation) -> [Request] {
    switch operation {
    case .deploy(let image, let order, _):
      return [
        clients.deployment {
          $0.image = image
          $0.order = order
          $0.isMisconfigured = false
        }
      ]
    case .scale(let replicas): return [clients.scaling(to: replicas)]
    case .promote: return [clients.promotion]
    case .tolerance(let time): return [Request(.setTolerance(milliseconds: UInt32(time.milliseconds)))]
    case .takeOver(let target): return faults.zones(target).map { .takeOver(workload.login.name, on: $0) }
    case .drain(let target): return faults.zones(target).map { .setDrained(true, $0) }
    case .evacuate(let target): return faults.zones(target).map(Request.evacuate)
    case .activate(let target): return faults.zones(target).map { .setDrained(false, $0) }
    case .forget(let target): return faults.zones(target).map(Request.forget)
    case .database(let operation, let name):
      let name = observer.database(named: name)
      guard var request = request(for: operation, ofDatabase: name) else { return [] }
      // The limits of outages concern only the workload's own database.
      if name != workload.login.name { request.disruption = .none }
      return [request]
    case .release: return requests(for: .volume(.release))
    case .volume(let operation, let subject, let target):
      let node = target.flatMap { faults.zones($0).first?.rawValue }
      return request(for: operation, of: subject, on: node).map { [$0] } ?? []
    case .stack(.deploy(let layout)): return deployment(of: layout.stack).map { [$0] } ?? []
    case .stack(.rollBack(let name)):
      return [Request(.rollBack(ServiceName(stack: VolumeLayout.stackName, service: name)))]
    case .stack(.scale(let name, let replicas)):
      return [.scale(ServiceName(stack: VolumeLayout.stackName, service: name), to: replicas)]
    case .stack(.remove): return [Request(.remove(stack: VolumeLayout.stackName))]
    case .cluster(let request, let stack):
      let order = HoldOrder(stack: stack ?? workload.service.stack, held: request == .hold)
      return [
        Request(.hold(order), disruption: order.held && order.stack == workload.service.stack ? .web : .none)
      ]
    case .network(.enable):
      clients.desired.withLock { $0.release.namesDatabase = true }
      return [.enableNetwork]
    case .network(.join): return [Request(.joinNetwork)]
    // A purge goes to the zone endpoint, and the others are refused before the run.
    default: return []
    }
  }

  private func deployment(of stack: Stack) -> Request? {
    (workload as? ShopWorkload).map { Request(.deploy($0.adapted(stack))) }
  }

  private func request(for operation: DatabaseOperation, ofDatabase name: String) -> Request? {
    var order = BackupOrder(database: name, action: .restoreInPlace)
    var point: Double?
    switch operation {
    case .promote: return Request(.promote(database: name), disruption: .database)
    case .restart: return Request(.restartDatabase(name, nodes: []), disruption: .database)
    case .reinit:
      let node = observer.members(of: name).last?.rawValue ?? ""
      return Request(.reinitDatabase(name, node: node), disruption: .failover)
    case .pause: return Request(.pauseDatabase(name), disruption: .pause)
    case .resume: return Request(.resumeDatabase(name), disruption: .resume)
    case .misconfigure: return clients.deployment { $0.isMisconfigured = true }
    case .removeRestored: return Request(.removeDatabase(order.copy))
    case .backup: order.action = .create
    case .drill: order.action = .verify
    case .cancelBackup: order.action = .cancel
    case .restore: break
    case .restoreToTime:
      let now = Int64(Date().timeIntervalSince1970 * 1_000)
      order.toMilliseconds = operation.request(for: name, at: now)?.targetMilliseconds
      point = order.toMilliseconds.map(observer.time)
    case .restoreBeside:
      let port = workload.logins.first { $0.name == order.copy }?.port
      order.action = .restore
      order.port = port
    case .copy:
      order.action = .copy
      order.database = ExampleStack.staging
      order.source = name
    // `protect` is a part of the set-up, and the others are refused before the run.
    default: return nil
    }
    var request = Request(.backup(order))
    if order.action == .restoreInPlace { request.order = .init(subject: name, point: point) }
    return request
  }

  /// - Parameter subject: a service or a volume of the stack `files`; nil for the store or its volume.
  private func request(for operation: VolumeOperation, of subject: String?, on node: String?) -> Request? {
    let service =
      subject.map { ServiceName(stack: VolumeLayout.stackName, service: $0) } ?? ExampleStack.store
    var volume = VolumeSpecification(backingUp: subject ?? "data", ofStack: service.stack)
    var order = BackupOrder(database: "\(service.stack)/\(volume.name)", action: .restoreInPlace)
    order.node = node
    var pin: PinStatus? { goals.currentStatus()?.service(service)?.pin }
    switch operation {
    case .move:
      guard let pin, pin.nodes.count > 1 else {
        return Request(.move(MoveOrder(service: service.description, node: node)))
      }
      return Request(.batch(.gather(service: service.description, node: node ?? pin.node)))
    case .cancelMove: return Request(.move(MoveOrder(service: service.description, cancel: true)))
    case .release: return pin.map { Request(.release(service, node: $0.node)) }
    case .protect, .protectJointly:
      if operation == .protectJointly { volume.procedure.database = workload.login.name }
      guard subject != nil else { return clients.deployment { $0.protectedVolumes.append(volume) } }
      guard var stack = goals.deployedStack(service.stack) else { return nil }
      stack.protect(volume)
      return deployment(of: stack)
    case .backup: order.action = .create
    case .drill: order.action = .verify
    case .cancelBackup: order.action = .cancel
    case .restore: break
    case .restoreBeside: order.action = .restore
    case .restoreJointly: order.joint = true
    case .restoreElsewhere: return release(restoring: order)
    // These operations are refused before the run.
    case .accept, .delete, .fill: return nil
    }
    return Request(.backup(order))
  }

  /// The same request as `tercet release --restore` makes.
  private func release(restoring order: BackupOrder) -> Request? {
    let volumes = goals.currentStatus()?.volumes ?? []
    guard let volume = volumes.first(where: { $0.name == order.database }) else { return nil }
    var order = order
    order.node = order.node ?? volume.spareNode
    order.abandonData = true
    let others = volumes.filter { $0.stack == volume.stack && $0 != volume && $0.backup != nil }.map(\.name)
    let group = (workload as? ShopWorkload)?.volumeGroups.values.first { $0.contains(volume.name) } ?? []
    var request = Request(.batch(.restore(first: order, others: others)))
    request.order = .init(
      subject: volume.name, abandoned: group.filter { $0 != volume.name && !others.contains($0) })
    return request
  }
}
