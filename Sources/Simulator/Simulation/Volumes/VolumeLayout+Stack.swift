import Cluster
import Raft

extension VolumeLayout {
  static let stackName = "files"

  var stack: Stack {
    var stack = Stack(name: Self.stackName, services: members.map(\.service).sorted { $0.name < $1.name })
    let declared = (backedUp + imported).sorted().map { name in
      var volume = VolumeSpecification(backingUp: name, ofStack: Self.stackName)
      if imported.contains(name) { volume.awaitsRestore = true }
      return volume
    }
    stack.volumes = declared.isEmpty ? nil : declared
    return stack
  }
}

extension VolumeLayout.Member {
  /// A job is due every ten seconds.
  fileprivate var service: Service {
    var template = TaskTemplate(image: "files:1")
    template.mounts = uses.map {
      Mount(
        kind: .volume(driverOptions: []), source: "\(VolumeLayout.stackName)_\($0.volume)",
        target: "/\($0.volume)",
        isReadOnly: $0.isReadOnly)
    }
    let update = UpdatePolicy(
      monitor: .seconds(2), failureAction: .rollBack, order: startsFirst ? .startFirst : .stopFirst)
    var service = Service(name: name, template: template, update: update, rollback: update)
    if let zone { service.placement.constraints = [Constraint(attribute: .zone, isEqual: true, value: zone)] }
    if isJob {
      service.restart = RestartPolicy(condition: .none)
      service.job = Job(schedule: try? Schedule("*/10 * * * * *"))
    } else {
      service.template.healthcheck = Healthcheck(test: ["CMD", "true"], interval: .seconds(1), retries: 2)
    }
    return service
  }
}

extension VolumeSpecification {
  /// The backups stop the volume's writers. Only a year's first minute is scheduled.
  init(backingUp name: String, ofStack stack: String) {
    let settings = (try? Schedule("@yearly")).map { BackupSettings(repository: "/backups", schedule: $0) }
    self.init(name: name, source: "\(stack)_\(name)", backup: settings)
    procedure.stops = true
  }
}

extension TaskLaunch {
  var isOfLayoutJob: Bool { task.service.stack == VolumeLayout.stackName && template.healthcheck == nil }
}

extension ContainerObservation {
  var isOfStore: Bool { name.hasPrefix("example_store.") }
  var isOfLayout: Bool { name.hasPrefix("files_") }
}
