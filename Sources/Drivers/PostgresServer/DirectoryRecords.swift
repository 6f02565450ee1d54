internal import Cluster

/// The parts of an observation that come from listing a database's directory, and from the manager's records in it.
struct DirectoryRecords {
  private let files: FileStates
  private let server: ServerProcess?
  let completedRequest: UInt64
  let keptCommits: [String]
  let maintenance: MaintenanceObservation

  init(_ directory: DatabaseDirectory, server: ServerProcess?) {
    files = FileStates([directory.path, directory.requestFile, directory.data + "/PG_VERSION"])
    self.server = server
    completedRequest = directory.completedRequest
    keptCommits = directory.keptCommits
    maintenance = directory.maintenance
  }

  /// It misses the second of two changes within one tick of the kernel's clock, so it must not be relied on after a step.
  func isCurrent(under server: ServerProcess?) -> Bool {
    server?.status == "ready" && server == self.server && !maintenance.hasConversion && files.areCurrent
  }
}
