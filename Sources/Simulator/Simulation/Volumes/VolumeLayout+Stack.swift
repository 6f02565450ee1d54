package import Cluster
import Timing

extension VolumeLayout {
  package static let stackName = "files"

  /// The stacks that are made from layouts. They are not part of the site.
  static let stackNames = [stackName, ExampleStack.staging, ExampleStack.lost, ExampleStack.gallery]

  package var stack: Stack { stack(named: Self.stackName) }

  func stack(named stackName: String) -> Stack {
    var stack = Stack(name: stackName, services: members.map { $0.service(ofStack: stackName) })
    let declared = (backedUp + imported).sorted().map { name in
      var volume = VolumeSpecification(backingUp: name, ofStack: stackName)
      if imported.contains(name) { volume.awaitsRestore = true }
      return volume
    }
    stack.volumes = declared.isEmpty ? nil : declared
    if hasReplicas, !imported.isEmpty { stack.isImported = true }
    return stack
  }
}

extension VolumeLayout.Member {
  /// A job is due every ten seconds.
  fileprivate func service(ofStack stack: String) -> Service {
    var template = TaskTemplate(image: "files:1")
    template.mounts = uses.map {
      Mount(
        kind: .volume(driverOptions: []), source: "\(stack)_\($0.volume)",
        target: "/\($0.volume)",
        isReadOnly: $0.isReadOnly)
    }
    if bindsFile {
      template.mounts.append(
        Mount(kind: .bind, source: VolumeLayout.boundFile, target: "/app.conf", isReadOnly: true))
    }
    let update = UpdatePolicy(
      monitor: .seconds(2), failureAction: .rollBack, order: startsFirst ? .startFirst : .stopFirst)
    var service = Service(
      name: name, template: template, mode: .replicated(replicas), update: update, rollback: update)
    if let zone { service.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: zone)] }
    if isJob {
      service.restart = RestartPolicy(condition: .none)
      service.job = Job(schedule: try? Schedule("*/10 * * * * *"))
    } else {
      service.template.healthcheck = Healthcheck(
        test: ["CMD", "true"], interval: .seconds(1), timeout: .seconds(1), retries: 2)
    }
    return service
  }
}

extension VolumeSpecification {
  /// The backups stop the volume's writers.
  package init(backingUp name: String, ofStack stack: String) {
    self.init(name: name, source: "\(stack)_\(name)", backup: BackupSettings.yearly)
    procedure.stops = true
  }
}

extension ServiceName {
  var isOfLayout: Bool { VolumeLayout.stackNames.contains(stack) }
}

extension TaskLaunch {
  var isOfLayoutJob: Bool { task.service.isOfLayout && template.healthcheck == nil }
}

extension ContainerObservation {
  var isOfStore: Bool { isOf(ExampleStack.store) }
  var isOfLayout: Bool { VolumeLayout.stackNames.contains(identity.service.stack) }
}
