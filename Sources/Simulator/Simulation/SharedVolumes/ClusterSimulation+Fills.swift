import Cluster
import Timing

// MARK: The steps of a fill, as `FillJob` defines them

extension ClusterSimulation {
  /// The step's outcome, or nil while the step waits for the database.
  mutating func fill(_ job: FillJob, _ work: inout VolumeHost.Work, on index: Int) -> BackupOutcome? {
    let source = job.mount.source
    guard let model = machines[index].sharing.mounts[source], model.root == job.root,
      model.condition != .failed
    else { return BackupOutcome(.failed, "Transport endpoint is not connected") }
    let time = now
    machines[index].sharing.mounts[source]?.usedAt = time
    let database = SharingModel.database(of: source)
    guard let host = server(of: model, on: index), let server = machines[host].databases[database] else {
      return nil
    }
    guard job.isLast else { return BackupOutcome(.succeeded, "") }
    if let row = work.row, let commit = sharing.files[row], server.wal.begins(with: commit.mark) {
      if commit.isAcknowledged { return endFill(of: source, with: commit.change) }
      if server.waiting.contains(where: { $0.row == row }) { return nil }
      // The server has restarted. A further commit shows whether this one is safe.
    }
    if machines[index].sharing.fault == .fillFails { return BackupOutcome(.failed, "Input/output error") }
    let store = model.mount.store.name
    let content = work.step.storage.isEmpty ? VolumeHistory.empty : volumes.hosts[index].content(of: source)
    var change = FileLedger.Change.publish(content: content, origin: job.liveOrigin)
    if case .publish(_, let origin)? = sharing.files.directory(of: store, in: server.wal)?.change {
      if job.liveOrigin == nil {
        change = .keep
      } else if job.liveOrigin != origin {
        return BackupOutcome(.failed, "the file system has other files")
      } else if sharing.files.hasFiles(of: store, in: server.wal) {
        violate(
          .sharedFilesAreKept, "\(machines[index].name) sets acknowledged files of \(source) aside",
          unless: [.releasedData: sharing.forgotten.contains(source) && volumes[source].allows(content)])
      }
    }
    work.row = commit(change, to: store, of: database, at: host)
    if source == ExampleStack.storeVolume, sharing.publishedMilliseconds == nil {
      sharing.publishedMilliseconds = wallMilliseconds(of: host)
    }
    return nil
  }

  private mutating func endFill(of source: String, with change: FileLedger.Change) -> BackupOutcome {
    sharing.copied[source] = nil
    if case .publish(let content, _) = change { sharing.copied[source] = content }
    return BackupOutcome(.succeeded, "")
  }

  /// Why the directory is missing, or nil if a server has the volume's directory.
  func lackOfDirectory(of source: String, in state: State) -> String? {
    guard let volume = state.sharedVolumes[source] else { return nil }
    let servers = machines.compactMap { $0.databases[volume.specification.database] }
    return servers.contains { sharing.files.directory(of: volume.store.name, in: $0.wal) != nil }
      ? nil : "no server has its files"
  }
}
