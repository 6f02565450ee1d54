import APIDocuments

extension ClusterStatus {
  /// Whether the manager that has answered has the capability.
  func supports(_ capability: ManagerCapability) -> Bool {
    ManagerRelease(answering: self) >= capability.release
  }

  /// - Throws: `CommandFailure` with `refusal` if the manager that has answered lacks the capability.
  func require(_ capability: ManagerCapability, refusal: String) throws {
    guard supports(capability) else { throw CommandFailure(.error, refusal) }
  }

  /// - Throws: `CommandFailure` if the manager is too old for jobs.
  func supportedJobs() throws -> [JobStatus] {
    try require(.jobs, refusal: "\(answeredBy) runs a version without jobs: upgrade the managers")
    return jobs ?? []
  }

  /// - Throws: `CommandFailure` if the manager is too old for `x-certificates`.
  func supportedCertificates() throws -> [CertificateStatus] {
    try require(
      .certificates, refusal: "this manager's version has no `x-certificates`; upgrade the managers")
    return certificates ?? []
  }

  /// - Throws: `CommandFailure` if the manager is too old to back up or move volumes.
  func supportedVolumes() throws -> [VolumeStatus] {
    try require(
      .volumeBackupsAndMoves,
      refusal:
        "nothing was changed: this manager's version cannot back up or move volumes; upgrade the managers")
    return volumes ?? []
  }

  /// - Throws: `CommandFailure` if the manager is too old to list operations.
  func supportedOperations() throws -> [OperationStatus] {
    try require(.operations, refusal: "manager \(answeredBy) lists no operations; upgrade it")
    return operations ?? []
  }
}
