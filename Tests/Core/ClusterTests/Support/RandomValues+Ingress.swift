import Cluster
import Timing

extension RandomValues {
  mutating func ingress() -> Ingress {
    var ingress = Ingress(addresses: texts(), interface: optional { $0.text() })
    ingress.propagationDelay = optional { $0.duration() }
    ingress.rateLimit = optional { RateLimit(count: $0.int(), period: $0.duration()) }
    ingress.constraints = optional { [$0.constraint()] }
    return ingress
  }

  mutating func ingressChange() -> IngressChange {
    switch below(7) {
    case 5: return .probed(address: text())
    case 0: return .move(to: text())
    case 1: return .decline(reason: text())
    case 2: return .endHandover(generation: uint())
    case 3: return .rerouted(generation: uint())
    case 4: return .steady(generation: uint())
    default:
      var handover = optional { IngressState.Handover(node: $0.text(), nextHops: $0.texts()) }
      let isRerouting = bool()
      handover?.isRerouting = isRerouting
      return .assign(text(), after: uint(), reason: text(), handover: handover)
    }
  }

  mutating func ingressReport() -> IngressReport {
    var report = IngressReport(stack: text(), generation: uint())
    report.isHeld = bool()
    report.isInUse = bool()
    report.hasConnections = bool()
    report.hearsHolder = bool()
    report.isSettled = bool()
    report.obstacle = optional { $0.text() }
    report.nextHops = texts()
    report.freeAddresses = texts()
    report.conflicts = list { .init(address: $0.text(), hardwareAddress: $0.octets()) }
    return report
  }
}
