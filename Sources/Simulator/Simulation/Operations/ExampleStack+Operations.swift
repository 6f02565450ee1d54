package import Cluster

// The stacks and requests of operations. Real zones use them too.

extension ExampleStack {
  /// The stack and the database into which `database copy` copies.
  package static let staging = "staging"
  /// The stack that `cluster recover` imports, and the cluster that has made its backups.
  static let lost = "lost"

  package static func stagingStack(zones: [String]) -> Stack {
    var stack = VolumeLayout(members: [.init(name: "app")]).stack(named: staging)
    stack.databases = [DatabaseSpecification(name: staging, zones: zones, port: 5452, owner: staging)]
    return stack
  }

  /// A service with two volumes, and a database whose rows refer to the files in one of them.
  static func lostStack(zones: [String]) -> Stack {
    let volumes = ["index", "uploads"]
    let app = VolumeLayout.Member(name: "app", uses: volumes.map { .init(volume: $0) })
    var stack = VolumeLayout(members: [app], imported: volumes).stack(named: lost)
    stack.databases = [DatabaseSpecification(name: "records", zones: zones, port: 5462, owner: "records")]
    stack.databases[0].backup = BackupSettings.yearly
    stack.volumes?[1].procedure.database = "records"
    return stack
  }
}

extension BackupSettings {
  /// Only a year's first minute is scheduled.
  package static let yearly = (try? Schedule("@yearly")).map {
    BackupSettings(repository: "/backups", schedule: $0)
  }
}

extension Stack {
  /// Declares the volume, which keeps a `database` that it has. That database gets backups too.
  package mutating func protect(_ volume: VolumeSpecification) {
    var volume = volume
    let known = volumes?.first { $0.name == volume.name }
    volume.procedure.database = volume.procedure.database ?? known?.procedure.database
    volumes = ((volumes ?? []).filter { $0.name != volume.name } + [volume]).sorted { $0.name < $1.name }
    update(database: volume.procedure.database) { $0.backup = $0.backup ?? BackupSettings.yearly }
  }

  mutating func update(database name: String?, _ change: (inout DatabaseSpecification) -> Void) {
    if let place = databases.firstIndex(where: { $0.name == name }) { change(&databases[place]) }
  }
}

extension DatabaseOperation {
  package static func restoredName(of database: String) -> String { "\(database)-restored" }

  /// Nil unless it begins a run. That of a copy belongs to `ExampleStack.staging`.
  package func request(for database: String, at milliseconds: Int64) -> BackupRequest? {
    var request = BackupRequest(.restore)
    switch self {
    case .backup: request.kind = .backup
    case .drill: request.kind = .drill
    case .restore: break
    case .restoreToTime: request.targetMilliseconds = milliseconds - 3_000
    case .restoreBeside: request.copy = Self.restoredName(of: database)
    case .copy: request.source = CopySource(database: database)
    default: return nil
    }
    return request
  }
}
