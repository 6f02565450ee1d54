import Cluster

/// Addresses of one host that a single request purges (`tercet.vcl`). For Varnish and the manager this costs
/// less than half as much as separate requests.
struct PurgeBundle: Hashable, Sendable {
  private(set) var targets: [PurgeRequest]

  /// Varnish moves to the next address with a restart, and allows four by default (`max_restarts`).
  private static let most = 5
  /// The bytes of addresses in one request: half of Varnish's header limit (`http_req_hdr_len`). Each restart
  /// stores another copy of the remaining ones.
  private static let mostBytes = 4_000

  /// The status when all of several addresses are purged. An earlier `tercet.vcl` purges only the first and
  /// answers 200.
  private static let allPurged = 207
  /// The status of a settling purge of one address when the page, or a hit-for-pass object, reappeared after
  /// each of several purges.
  static let isThereAgain = 409
  /// The statuses of an `atOnce` purge, for one address and for several: purged, with no fetch in progress.
  private static let settled = (one: 210, several: 217)
  /// Purged, but at least one address had an object.
  private static let unsettled = (one: 211, several: 218)

  /// Groups the addresses into bundles that are as large as possible.
  static func bundles(of targets: [PurgeRequest]) -> [PurgeBundle] {
    var bundles: [PurgeBundle] = []
    /// The index and size of each host's open bundle. It is never iterated, so its order does not matter.
    var open: [String: (place: Int, bytes: Int)] = [:]
    for target in targets {
      // The next address would meet the site's rules as they have left the request, unless they have not changed it.
      guard target.role == .literal || target.role == .unchanged else {
        bundles.append(PurgeBundle(targets: [target]))
        continue
      }
      let size = target.path.utf8.count + 1
      if let (place, bytes) = open[target.host], bundles[place].targets.count < most,
        bytes + size <= mostBytes, bundles[place].targets[0].host.hasBytes(of: target.host),
        bundles[place].targets[0].role == target.role
      {
        bundles[place].targets.append(target)
        open[target.host] = (place, bytes + size)
      } else {
        open[target.host] = (bundles.count, size)
        bundles.append(PurgeBundle(targets: [target]))
      }
    }
    return bundles
  }

  /// How an address is purged.
  enum Way: String {
    /// Does not wait for fetches.
    case plain = ""
    /// Waits until no fetch of the address is in progress, purges it, and reports whether it is also settled.
    case atOnce = "X-Tercet-At-Once"
    /// The second purge: waits until no fetch of the address is in progress, and purges the pages that
    /// arrived meanwhile.
    case settling = "X-Tercet-Settle"
  }

  func request(_ way: Way = .plain) -> PurgeText {
    var request = targets[0].head
    if targets.count > 1 {
      request.headers.append(("X-Tercet-More", targets.dropFirst().map(\.path).joined(separator: " ")))
    }
    if way != .plain { request.headers.append((way.rawValue, "1")) }
    return request
  }

  /// The status of every address in the bundle; nil if they have to be sent one by one.
  func status(by answer: Int) -> Int? {
    guard targets.count > 1 else { return answer }
    return answer == Self.allPurged ? 200 : nil
  }

  /// The outcome of an `atOnce` purge.
  func outcome(by answer: Int) -> Outcome {
    let isOne = targets.count == 1
    if answer == (isOne ? Self.settled.one : Self.settled.several) { return .settled }
    return answer == (isOne ? Self.unsettled.one : Self.unsettled.several) ? .purged : .refused
  }

  enum Outcome {
    /// No second purge is needed.
    case settled
    /// An object was cached, or may be being fetched.
    case purged
    /// It has to be purged in another way.
    case refused
  }

  /// One bundle for each address.
  var apart: [PurgeBundle] { targets.map { PurgeBundle(targets: [$0]) } }
}
