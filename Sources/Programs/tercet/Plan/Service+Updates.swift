import Cluster

extension Service {
  /// The update policy as the cluster applies it.
  var effectiveUpdate: UpdatePolicy { ServiceState(specification: self, revision: 0).replacement }

  /// The effect of writing or omitting the default `order: stop-first`; nil if that has not changed, or does not matter.
  func effectOfWrittenOrder(replacing deployed: Service) -> String? {
    guard update.isStopFirstWritten != deployed.update.isStopFirstWritten,
      update.order == deployed.update.order,
      isSingle, job == nil
    else { return nil }
    return update.isStopFirstWritten
      ? "no task is replaced; `order: stop-first` now also applies when its task fails or moves"
      : "no task is replaced; the file no longer asks for `order: stop-first` when its task fails or moves"
  }
}
