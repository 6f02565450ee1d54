import Cluster
import Raft

/// Varnish on one machine: its cached pages and the purges it has received.
public struct CacheModel: Sendable {
  public var isReachable = true
  /// Whether the cache can be flushed. False behind a purger whose VCL has no rule for a flush. It then
  /// removes only the pages that purges name.
  var canFlush = true
  var isSlow = false
  var isHalfDone = false
  var answersTwice = false
  /// A number that changes when the memory is lost.
  private(set) var instance = 1
  /// Pages that are held, in the version fetched last. Looked up, never iterated.
  private var pages: [String: UInt64] = [:]
  /// The highest purge index applied since the memory was lost.
  private(set) var through: Index = 0
  public private(set) var purges = 0
  public private(set) var flushes = 0
  /// The newest action's index, the manager's process generation that sent it, and whether that manager knows
  /// its outcome.
  private var newest: (through: Index, life: Int, isKnown: Bool)?

  /// The driver's state in one process generation: the highest index applied, and the start index of each
  /// action that still needs its second pass.
  private var driver: (life: Int, carried: Index, unsettled: [Index]) = (0, 0, [])

  /// The site's VCL purges the page that this header of a request names.
  static let pageHeader = "x-page"

  init(canFlush: Bool = true) { self.canFlush = canFlush }

  /// Whether the step needs a flush that this cache cannot do.
  func leavesOut(_ step: CacheAction.Step) -> Bool {
    guard !canFlush else { return false }
    guard case .purge(let purges, _) = step else { return true }
    return purges.contains { Self.page(of: $0) == nil }
  }

  mutating func fetch(_ path: String, version: UInt64) { pages[path] = max(pages[path] ?? 0, version) }

  /// The version a visitor is served without asking the origin; nil for a miss.
  public func version(of path: String) -> UInt64? { pages[path] }

  /// Records an action. Returns a violation if it goes back in the log although the manager knows that a
  /// later one succeeded. A manager must repeat actions after a restart or an unknown outcome.
  mutating func take(_ step: CacheAction.Step, life: Int, isKnown: Bool) -> String? {
    let (through, isAhead) =
      switch step {
      // An empty step is the probe of a cache behind a purger.
      case .purge([], let through) where !canFlush: (through, through >= newest?.through ?? 0)
      case .purge(_, let through): (through, through > newest?.through ?? 0)
      case .flush(let through): (through, through >= newest?.through ?? 0)
      }
    // Ignore actions of other process generations: a dead manager's last action may take effect after its
    // successor has started.
    let isSameLife = newest?.life == life
    defer { newest = (max(through, isSameLife ? newest?.through ?? 0 : 0), life, isKnown) }
    guard let newest, newest.life == life, newest.isKnown, !isAhead else { return nil }
    return "a cache that was told through \(newest.through) was told again through \(through)"
  }

  mutating func carryOut(_ action: CacheAction) {
    // An action that succeeded but was not recorded is repeated. That goes back in the log, and is harmless.
    forget(action.step)
    switch action.step {
    case .purge(let purged, let through):
      purges += purged.count
      self.through = max(self.through, through)
    case .flush(let through):
      flushes += 1
      self.through = max(self.through, through)
    }
  }

  private mutating func forget(_ step: CacheAction.Step) {
    guard case .purge(let purged, _) = step else {
      if canFlush { pages = [:] }
      return
    }
    for purge in purged {
      if let path = Self.page(of: purge) { pages[path] = nil } else if canFlush { pages = [:] }
    }
  }

  /// The purged page, or nil for a purge of all pages.
  static func page(of purge: Purge) -> String? {
    switch purge {
    case .address(_, let path): path
    case .request(let request): request.headers[pageHeader] ?? request.path
    case .ban, .key, .flush: nil
    }
  }

  // MARK: Fetches in flight during a purge

  /// Stores a page as it was when its fetch began, unless the cache has restarted since.
  mutating func endFetch(_ path: String, edition: UInt64, instance: Int) {
    if instance == self.instance { pages[path] = edition }
  }

  /// Records that the driver has applied an action and will repeat it. Returns the index after which the
  /// action begins.
  mutating func beginSecondPass(of step: CacheAction.Step, life: Int) -> Index {
    if driver.life != life { driver = (life, 0, []) }
    let previous: Index
    switch step {
    case .purge(_, let through):
      previous = driver.carried
      driver.carried = max(driver.carried, through)
    case .flush(let through):
      previous = 0
      driver.carried = max(driver.carried, through)
    }
    driver.unsettled.append(previous)
    return previous
  }

  mutating func endSecondPass(of step: CacheAction.Step, behind previous: Index) {
    forget(step)
    if let place = driver.unsettled.firstIndex(of: previous) { driver.unsettled.remove(at: place) }
  }

  /// The index up to which no second pass is pending, as the driver reports it.
  func settledThrough(life: Int) -> Index {
    driver.life == life ? driver.unsettled.min() ?? driver.carried : 0
  }

  mutating func restart() {
    pages = [:]
    instance += 1
  }
}
