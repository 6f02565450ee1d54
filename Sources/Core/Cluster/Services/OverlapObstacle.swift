/// A reason for which a task and its replacement must not run at the same time, on whichever nodes. A host port, shared
/// files and memory are further reasons on one node.
public enum OverlapObstacle: Hashable, Sendable {
  /// The task runs to completion, so a second one would repeat its work.
  case startsOnce
  /// The task is pinned to the node with its data.
  case pinned
  /// It is a single replica, and its stack file says `order: stop-first`.
  case stopFirst
  /// It is a single replica that listens on no port and lacks `order: start-first`, such as a scheduler. Nobody waits
  /// for its answers, and two of them may do the same work twice.
  case noPort
}

extension ServiceState {
  /// Why a task has to stop before its replacement starts, when it fails or moves; nil if both may run.
  ///
  /// - Parameter listens: whether a task of the service reports `TaskReport.mayListen`. Without such a report only a
  ///   declared port counts.
  public func obstacleToOverlap(listens: Bool) -> OverlapObstacle? {
    // `condition: on-failure` is also common for servers behind a proxy. Their files say so with a port or `start-first`.
    let mayBeServer = !isJob && (specification.declaresPort || specification.update.order == .startFirst)
    if startsOnce, !mayBeServer { return .startsOnce }
    if needsPin { return .pinned }
    guard specification.isSingle, specification.update.order == .stopFirst else { return nil }
    if specification.update.isStopFirstWritten { return .stopFirst }
    return listens || specification.declaresPort ? nil : .noPort
  }

  /// Whether a failed task may run on beside its replacement. That may go to the same node, so the two would also share
  /// the node's ports and files. Only `start-first` says that they may write to the same files.
  public func mayRunBesideFailedTask(listens: Bool) -> Bool {
    guard obstacleToOverlap(listens: listens) == nil, !hasHostPort else { return false }
    return replacement.order == .startFirst
      || !liveTemplates.contains { $0.mounts.contains(where: \.isSharedWithSuccessor) }
  }
}

extension Service {
  fileprivate var declaresPort: Bool {
    !template.ports.isEmpty || !routes.isEmpty || !declaredProtocols.isEmpty
  }
}
