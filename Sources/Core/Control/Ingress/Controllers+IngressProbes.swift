import Cluster

extension Controllers {
  /// Releases an added address once every node that is heard and could take it has found it free.
  func probedAddress(of stack: String, _ ingress: IngressState, _ input: ControllerInput) -> IngressChange? {
    guard !ingress.unprobedAddresses.isEmpty else { return nil }
    let reports = input.reports.keys.compactMap { node -> IngressReport? in
      guard input.hasHeard(node), input.state.mayHold(node, ingressOf: stack) else { return nil }
      return input.report(of: node, within: settings.nodeLostAfter)?.ingress(of: stack)
    }
    let free = ingress.unprobedAddresses.first { address in
      reports.contains { $0.freeAddresses.contains(address) }
        && reports.allSatisfy { seen in
          !seen.isInUse && !seen.conflicts.contains { $0.address == address }
            && (seen.freeAddresses.contains(address) || seen.obstacle != nil)
        }
    }
    return free.map { .probed(address: $0) }
  }
}
