import Cluster
import NIOCore
import NIOHTTP1
import ServerSupport
import Synchronization

/// Passes on the headers of a purge that the operator has listed, and reports the others that the site's VCL may miss.
final class PurgeHeaderFilter: Sendable {
  private let gateway: any ManagerGateway
  /// The headers that were reported in the current minute. All connections share them.
  private let reported = Mutex((headers: Set<DroppedHeader>(), until: NIODeadline.distantPast))

  /// Clients choose the names, and must not keep the manager busy with them.
  private static let reportsPerMinute = 32

  init(gateway: any ManagerGateway) { self.gateway = gateway }

  /// The purges that carry a request's listed headers; none if it has no such header.
  ///
  /// - Parameters:
  ///   - listed: names in lower case.
  ///   - stack: the stack whose purger was called; nil for the zone endpoint.
  ///   - hosts: called only for a request with listed headers.
  func purges(of head: HTTPRequestHead, listed: [String], stack: String?, hosts: () -> [String?]) -> [Purge] {
    var headers: [Setting] = []
    for (name, value) in head.headers {
      let lowered = name.lowercased()
      if listed.contains(lowered) {
        headers.append(Setting(lowered, value))
      } else if !PurgeHeaders.isExplained(lowered), PurgeHeaders.diagnostic(ofName: name) == nil {
        report(DroppedHeader(name: name, stack: stack, reason: .unlisted))
      }
    }
    guard let largest = headers.max(by: { $0.value.utf8.count < $1.value.utf8.count }),
      let path = PurgeTarget.path(of: head.uri)
    else { return [] }
    let purges = hosts().map {
      Purge.request(ForwardedPurge(stack: stack, host: $0, path: path, headers: headers))
    }
    guard State.diagnostic(of: purges) == nil, !headers.contains(where: \.value.holdsReplacement) else {
      report(DroppedHeader(name: largest.name, stack: stack, reason: .unfit))
      return []
    }
    return purges
  }

  private func report(_ header: DroppedHeader) {
    let isNew = reported.withLock { reported in
      let now = NIODeadline.now()
      if now >= reported.until { reported = ([], now + .minutes(1)) }
      return reported.headers.count < Self.reportsPerMinute && reported.headers.insert(header).inserted
    }
    if isNew { gateway.report(header) }
  }
}
