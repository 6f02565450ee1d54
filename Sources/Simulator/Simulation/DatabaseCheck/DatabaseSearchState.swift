/// One value for each of three nodes, without an allocation.
struct Trio<Element: Hashable & Sendable>: Hashable, Sendable {
  private var first: Element
  private var second: Element
  private var third: Element

  init(repeating element: Element) {
    first = element
    second = element
    third = element
  }

  subscript(node: Int) -> Element {
    get { node == 0 ? first : node == 1 ? second : third }
    set {
      if node == 0 { first = newValue } else if node == 1 { second = newValue } else { third = newValue }
    }
  }
}

/// A cluster of two data nodes, 0 and 1, and a witness, 2. The log is one committed sequence, of which a node may have
/// an older state.
struct DatabaseSearchState: Hashable, Sendable {
  struct Node: Hashable, Sendable {
    var isOn = true
    /// Its manager; 0 while none runs.
    var process: Handle = 0
    /// The state that its manager has applied; 0 until that has been current.
    var state: Handle = 0
    /// The view that its driver last reported.
    var view: Handle = 0
    var heard = Trio(repeating: CoreSteps.Heard())
    var server = SmallServer()
    var snapshot: SmallServer.Directory?
    /// The activities that stand still: one bit for each `Activity`.
    var delayed: UInt8 = 0
    var truth = NodeTruth()
  }

  /// The things that a node does by itself, in the order of their speed.
  enum Activity: UInt8, CaseIterable, Sendable {
    case report, apply, observe, stream, step

    var bit: UInt8 { 1 << rawValue }
  }

  var nodes = Trio(repeating: Node())
  /// The state after the last committed entry.
  var state: Handle
  /// Nil without a quorum.
  var leader: UInt8?
  var controllers: Handle = 0
  /// Bit n is set if the link opposite node n is cut.
  var cuts: UInt8 = 0
  var budget: DatabaseSearchBounds.Budget
  var truth = Truth()

  func isLinked(_ one: Int, _ other: Int) -> Bool { one == other || cuts & 1 << (3 - one - other) == 0 }

  /// Whether both managers run and can reach each other.
  func areInTouch(_ one: Int, _ other: Int) -> Bool {
    nodes[one].process != 0 && nodes[other].process != 0 && isLinked(one, other)
  }

  func isDelayed(_ activity: Activity, on node: Int) -> Bool {
    // A leader decides only on a state that has all entries.
    nodes[node].delayed & activity.bit != 0 && (activity != .apply || leader != UInt8(node))
  }

  /// Whether one manager's messages arrive at another.
  func hears(_ listener: Int, _ sender: Int) -> Bool {
    areInTouch(listener, sender) && (listener == sender || !isDelayed(.report, on: sender))
  }

  /// The other data node's server, if it runs as a primary and can be reached.
  func source(of node: Int) -> SmallServer? {
    let server = nodes[1 - node].server
    return isLinked(0, 1) && server.isPrimary && !server.rejectsPeer ? server : nil
  }

  /// The name under which a node's server streams; nil if it does not.
  func streamName(of node: Int) -> Handle? {
    guard case .standby(let name) = nodes[node].server.process, let source = source(of: node),
      nodes[node].server.wouldStream(from: source)
    else { return nil }
    return name
  }

  func view(of node: Int) -> ServerView {
    let server = nodes[node].server
    var view = ServerView(directory: server.directory, process: server.process)
    if let name = streamName(of: node) {
      view.streamName = name
    } else if let name = streamName(of: 1 - node) {
      view.streamName = name
      view.streamed = nodes[1 - node].server.wal
    }
    return view
  }
}

/// One step from a state to the next.
enum DatabaseSearchEvent: Hashable, Sendable {
  // MARK: The cluster's own
  case act(DatabaseSearchState.Activity, node: UInt8)
  case elect
  case decide
  /// The cluster has come to rest after a jump of time.
  case rest
  // MARK: Without a bound
  case jump(level: UInt8)
  case start(node: UInt8)
  case heal
  case resume(DatabaseSearchState.Activity, node: UInt8)
  // MARK: Within the budget
  case commit(node: UInt8)
  case crash(node: UInt8)
  case killManager(node: UInt8)
  case killServer(node: UInt8)
  case cut(links: UInt8)
  case snapshot(node: UInt8)
  case revert(node: UInt8)
  case switchover
  case takeOver(node: UInt8)
  /// A deployment with a time for `relax_after`.
  case relax
  case fail(node: UInt8, hasEffect: Bool)
  case delay(DatabaseSearchState.Activity, node: UInt8)
  // MARK: The check for dead ends
  /// All nodes return, all links heal and all delays end.
  case endFaults
}
