import APIDocuments

extension ClusterStatus {
  /// The shared volumes whose files a database holds.
  func sharedVolumes(in database: String) -> [SharedVolumeStatus] {
    (sharedVolumes ?? []).filter { $0.database == database && $0.state != .deleting }
  }

  /// A further sentence for a confirmation, on what happens to the files in a database; empty if it holds none.
  func noticeOfFiles(in database: String, that outcome: String) -> String {
    let names = sharedVolumes(in: database).map(\.name)
    guard !names.isEmpty else { return "" }
    let noun = names.count == 1 ? "volume" : "volumes"
    return " The files of shared \(noun) \(names.joined(separator: ", ")) \(outcome)."
  }
}
