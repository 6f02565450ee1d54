import APIDocuments
import Cluster

extension ClusterStatus {
  var servicesWithoutJobs: [Service] {
    let jobs = Set((jobs ?? []).map(\.name))
    return services.filter { !jobs.contains($0.name) }
  }

  /// The status of one stack. The problems of the cluster and of its nodes stay, because they concern every stack.
  func narrowed(toStack stack: String) -> ClusterStatus {
    var status = resources(ofStack: stack)
    guard let details = problemDetails else { return status }
    let owners = ProblemOwners(self)
    let relevant = details.indices.filter { [nil, stack].contains(owners.stack(of: details[$0])) }
    // Another stack's problem stays if it is the cause of a relevant one.
    let kept = Set(relevant + relevant.compactMap { details[$0].cause }).filter(details.indices.contains)
      .sorted()
    status.problemDetails = kept.map { index in
      var detail = details[index]
      detail.cause = detail.cause.flatMap(kept.firstIndex(of:))
      return detail
    }
    let dropped = Set(details.map(\.message)).subtracting(kept.map { details[$0].message })
    status.problems.removeAll(where: dropped.contains)
    return status
  }

  /// The status without other stacks' resources, and without the verdicts on the whole cluster.
  func resources(ofStack stack: String) -> ClusterStatus {
    func isOwn(_ name: String) -> Bool { name.hasPrefix(stack + "/") }
    var status = self
    status.stacks = [stack]
    status.heldStacks = (heldStacks ?? []).contains(stack) ? [stack] : nil
    status.services = services.filter { isOwn($0.name) }
    status.jobs = jobs?.filter { isOwn($0.name) }
    status.databases = databases.filter { $0.stack == stack }
    // The nodes' own caches hold the pages of every stack.
    status.caches = caches.filter { [nil, stack].contains($0.stack) }
    status.routes = routes?.filter { isOwn($0.service) }
    status.certificates = certificates?.filter { isOwn($0.name) }
    status.ingresses = ingresses?.filter { $0.stack == stack }
    status.volumes = volumes?.filter { $0.stack == stack || $0.services.contains(where: isOwn) }
    let shared = (sharedVolumes ?? []).filter { $0.stack == stack || $0.services.contains(where: isOwn) }
    status.sharedVolumes = shared.isEmpty ? nil : shared
    let moving = (moves ?? []).filter { $0.services.contains(where: isOwn) }
    status.moves = moving.isEmpty ? nil : moving
    let subjects = [stack] + status.databases.map(\.name) + shared.map(\.source)
    status.operations = operations?.filter { isOwn($0.subject) || subjects.contains($0.subject) }
    status.visitors = nil
    status.clusterBackup = nil
    status.recoverability = nil
    return status
  }
}
