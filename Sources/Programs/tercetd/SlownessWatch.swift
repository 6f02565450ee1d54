import Cluster
import ManagerRuntime
import Monitoring
import Peers
import ServerSupport
import ServiceLifecycle
import Support

/// Measures how fast this node's processor, disks and links are, for its metrics and its report.
struct SlownessWatch: ServiceLifecycle.Service {
  private let runtime: ManagerRuntime
  private let disks: [SyncProbe]
  private let delays: Histogram

  init(runtime: ManagerRuntime, directories: [(use: String, path: String)], registry: MetricsRegistry) {
    self.runtime = runtime
    let commits = registry.histogram(
      "tercet_commit_duration_seconds",
      help: "Time from appending an entry of the Raft log here to applying it.")
    runtime.observeCommits { commits.observe($0) }
    disks = directories.map { use, path in
      let syncs = registry.histogram(
        "tercet_disk_fsync_duration_seconds", help: "Time of a small test write with its fsync.",
        labels: [MetricLabel("use", use)])
      return SyncProbe(directory: path) { syncs.observe($0 / .seconds(1)) }
    }
    delays = registry.histogram(
      "tercet_scheduling_delay_seconds", help: "How late tercetd wakes from a sleep.")
    registry.addCollector { Self.families(of: runtime.links) }
  }

  func run() async throws {
    await cancelWhenGracefulShutdown { await watch() }
  }

  private func watch() async {
    var rules = SlownessRules()
    var reported = [Problem]()
    var due = ContinuousClock.now + SlownessRules.interval
    while await pause(for: due - .now) {
      var round = SlownessRules.Round(delay: due.duration(to: .now))
      due = .now + SlownessRules.interval
      delays.observe(round.delay / .seconds(1))
      for disk in disks { round.syncs[disk.directory] = disk.poll() }
      for link in runtime.links { round.packets[link.member.name] = (link.packets.sent, link.packets.lost) }
      rules.add(round)
      let problems = rules.problems
      if problems != reported { runtime.report(slowness: problems) }
      reported = problems
    }
  }

  private static func families(of links: [PeerStatus]) -> [MetricFamily] {
    // A manager that is being replaced shares its name with its successor.
    let peers = Dictionary(links.map { ($0.member.name, $0.packets) }) { $1 }.sorted { $0.key < $1.key }
    func samples(_ count: (PacketCounts) -> UInt64) -> [MetricFamily.Sample] {
      peers.map { .init(Double(count($0.value)), labels: [MetricLabel("peer", $0.key)]) }
    }
    return [
      .init(
        "tercet_peer_packets_sent_total", .counter, help: "TCP packets with data that were sent to the peer.",
        samples: samples(\.sent)),
      .init(
        "tercet_peer_packets_lost_total", .counter,
        help: "Packets to the peer that were lost and sent again.",
        samples: samples(\.lost)),
    ]
  }
}
