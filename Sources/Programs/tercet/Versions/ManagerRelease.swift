import APIDocuments

/// The release of one manager's program, named after the highest feature level that the release supports.
enum ManagerRelease: Comparable {
  case level6
  case level7
  case level8
  case level9
  case level10OrLater

  /// The release of the manager that has answered with `status`.
  ///
  /// The status has no field for that release. But each of these releases added a key that it always sends, even if
  /// the list is empty or the cluster's feature level is still lower.
  init(answering status: ClusterStatus) {
    if status.routes != nil {
      self = .level10OrLater
    } else if status.redundancy != nil {
      self = .level9
    } else if status.ingresses != nil {
      self = .level8
    } else if status.jobs != nil {
      self = .level7
    } else {
      self = .level6
    }
  }
}
