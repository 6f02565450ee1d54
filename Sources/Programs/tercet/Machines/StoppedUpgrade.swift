import APIDocuments
import Cluster

/// The decisions of an upgrade of all nodes at once. It does no IO.
struct StoppedUpgrade {
  /// The guards of this level's release, 0.2.0, have no keys, and new guards ignore their datagrams.
  private static let levelWithoutGuardKeys: UInt64 = 8

  /// The new packages' version without its build.
  private let release: String
  /// Whether an earlier run or an operator has upgraded a node. The cluster may then be unhealthy until all are.
  let hasBegun: Bool
  /// The warnings that are printed before the first node is changed.
  let warnings: [String]

  /// - Parameters:
  ///   - installed: the version of each node's package; nil if an interrupted run has only unpacked the new one.
  ///   - level: nil if the managers are too old to tell it.
  /// - Throws: `CommandFailure` if the packages are older than this program.
  init(to version: String, installed: [String?], status: ClusterStatus, level: FeatureLevel?) throws {
    let release = PackageSource.release(of: version)
    guard !PackageSource.release(release, precedes: Release.version) else {
      throw CommandFailure(
        .error,
        "nothing was changed: the packages are \(version), and --all-at-once needs \(Release.version) or later; "
          + "name those with --packages")
    }
    self.release = release
    hasBegun =
      installed.contains { $0 == nil || $0.map(PackageSource.release(of:)) == release }
      || status.nodes.contains { $0.version == release }
      || level ?? .first < .minimum
        && status.problemDetails?.contains { $0.code == .featureLevelHeld } == true
    let isFinished =
      installed.allSatisfy { $0 == version } && status.nodes.allSatisfy { $0.version == release }
    warnings = isFinished ? [] : Self.warnings(about: status, at: level)
  }

  private static func warnings(about status: ClusterStatus, at level: FeatureLevel?) -> [String] {
    let general =
      "all daemons restart together. The sites keep serving, but nothing fails over until the cluster is back. There "
      + "is no way back: afterwards no node can be downgraded"
    let stacks = (status.ingresses ?? []).map(\.stack)
    guard level?.rawValue == levelWithoutGuardKeys, !stacks.isEmpty else { return [general] }
    return [
      general,
      "the ingress address of \(stacks.joined(separator: ", ")) may be unreachable for a moment: the guard of 0.2.0 "
        + "drops it if its node starts later than the others, until that node starts or has had 30 s to start",
    ]
  }

  /// Why the upgrade is not over.
  ///
  /// - Parameter upgraded: the nodes that were restarted. A stale status may have lacked others, which count too.
  func obstacles(
    in status: ClusterStatus, level: FeatureLevel?, upgraded: [String], since before: ClusterStatus
  )
    -> [String]
  {
    let names = Set(upgraded + status.nodes.map(\.name)).sorted()
    let held =
      level ?? .first < .current ? ["the feature level is below \(FeatureLevel.current.rawValue)"] : []
    return held + status.obstacles(afterUpgrading: names, to: release, since: before)
  }
}

extension ClusterStatus {
  /// All nodes, and the managers that are missing among them because a manager without a quorum has not applied its log.
  ///
  /// - Parameter known: the managers that the operator's directory lists.
  func machines(known: [NodeEndpoint]) -> [(name: String, address: String)] {
    let unlisted = managers.filter { manager in !nodes.contains { $0.name == manager.name } }
    return nodes.map { ($0.name, $0.address) }
      + unlisted.compactMap { manager in
        (manager.address ?? known.first { $0.name == manager.name }?.address).map { (manager.name, $0) }
      }
  }
}
