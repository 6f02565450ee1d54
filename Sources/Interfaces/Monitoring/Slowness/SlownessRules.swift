package import Cluster

internal import struct Timing.DurationText

/// Decides from a node's measurements whether it is slow. A problem needs many bad rounds to begin and many good
/// rounds to end, so that a pause or a cut raises none, and a value near a limit does not flap. Pure.
package struct SlownessRules {
  /// The time between two rounds. It is not a multiple of the usual periods of CPU quotas, because a throttled
  /// process runs at the start of each period.
  package static let interval = Duration.milliseconds(1_250)
  /// Half of the shortest election timeout, and far more than a busy machine delays a process or a sync.
  static let limit = Duration.milliseconds(250)

  /// The measurements of one round.
  package struct Round {
    /// How late the process woke up.
    package var delay: Duration
    /// The time of the latest sync, by directory.
    package var syncs: [String: Duration] = [:]
    /// The packets since the link exists, by peer.
    package var packets: [String: (sent: UInt64, lost: UInt64)] = [:]

    package init(delay: Duration) { self.delay = delay }
  }

  private var delays = Durations()
  private var disks: [String: Durations] = [:]
  private var links: [String: Losses] = [:]

  package init() {}

  package mutating func add(_ round: Round) {
    delays.add(round.delay)
    // A process that is kept waiting also measures its syncs too long.
    if round.delay < Self.limit {
      for (directory, time) in round.syncs { disks[directory, default: Durations()].add(time) }
    }
    links = links.filter { round.packets[$0.key] != nil }
    for (peer, packets) in round.packets { links[peer, default: Losses()].add(packets) }
  }

  /// The messages hold no measured values, because each change of a report wakes the controllers.
  package var problems: [Problem] {
    let limit = DurationText(Self.limit)
    var problems: [Problem] = []
    if delays.isSlow {
      problems.append(Problem(.nodeStarved, "it is starved: tercetd keeps waiting more than \(limit) to run"))
    }
    let directories = disks.filter(\.value.isSlow).keys.sorted().joined(separator: " and ")
    if !directories.isEmpty {
      problems.append(
        Problem(.diskSlow, "its disk is slow: fsync takes more than \(limit) in \(directories)"))
    }
    let peers = links.filter(\.value.isLossy).keys.sorted()
    return problems + peers.map { Problem(.packetLoss, "its link to \($0) loses packets", subject: $0) }
  }

  private struct Durations {
    private var wasSlow: [Bool] = []
    private(set) var isSlow = false

    mutating func add(_ duration: Duration) {
      wasSlow = wasSlow.suffix(9) + [duration >= SlownessRules.limit]
      isSlow = wasSlow.count { $0 } >= (isSlow ? 2 : 7)
    }
  }

  private struct Losses {
    private var total: (sent: UInt64, lost: UInt64)?
    private var rounds: [(sent: UInt64, lost: UInt64)] = []
    private(set) var isLossy = false

    mutating func add(_ latest: (sent: UInt64, lost: UInt64)) {
      defer { total = latest }
      // The counts begin again when a peer is replaced.
      guard let total, latest.sent >= total.sent, latest.lost >= total.lost else { return }
      rounds = rounds.suffix(23) + [(latest.sent - total.sent, latest.lost - total.lost)]
      if isLossy {
        isLossy = rounds.suffix(16).contains { $0.lost * 100 > $0.sent } && loses(percent: 2)
        if !isLossy { rounds = [] }
      } else {
        isLossy = rounds.count { $0.lost > 0 } >= 6 && loses(percent: 5)
      }
    }

    private func loses(percent: UInt64) -> Bool {
      let sent = rounds.map(\.sent).reduce(0, +)
      let lost = rounds.map(\.lost).reduce(0, +)
      return lost * 100 >= sent * percent
    }
  }
}
