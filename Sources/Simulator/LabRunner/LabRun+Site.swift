import Cluster
import Foundation
import Simulation
import Synchronization

extension LabRun {
  /// Whether a visitor who arrives in the zone gets an answer from each of the site's services, and each of its
  /// databases has just acknowledged a row on a server that the zone reaches.
  ///
  /// - Parameter time: earlier rows do not count.
  func isServed(in zone: Zone, since time: Double) -> Bool {
    guard zone.hasData, faults.isUp(zone), !faults.has(.internet, zone) else { return false }
    let site = workload.site(clients.desired.withLock { $0.release })
    let earliest = max(time, observer.now - 1)
    let writes = clients.history.withLock { $0.writes.suffix(100) }.filter {
      $0.timeline != nil && $0.sent >= earliest && !faults.has(.cut(to: $0.zone), zone)
        && !faults.has(.cut(to: zone), $0.zone)
    }
    guard Set(writes.map(\.database)).isSuperset(of: site.flatMap(\.databases).map(\.name)) else {
      return false
    }
    let client = HTTPClient(isCancelled: lab.options.isInterrupted)
    workload.prepare(client)
    guard !lab.options.isPlone else { return workload.visit(zone, with: client) == nil }
    return site.allSatisfy { stack in
      guard stack.ingress == nil || hasIngressAddress(zone) else { return false }
      let address = stack.ingress == nil ? lab.layout.address(zone) : lab.layout.ingressAddress
      return stack.services.flatMap(\.template.ports).compactMap(\.published).allSatisfy {
        client.request("GET", "http://\(address):\($0)/ok", seconds: 1).error == nil
      }
    }
  }

  private func hasIngressAddress(_ zone: Zone) -> Bool {
    let addresses = try? lab.run("exec", zone.rawValue, "ip", "-brief", "address")
    return addresses?.contains(" \(lab.layout.ingressAddress)/") == true
  }
}
