import Cluster
import Glibc

/// Finds the other machines that answer for an ingress's addresses.
struct AddressProbes {
  struct Target: Hashable {
    let stack: String
    let address: IPAddress
    /// Nil if no neighbour can have the address.
    let link: NeighbourSocket.Link?
    /// Otherwise no node has it yet.
    let isHeld: Bool
  }

  private enum Verdict: Equatable {
    case unknown, free
    case inUse(by: [UInt8])
  }

  private struct Probe {
    let startsAt: ContinuousClock.Instant
    var nextAt: ContinuousClock.Instant
    var unanswered = 0
    var verdict = Verdict.unknown

    var interval: Swift.Duration {
      switch verdict {
      case .unknown: .milliseconds(250)
      case .inUse: .seconds(1)
      case .free: .seconds(2)
      }
    }
  }

  /// A former holder drops the address within 3 s, and must not be taken for another machine.
  private static let heldBeforeProbing = Swift.Duration.seconds(5)
  private static let unansweredUntilFree = 3

  private var probes: [Target: Probe] = [:]
  private var sockets: [NeighbourSocket.Link: NeighbourSocket] = [:]
  /// Linux answers for an address on all its interfaces, and two may be on one link.
  private var ownHardwareAddresses: [[UInt8]] = []

  mutating func watch(_ targets: [Target], on host: HostInterfaces) {
    ownHardwareAddresses = host.interfaces.compactMap(\.hardwareAddress)
    probes = probes.filter { targets.contains($0.key) }
    sockets = sockets.filter { link, _ in targets.contains { $0.link == link } }
    for target in targets {
      let start = ContinuousClock.now + (target.isHeld ? Self.heldBeforeProbing : .zero)
      if probes[target] == nil {
        probes[target] = Probe(startsAt: start, nextAt: start, verdict: target.link == nil ? .free : .unknown)
      }
      // A node that cannot open it cannot announce the address either, and reports that.
      if let link = target.link, sockets[link] == nil { sockets[link] = try? NeighbourSocket(on: link) }
    }
  }

  /// Reads the answers, and sends the probes that are due.
  mutating func step() {
    let now = ContinuousClock.now
    let claims = sockets.mapValues { $0.claims() }
    for (target, var probe) in probes where now >= probe.startsAt {
      guard let link = target.link else { continue }
      for claim in claims[link] ?? []
      where claim.address == target.address && !ownHardwareAddresses.contains(claim.hardwareAddress) {
        probe.verdict = .inUse(by: claim.hardwareAddress)
        probe.unanswered = 0
      }
      if now >= probe.nextAt {
        if probe.unanswered >= Self.unansweredUntilFree { probe.verdict = .free }
        sockets[link]?.ask(for: target.address)
        probe.unanswered = probe.unanswered + 1
        probe.nextAt = now + probe.interval
      }
      probes[target] = probe
    }
  }

  func fill(_ report: inout IngressReport) {
    for (target, probe) in probes.sorted(by: { $0.key.address < $1.key.address })
    where target.stack == report.stack {
      if case .inUse(let other) = probe.verdict {
        report.conflicts.append(.init(address: target.address.description, hardwareAddress: other))
      }
      if probe.verdict == .free, !target.isHeld { report.freeAddresses.append(target.address.description) }
      if probe.verdict != .free, report.generation == 0 { report.isInUse = true }
    }
  }
}

extension IngressLayout {
  /// The addresses that wait for a probe, and a holder's. During a handover the former holder may answer too.
  func probeTargets(of entry: IngressPlan.Entry, isHeld: Bool) -> [AddressProbes.Target] {
    let held = isHeld && entry.nextHops.isEmpty ? entry.addresses : []
    return (entry.unprobed + held).compactMap { address in
      guard let interface = interface(for: address, of: entry), interface.isRunning else { return nil }
      // A provider's router may answer for any address.
      let isRouted = interface.isRouted(address)
      let link = interface.hardwareAddress.map {
        NeighbourSocket.Link(
          index: if_nametoindex(interface.name), hardwareAddress: $0, isIPv6: address.isIPv6)
      }
      return AddressProbes.Target(
        stack: entry.stack, address: address.address, link: isRouted ? nil : link,
        isHeld: held.contains(address))
    }
  }
}
