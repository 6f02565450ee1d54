import Cluster

extension RandomValues {
  mutating func ingress() -> Ingress { Ingress(addresses: texts(), interface: optional { $0.text() }) }

  mutating func ingressChange() -> IngressChange {
    switch below(5) {
    case 4: return .probed(address: text())
    case 0: return .move(to: text())
    case 1: return .decline(reason: text())
    case 2: return .endHandover(generation: uint())
    default:
      let handover = optional { IngressState.Handover(node: $0.text(), nextHops: $0.texts()) }
      return .assign(text(), after: uint(), reason: text(), handover: handover)
    }
  }

  mutating func ingressReport() -> IngressReport {
    var report = IngressReport(stack: text(), generation: uint())
    (report.isHeld, report.isInUse, report.hasConnections) = (bool(), bool(), bool())
    (report.hearsHolder, report.isSettled, report.lacksPrimary) = (bool(), bool(), bool())
    report.obstacle = optional { $0.text() }
    (report.nextHops, report.freeAddresses) = (texts(), texts())
    report.conflicts = list { .init(address: $0.text(), hardwareAddress: Array($0.text().utf8)) }
    return report
  }
}
