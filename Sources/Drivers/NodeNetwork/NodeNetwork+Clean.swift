public import Cluster

extension NodeNetwork {
  /// Removes the network from a node that has left its cluster, also the parts that exist without a plan.
  public func clean() async -> ActionResult {
    await Hairpin.load(nil)
    await ProbeNamespace.removeDevice()
    return await perform(nil)
  }
}
