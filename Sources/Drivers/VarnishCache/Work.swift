import Cluster

/// One step's purges, grouped by mechanism.
struct Work {
  var exact: [PurgeRequest] = []
  /// The paths that name no host. `bans` covers them too.
  private(set) var paths: [String] = []
  /// The requests with headers for the site's VCL.
  var forwarded: [PurgeRequest] = []
  var bans: [Ban] = []
  var keys: [String] = []
  var softKeys: [String] = []

  /// Whether any ban relies on the address headers that `tercet.vcl` adds to objects.
  private(set) var needsNames = false
  private static let names = ["obj.http.x-url", "obj.http.x-host"]

  /// Bans that an earlier version committed to the log, and that this one refuses to send to Varnish.
  var refusals: [BanExpression.Malformed] = []

  /// Flushes the whole cache.
  static let flush: Work = {
    var work = Work([])
    work.bans = [Ban(expression: .everything)]
    return work
  }()

  /// Drops addresses and keys that no request could carry, since they cannot be cached.
  ///
  /// - Parameter sites: the hosts of a request that names none.
  init(_ purges: [Purge], sites: [String] = []) {
    for purge in purges {
      switch purge {
      case .address(let host, let path):
        guard isAddress(path), host.map(isPrintable) ?? true else { continue }
        if let host, path.utf8.count <= Self.longestExact {
          exact.append(PurgeRequest(host: host, path: path))
          continue
        }
        needsNames = true
        if let host {
          bans += Ban.addresses([path], host: host)
        } else {
          paths.append(path)
        }
      case .ban(let expression):
        do {
          let ban = try BanExpression(parsing: expression)
          needsNames = needsNames || ban.conditions.contains { Self.names.contains($0.field) }
          bans.append(Ban(expression: ban))
        } catch {
          refusals.append(error)
        }
      case .key(let key, let soft):
        guard isPrintable(key) else { continue }
        if soft { softKeys.append(key) } else { keys.append(key) }
      case .request(let request):
        // The keys accompany the request, and `tercet.vcl` needs no rule of the site for them.
        if !request.headers.allSatisfy(\.namesKeys) { forwarded += request.requests(sites: sites) }
      case .flush: bans.append(Ban(expression: .everything))
      }
    }
    bans += Ban.addresses(paths, host: nil)
    if !refusals.isEmpty { bans.append(Ban(expression: .everything)) }
  }

  /// Adds the bans and tags of other work, each once.
  mutating func merge(_ other: Work) {
    bans += other.bans.filter { !bans.contains($0) }
    keys.add(other.keys)
    softKeys.add(other.softKeys)
    forwarded = (forwarded + other.forwarded).withoutRepeats
  }

  /// Whether the work flushes the whole cache.
  var isFlush: Bool { bans.contains(Ban(expression: .everything)) }

  /// The longest path that fits in Varnish's request line.
  private static let longestExact = 8_000

  /// Leaves only what the command line can do. Returns why that flushes the whole cache, if it does.
  mutating func doWithoutRequests() -> String? {
    banAddresses()
    guard let request = forwarded.first else { return nil }
    forwarded = []
    bans.append(Ban(expression: .everything))
    return "a cache with the label tercet.cache takes no PURGE with \(request.headerNames); remove the label"
  }

  /// Turns exact purges into bans.
  mutating func banAddresses() {
    addBansOfAddresses()
    exact = []
  }

  /// Adds bans for the exact purges. A ban finds a page however it is hashed.
  mutating func addBansOfAddresses() {
    if !exact.isEmpty { needsNames = true }
    var byHost: [(host: String, paths: [String])] = []
    for target in exact {
      if let place = byHost.firstIndex(where: { $0.host == target.host }) {
        byHost[place].paths.append(target.path)
      } else {
        byHost.append((target.host, [target.path]))
      }
    }
    bans += byHost.flatMap { Ban.addresses($0.paths, host: $0.host) }
  }
}

extension [String] {
  /// Adds the missing tags, comparing bytes: two Unicode forms of one word are different tags.
  fileprivate mutating func add(_ others: [String]) {
    var known = Set(map { [UInt8]($0.utf8) })
    self += others.filter { known.insert([UInt8]($0.utf8)).inserted }
  }
}

func isAddress(_ path: String) -> Bool { path.utf8.first == UInt8(ascii: "/") && isPrintable(path) }

func isPrintable(_ text: String) -> Bool {
  !text.isEmpty && text.allBytes { $0 > 0x20 && $0 != 0x7F }
}
