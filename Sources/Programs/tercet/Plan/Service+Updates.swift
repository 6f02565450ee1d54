import Cluster

extension Service {
  /// The update policy as the cluster applies it.
  func effectiveUpdate(replacing deployed: Service) -> UpdatePolicy {
    var service = ServiceState(specification: self, revision: 2)
    service.revisions.insert(.init(number: 1, template: deployed.template), at: 0)
    service.rollout = Rollout(from: 1, to: 2)
    return service.replacement
  }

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
