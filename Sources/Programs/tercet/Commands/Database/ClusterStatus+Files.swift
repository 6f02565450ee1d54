import APIDocuments

extension DatabaseStatus {
  /// A further sentence for a confirmation, on what happens to the files of the shared volumes; empty if it has none.
  func noticeOfFiles(_ outcome: String) -> String {
    guard let sharedVolumes else { return "" }
    let noun = sharedVolumes.count == 1 ? "volume" : "volumes"
    return " The files of shared \(noun) \(sharedVolumes.joined(separator: ", ")) \(outcome)."
  }
}
