import APIDocuments

/// The shared volumes of some services have their files in their databases.
struct SharingGoal: Goal {
  let index: UInt64
  /// The services, as `stack/service`.
  let services: [String]
  /// By source, the attempts that had failed before the change. An operator may have removed their cause.
  var earlierFailures: [String: Int] = [:]

  func progress(in report: ProgressReport) -> Progress {
    let filling = volumes(in: report).filter(\.isFilling)
    for volume in filling where volume.failures > earlierFailures[volume.source] ?? 0 {
      return .failed(
        "volume \(volume.name) could not be shared: \(volume.lastFailure ?? "no reason was given")\n"
          + "No local file has changed, and the cluster tries again; see `tercet status`")
    }
    if let obstacle = filling.compactMap(\.obstacle).first { return .halted(obstacle) }
    return filling.isEmpty ? .done : .moving
  }

  func items(in report: ProgressReport) -> [ProgressDisplay.Item] {
    volumes(in: report).map { volume in
      let failure =
        volume.state == .waiting ? volume.lastFailure.map { " (the last one failed: \($0))" } : nil
      return ProgressDisplay.Item(
        name: "volume \(volume.name)",
        text: (volume.progress ?? "in database \(volume.database)") + (failure ?? ""))
    }
  }

  private func volumes(in report: ProgressReport) -> [SharedVolumeStatus] {
    (report.sharedVolumes ?? []).filter { $0.services.contains(where: services.contains) }
  }
}
