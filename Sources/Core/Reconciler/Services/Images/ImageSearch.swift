import Cluster
import Timing

/// The attempts to get one image that a node lacks. Each round tries every pull, and then a copy from every node that
/// holds the image.
struct ImageSearch: Hashable, Sendable {
  /// A pull may hang for minutes, so a copy begins beside it after this time.
  private static let pullHeadStart = Duration.seconds(20)
  /// Outlasts the restart of a registry.
  private static let outagePatience = Duration.seconds(15)
  /// The other nodes have reported by then whether they hold or pull the image.
  private static let reportPatience = Duration.seconds(3)

  /// The ways to get the image at present.
  struct Options {
    var pulls: [ImageRequest]
    var copies: [ImageRequest]
    /// A node that could send the image is heard.
    var hasSenders: Bool
    /// Whether a node that could send the image is pulling it.
    var isExpected: Bool
  }

  private let began: Instant
  private var roundBegan: Instant
  /// The time of the next round, or nil until all options of the round have failed.
  private var nextRound: Instant?
  /// When the first round had failed. Patience begins then, so that a long pull that breaks is repeated.
  private var firstFailure: Instant?
  private var tried: [ImageRequest] = []
  private var ownFailure: FailureText?
  private(set) var copyFailure: FailureText?
  /// A pull has failed without a definite answer of the registry.
  private(set) var mayBeOutage = false
  /// The node's own engine has rejected a copy, as on a full disk.
  private(set) var cannotStore = false
  /// A pull of the first round is due or under way.
  private(set) var isPulling = false
  /// Tasks and updates wait no longer. The rounds go on.
  private(set) var hasFailed = false

  init(at now: Instant) {
    began = now
    roundBegan = now
  }

  var failure: FailureText {
    switch (ownFailure, copyFailure) {
    case (let own?, let copy?): "\(own); \(copy)"
    case (let only?, nil), (nil, let only?): only
    case (nil, nil):
      "this node lacks the image, and no reachable manager holds it: run `tercet image push`, and deploy again"
    }
  }

  /// The request that should be under way; nil between rounds.
  mutating func next(among options: Options, at now: Instant) -> ImageRequest? {
    if let due = nextRound, now >= due {
      tried = []
      roundBegan = now
      nextRound = nil
    }
    let pull = options.pulls.first { !tried.contains($0) }
    let copy = options.copies.first { !tried.contains($0) }
    isPulling = pull != nil && roundBegan == began
    if let request = now - roundBegan < Self.pullHeadStart ? pull ?? copy : copy ?? pull {
      nextRound = nil
      return request
    }
    firstFailure = firstFailure ?? now
    let elapsed = now - (firstFailure ?? now)
    let pause = Self.pause(after: elapsed)
    nextRound = nextRound ?? now + pause
    let patience = mayBeOutage ? Self.outagePatience : options.hasSenders ? Self.reportPatience : .zero
    if cannotStore || elapsed >= patience && !options.isExpected { hasFailed = true }
    return nil
  }

  /// A round may transfer a whole image in vain, so rounds become rare if the cause stays.
  private static func pause(after elapsed: Duration) -> Duration {
    guard elapsed < .seconds(600) else { return .seconds(300) }
    return min(max(.seconds(1), Duration(nanoseconds: elapsed.nanoseconds / 2)), .seconds(10))
  }

  mutating func didFail(_ request: ImageRequest, _ result: ActionResult) {
    let isRefused = if case .refused = result { true } else { false }
    switch request.source {
    case .local:
      ownFailure = result.failure ?? ownFailure
    case .registry:
      tried.append(request)
      ownFailure = result.failure
      mayBeOutage = isRefused
    case .node:
      tried.append(request)
      copyFailure = result.failure
      cannotStore = isRefused
    }
  }
}
