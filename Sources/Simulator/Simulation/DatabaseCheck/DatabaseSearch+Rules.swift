import Cluster
import Timing

// The rules of the search rest on what happened to the clients' commits, never on what the core has concluded.

/// The fate of the commits.
struct Truth: Hashable, Sendable {
  var acknowledged: Commits = 0
  /// The commits whose loss an operator has accepted, or could not be detected.
  var excused: Commits = 0
  /// The commits that the leader could know of at the last jump of time. It records them before the cluster
  /// comes to rest.
  var due: Commits = 0
  /// The commits that the log must know of.
  var recorded: Commits = 0
  /// Whether a revert or a takeover has happened. Without one, the healed cluster needs no operator.
  var mayNeedOperator = false
}

struct NodeTruth: Hashable, Sendable {
  /// The acknowledged commits that the running manager has seen in its own primary, and in other nodes' reports.
  var observed: Commits = 0
  var heard: Commits = 0
  /// The commits that a revert took from its copy.
  var reverted: Commits = 0
  /// The reverted commits whose absence could not be detected.
  var undetectable: Commits = 0
  /// An operator has chosen the other copy, and this node may not know yet.
  var isGivenUp = false
}

extension DatabaseSearchState {
  mutating func acknowledge(on node: Int) {
    truth.acknowledged |= nodes[node].server.waiting
    if nodes[node].truth.isGivenUp { truth.excused |= nodes[node].server.waiting }
    nodes[node].server.waiting = 0
  }

  mutating func revert(_ node: Int) {
    guard let snapshot = nodes[node].snapshot.take() else { return }
    nodes[node].truth.reverted |= nodes[node].server.wal.commits & ~snapshot.wal.commits
    nodes[node].server.directory = snapshot
    truth.mayNeedOperator = true
  }

  mutating func noteTakeover(on node: Int) {
    truth.excused |= missing(on: node)
    nodes[node].truth.isGivenUp = false
    nodes[1 - node].truth.isGivenUp = true
    truth.mayNeedOperator = true
  }

  mutating func noteObservation(on node: Int) {
    // A primary shows its own position while it is alone, and otherwise that of its synchronous standby.
    let server = nodes[node].server
    let isAlone = server.waits(for: 0)
    guard isAlone || streamName(of: 1 - node).map(server.waits) == true else { return }
    nodes[node].truth.observed |= truth.acknowledged & nodes[isAlone ? node : 1 - node].server.wal.commits
  }

  /// The commits that a report would tell a manager of. One without a state does not know the database.
  func unheard(by listener: Int, from sender: Int) -> Commits {
    nodes[listener].state == 0 ? 0 : nodes[sender].truth.observed & ~nodes[listener].truth.heard
  }

  mutating func noteJump(_ level: UInt8) {
    truth.due = known & ~truth.recorded
    // The first jump is shorter than any wait for the other copy.
    noteUndetectable(hasWaited: level > 1)
  }

  mutating func noteRest() {
    truth.recorded = truth.recorded | truth.due
    truth.due = 0
  }

  /// The acknowledged commits that a node's copy lacks without an excuse.
  fileprivate func missing(on node: Int) -> Commits {
    truth.acknowledged & ~truth.excused & ~nodes[node].server.wal.commits
  }

  /// The commits that the log must know of, or a manager that the leader hears.
  private var known: Commits {
    guard let leader else { return truth.recorded }
    return (0..<3).reduce(truth.recorded) {
      hears(Int(leader), $1) ? $0 | nodes[$1].truth.observed | nodes[$1].truth.heard : $0
    }
  }

  /// The one loss that cannot be detected: a revert took commits that no surviving manager knows of, and the other copy
  /// lacks them too, or could not be compared although the cluster waited for it.
  fileprivate mutating func noteUndetectable(hasWaited: Bool) {
    guard let leader = leader.map(Int.init) else { return }
    for node in 0..<2 where nodes[node].truth.reverted != 0 && areInTouch(node, leader) {
      let unknown = missing(on: node) & nodes[node].truth.reverted & ~known
      let other = 1 - node
      truth.excused |= unknown & ~nodes[other].server.wal.commits
      let isComparable = hears(leader, other) && !isDelayed(.observe, on: other) && nodes[other].state != 0
      if hasWaited, !isComparable { nodes[node].truth.undetectable |= unknown }
    }
  }
}

extension DatabaseSearch {
  /// A healthy run within the bounds takes fewer steps. The end of a conflict skips a thousand epochs.
  private static let mostEpochs: UInt64 = 60

  /// Runs after every event.
  mutating func check(_ state: inout DatabaseSearchState) {
    state.noteUndetectable(hasWaited: false)
    for node in 0..<2 {
      let server = state.nodes[node].server
      state.nodes[node].truth.reverted &= ~server.wal.commits
      state.nodes[node].truth.undetectable &= state.nodes[node].truth.reverted
      if state.streamName(of: node) != nil { state.nodes[node].truth.isGivenUp = false }
      if server.isPrimary, !state.nodes[node].truth.isGivenUp { checkPrimary(on: node, &state) }
      if server.wal.isFull { violate(.convergence, "the servers keep stopping and taking over") }
    }
    if core.database(in: state.state).epoch % 1_000 > Self.mostEpochs {
      violate(.convergence, "the database keeps changing its mode")
    }
  }

  /// A replaced primary may run on without the latest commits, as long as it cannot acknowledge any.
  private mutating func checkPrimary(on node: Int, _ state: inout DatabaseSearchState) {
    let server = state.nodes[node].server
    let lost = state.missing(on: node)
    guard lost != 0 else { return }
    let canAcknowledge = server.waits(for: 0) || state.streamName(of: 1 - node).map(server.waits) == true
    guard canAcknowledge || core.database(in: state.state).mayServe(on: CoreSteps.names[node]) else { return }
    if lost & ~state.nodes[node].truth.undetectable == 0 {
      state.truth.excused |= lost
    } else {
      violate(
        .noLostRow,
        "\(CoreSteps.names[node]) serves as the primary with \(server.wal), without acknowledged commit "
          + "\(lost.trailingZeroBitCount + 1)")
    }
  }

  /// Excused commits count too: an operator may still want them.
  mutating func checkDiscarded(
    _ old: SmallWAL, for new: SmallWAL, on node: Int, _ state: DatabaseSearchState
  ) {
    let lost = state.truth.acknowledged & old.commits & ~new.commits
    guard lost != 0 else { return }
    violate(
      .acknowledgedDataIsKept,
      "\(CoreSteps.names[node]) replaces \(old) by \(new), and with it acknowledged commit "
        + "\(lost.trailingZeroBitCount + 1)")
  }
}
