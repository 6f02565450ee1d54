import WireFormat

/// The pair of hosts whose routes were removed lately. A host that returns, in any stack, has it until its own is issued.
struct SpareCertificate: Hashable, Sendable {
  static let lifetimeMilliseconds: Int64 = 3_600_000

  var hosts: [String]
  var pair: CertificatePair
  var endMilliseconds: Int64
}

extension SpareCertificate: WireRecord {
  static let blank = Self(hosts: [], pair: .blank, endMilliseconds: 0)

  mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &hosts)
    coder.field(2, &pair)
    coder.field(3, &endMilliseconds)
  }
}

extension [SpareCertificate] {
  /// Adds the hosts that an entry has removed, and drops those that have a route again.
  mutating func follow(_ new: Certificates, after old: Certificates, time: Int64) {
    let routed = Set(new.services.values.flatMap(\.specification.routes).map(\.host))
    for place in indices { self[place].hosts.removeAll(where: routed.contains) }
    removeAll { $0.hosts.isEmpty }
    let end = time &+ SpareCertificate.lifetimeMilliseconds
    for host in old.certificates.routedHosts(of: old.services) where !routed.contains(host.host) {
      guard let pair = old.trustedPair(of: host) else { continue }
      if let place = firstIndex(where: { $0.endMilliseconds == end && $0.pair == pair }) {
        self[place].hosts.append(host.host)
      } else {
        append(SpareCertificate(hosts: [host.host], pair: pair, endMilliseconds: end))
      }
    }
  }
}
