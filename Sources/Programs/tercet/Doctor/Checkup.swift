import APIClient
import APIDocuments
import Cluster
import Foundation
import Quantities
import Timing

/// Evaluates the nodes' measurements. It does no IO.
struct Checkup {
  struct Sample: Sendable {
    var inspection: NodeInspection
    /// How far the node's clock is ahead of this machine's, give or take `uncertainty`; milliseconds.
    var clockOffset: Int64
    var uncertainty: Int64
  }

  enum Check: String, Encodable, CaseIterable {
    case nodes, ports, published, encryption, mtu, path, clocks, disks, fsync, versions, programs,
      certificates, volumes, settings, alerts, exports
  }

  /// Property names are the JSON keys.
  struct Finding: Encodable, Equatable {
    enum Level: String, Encodable { case ok, warning, error }

    var level: Level
    var check: Check
    var message: String
    /// The remedy; missing if the level is `ok`.
    var remedy: String?
  }

  typealias Problem = (level: Finding.Level, message: String, remedy: String)

  let status: ClusterStatus?
  let clientVersion: String
  /// The current time, in milliseconds since 1970.
  let now: Int64
  var samples: [Sample] = []
  var publishedPorts: [PublishedPortProbe.Attempt] = []
  var lastExport: LastExport?
  var failures: [String: NodeFailure] = [:]

  var nodes: [NodeInspection] { samples.map(\.inspection).sorted { $0.node < $1.node } }

  var findings: [Finding] {
    Check.allCases.filter { $0 == .nodes || !samples.isEmpty }.flatMap { check -> [Finding] in
      let (problems, summaries) = result(of: check)
      return summaries.map { Finding(level: .ok, check: check, message: $0) }
        + problems.map { Finding(level: $0.level, check: check, message: $0.message, remedy: $0.remedy) }
    }
  }

  /// The problems, and the messages of the level `ok`.
  private func result(of check: Check) -> ([Problem], [String]) {
    func either(_ problems: [Problem], _ summary: String) -> ([Problem], [String]) {
      (problems, problems.isEmpty ? [summary] : [])
    }

    let links = nodes.flatMap(\.links)
    return switch check {
    case .nodes: either(membership, "\(samples.count) answer")
    case .ports: either(ports, "all \(links.flatMap(\.openPorts).count) connections between nodes open")
    case .published where status == nil, .encryption where status == nil: ([], [])
    case .published: either(closedPublishedPorts, publishedSummary)
    case .encryption: either(clearText, encryptionSummary)
    case .mtu:
      either(
        packetSizes, "\(links.compactMap(\.mtu).min().map { "\($0) bytes pass" } ?? "no links") between nodes"
      )
    case .path: either(dataPathProblems, dataPathSummary)
    case .clocks: either(clocks, "within \(spread(of: samples.map(\.clockOffset))) ms of each other")
    case .disks:
      either(disks, "at least \(SizeText(bytes: nodes.flatMap(\.disks).map(\.freeBytes).min() ?? 0)) free")
    case .fsync:
      either(syncs, "at most \(Self.time(nodes.flatMap(\.syncs).compactMap(\.milliseconds).max() ?? 0))")
    case .versions: either(versions, "\(clientVersion) everywhere")
    case .programs: programs
    case .exports: exports
    case .settings where nodes.allSatisfy { $0.settings == nil }: ([], [])
    case .settings: either(settingDifferences, "no node's file differs from the cluster's settings")
    case .alerts where nodes.contains { $0.settings == nil }: ([], [])
    case .alerts: either(receiverProblems, "they go to \(receivers.joined(separator: ", "))")
    case .volumes where (status?.volumes ?? []).isEmpty && status?.sharedVolumes == nil: ([], [])
    case .volumes:
      either(unprotectedVolumes + unprotectedSharedVolumes, "each has a backup, or is disposable")
    case .certificates:
      either(
        certificates,
        "valid until \(Self.day(nodes.compactMap(\.certificateExpiresMilliseconds).min() ?? now)) or later"
      )
    }
  }

  private var membership: [Problem] {
    var problems: [Problem] = failures.sorted { $0.key < $1.key }.map { node, failure in
      failure.code == .notFound
        ? (.warning, "\(node) runs a version without these checks", "upgrade it")
        : (
          .error, "\(node) cannot be asked: \(failure)",
          "start tercetd there, and allow its TCP port 7443 from here"
        )
    }
    guard let status else { return problems }
    for node in status.nodes where node.health == .lost && failures[node.name] == nil {
      problems.append(
        (.error, "\(node.name) is lost", "start tercetd there, and allow TCP port 7444 in both directions"))
    }
    for problem in status.problemDetails ?? [] where problem.code == .nodeFailing {
      problems.append((.error, problem.message, problem.nextStep))
    }
    let zones = status.managers.filter { $0.part != .learner }.map(\.zone)
    if let zone = zones.first(where: { zone in zones.count { $0 == zone } * 2 >= zones.count }) {
      problems.append(
        (
          .warning, "without zone \(zone) there is no quorum",
          "run managers in three zones: see `tercet machine add`"
        ))
    }
    return problems
  }

  private var ports: [Problem] {
    let tcp = nodes.flatMap { node in
      node.links.filter { !$0.closedPorts.isEmpty }.map { link -> Problem in
        let list = link.closedPorts.map(String.init).joined(separator: ", ")
        return (
          .error, "\(node.node) cannot connect to \(link.node) (\(link.address)) on TCP \(list)",
          "allow that in the firewalls between them, and check that the programs run on \(link.node)"
        )
      }
    }
    guard let network = status?.network else { return tcp }
    let present = network.nodes.filter { node in nodes.contains { $0.node == node.name } }
    return tcp
      + present.flatMap { node in
        present.filter { $0.name != node.name && !node.reaches.contains($0.name) }.map { other -> Problem in
          (
            .error, "\(node.name) does not reach \(other.name) through the tunnel",
            node.error ?? "allow UDP \(network.port) between them"
          )
        }
      }
  }

  private var packetSizes: [Problem] {
    let tunnelled = status?.network?.nodes.map(\.name) ?? []
    return nodes.flatMap { node in
      node.links.compactMap { link -> Problem? in
        guard let mtu = link.mtu else {
          // An unreachable node is reported by another check.
          guard link.closedPorts.isEmpty else { return nil }
          return (
            .warning, "\(node.node) gets no answer to a ping from \(link.node), so the MTU is unknown",
            "install iputils-ping on \(node.node), and allow ICMP between the nodes"
          )
        }
        guard mtu < link.neededMTU else { return nil }
        let message = "only packets of up to \(mtu) bytes pass from \(node.node) to \(link.node)"
        let setting = "`tercet network enable --mtu \(mtu - (link.address.contains(":") ? 70 : 50))`"
        return tunnelled.contains(node.node) && tunnelled.contains(link.node)
          ? (
            .error, "\(message); the tunnel needs \(link.neededMTU)",
            "raise the path's MTU, or use \(setting)"
          )
          : (.warning, message, "set the interfaces' MTU to \(mtu); if both run containers, use \(setting)")
      }
    }
  }

  /// Schedules, tokens and certificates depend on them; safety does not.
  private var clocks: [Problem] {
    let median = samples.map(\.clockOffset).sorted()[samples.count / 2]
    let remedy = "run an NTP client there, such as systemd-timesyncd or chrony"
    let difference = DurationText(milliseconds: abs(median)).rounded()
    let own: [Problem] =
      abs(median) > 30_000
      ? [(.warning, "this machine's clock differs from the nodes' by \(difference)", remedy)] : []
    return own
      + samples.sorted { $0.inspection.node < $1.inspection.node }.compactMap { sample in
        let offset = sample.clockOffset - median
        guard abs(offset) - sample.uncertainty > 1_000 else { return nil }
        return (
          abs(offset) > 30_000 ? .error : .warning,
          "\(sample.inspection.node) is \(Self.time(Double(abs(offset)))) \(offset > 0 ? "ahead of" : "behind") the others",
          remedy
        )
      }
  }

  private var disks: [Problem] {
    nodes.flatMap { node in
      node.disks.compactMap { disk -> Problem? in
        let percent = disk.freeShare * 100
        guard percent < 15 else { return nil }
        let amount = disk.scarceInodes ?? SizeText(bytes: disk.freeBytes).description
        return (
          percent < 5 ? .error : .warning,
          "\(node.node) has \(amount) (\(Int(percent))%) free for \(disk.use)",
          "enlarge the disk, or free space: `tercet image prune` removes unused images"
        )
      }
    }
  }

  private var syncs: [Problem] {
    nodes.flatMap { node in
      node.syncs.compactMap { sync -> Problem? in
        guard let time = sync.milliseconds else {
          return (
            .error, "\(node.node) cannot write to \(sync.directory): \(sync.error ?? "")",
            "mount or repair that disk"
          )
        }
        guard time > 25 else { return nil }
        return (
          time > 250 ? .error : .warning,
          "\(node.node) takes \(Self.time(time)) for an fsync in \(sync.directory)",
          "every commit waits for that; move the directory to an SSD that other work does not fill"
        )
      }
    }
  }

  private var unprotectedVolumes: [Problem] {
    (status?.volumes ?? []).filter(\.isUnprotected).map { volume in
      let message =
        "\(volume.source) has no backup, and \(volume.services.joined(separator: ", ")) writes to it"
      let keys = "`x-backup`, or `x-disposable: true`"
      let isPath = volume.source.hasPrefix("/")
      return (
        .warning, message,
        isPath
          ? "bind a volume to it with `driver_opts`, and give that \(keys)"
          : "give it \(keys); with `x-shared`, a database's backups include it"
      )
    }
  }

  private var unprotectedSharedVolumes: [Problem] {
    (status?.sharedVolumes ?? []).filter { !$0.backedUp && !$0.services.isEmpty }.map { volume in
      (
        .warning, "\(volume.source) has no backup, because database \(volume.database) has none",
        "give that database a `backup`"
      )
    }
  }

  private var versions: [Problem] {
    guard nodes.contains(where: { $0.version != clientVersion }) else { return [] }
    let list = (nodes.map { "\($0.node) \($0.version)" } + ["this client \(clientVersion)"]).joined(
      separator: ", ")
    return [(.warning, "they differ: \(list)", "install the same packages everywhere, on the workers first")]
  }

  private var certificates: [Problem] {
    let month: Int64 = 30 * 86_400_000
    func problem(_ what: String, _ end: Int64?, within margin: Int64, _ remedy: String) -> Problem? {
      guard let end, end - now < margin else { return nil }
      return (
        end < now ? .error : .warning, "\(what) \(end < now ? "expired" : "expires") on \(Self.day(end))",
        remedy
      )
    }
    let own = nodes.flatMap { node -> [Problem?] in
      let remedy =
        node.renewalSeconds == nil
        ? "let the nodes renew their certificates: `tercet authority import`"
        : "it should have been renewed: see the node's log, or use `tercet authority renew`"
      let margin = node.renewalSeconds.map { Int64($0) * 250 } ?? 12 * month
      return [
        problem(
          "the certificate of \(node.node)", node.certificateExpiresMilliseconds, within: margin, remedy),
        problem(
          "the Postgres certificate of \(node.node)", node.postgresCertificateExpiresMilliseconds,
          within: 12 * month, remedy),
      ]
    }
    let authority = problem(
      "the authority", nodes.compactMap(\.authorityExpiresMilliseconds).min(), within: 12 * month,
      "move to a new cluster with `tercet cluster export` and backups")
    let sites = (status?.routes ?? []).hosts.map { route -> Problem? in
      route.fault.map { (.warning, $0, "`tercet status` has the cause") }
    }
    return (own + [authority] + sites).compactMap(\.self)
  }

  private func spread(of values: [Int64]) -> Int64 { (values.max() ?? 0) - (values.min() ?? 0) }

  private static func time(_ milliseconds: Double) -> String {
    let microseconds = Int64(exactly: (milliseconds * 1_000).rounded()) ?? .max
    return DurationText(microseconds: microseconds).rounded(toTenths: true).description
  }

  private static func day(_ milliseconds: Int64) -> String {
    String(Date(timeIntervalSince1970: Double(milliseconds) / 1_000).ISO8601Format().prefix(10))
  }
}
