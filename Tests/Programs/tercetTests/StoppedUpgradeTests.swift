import APIDocuments
import Cluster
import Eventually
import FakeManager
import Foundation
import Manager
import ReleaseFixtures
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("Upgrading all nodes at once", .timed(.clients))
struct StoppedUpgradeTests {
  private static let version = "\(Release.version)+git1"
  private static let old = FeatureLevel(rawValue: 11)

  private static func plan(
    _ status: ClusterStatus, installed: [String?] = ["0.5.0"], level: FeatureLevel? = old
  ) throws -> StoppedUpgrade {
    try StoppedUpgrade(to: version, installed: installed, status: status, level: level)
  }

  /// A healthy cluster of 0.5.0.
  private static func scene() async -> FakeManager {
    let manager = FakeManager(level: old)
    manager.registerNodes()
    await start("0.5.0", on: ["a", "b", "c"], manager)
    return manager
  }

  private static func start(_ release: String, on nodes: [String], _ manager: FakeManager) async {
    for node in await manager.view().state.nodes.values where nodes.contains(node.name) {
      var description = node.description
      description.version = release
      manager.decide(.register(description))
      manager.updateReport(of: node.name) { report in
        report.description = description
        report.caches = report.caches.map {
          CacheReport(cache: $0.cache, isReachable: true, position: 1_000, bans: 0)
        }
      }
    }
  }

  // MARK: Decisions

  @Test(
    "each old release is told that nothing fails over, and only 0.2.0 of its ingress address",
    arguments: ReleaseFixture.allCases.filter { $0.featureLevel < FeatureLevel.minimum.rawValue })
  func warnings(release: ReleaseFixture) throws {
    var status: ClusterStatus = try release.document("status")
    let nodes: NodeList? = release == .level6 ? nil : try release.document("nodes") as NodeList
    let level = nodes.map { FeatureLevel(rawValue: $0.featureLevel) }
    let warnings = try Self.plan(status, level: level).warnings
    #expect(warnings[0].contains("nothing fails over") && warnings[0].contains("no way back"))
    #expect(warnings.contains { $0.contains("ingress address") } == (release == .level8))
    #expect(status.machines(known: []).map(\.name) == status.nodes.map(\.name))
    status.ingresses = []
    #expect(try Self.plan(status, level: level).warnings.count == 1)
  }

  @Test("it has begun once a node has or runs the new version, and only then may the cluster be unhealthy")
  func resumption() async throws {
    var status = ViewReader(await Self.scene().view()).status
    #expect(try !Self.plan(status, installed: ["0.5.0", "0.5.0"]).hasBegun)
    #expect(try Self.plan(status, installed: ["0.5.0", nil]).hasBegun)
    #expect(try Self.plan(status, installed: ["0.5.0", Self.version]).hasBegun)
    status.nodes[0].version = Release.version
    #expect(try Self.plan(status, level: .minimum).hasBegun)
  }

  @Test("packages that are older than the command are refused")
  func oldPackages() async {
    let status = ViewReader(await Self.scene().view()).status
    #expect(throws: CommandFailure.self) {
      try StoppedUpgrade(to: "0.6.0+git1", installed: [], status: status, level: Self.old)
    }
    #expect(PackageSource.release("0.9.0", precedes: "0.10.0"))
  }

  @Test("it is over when every node runs the version, and the level is current")
  func completion() async throws {
    let manager = await Self.scene()
    let before = ViewReader(await manager.view()).status
    func obstacles(at level: FeatureLevel) async throws -> [String] {
      try Self.plan(before).obstacles(
        in: ViewReader(await manager.view()).status, level: level, upgraded: ["a", "b"], since: before)
    }
    await Self.start(Release.version, on: ["a", "b"], manager)
    #expect(try await obstacles(at: .current) == ["c reports version 0.5.0"])
    await Self.start(Release.version, on: ["c"], manager)
    #expect(try await obstacles(at: .minimum).count == 1)
    #expect(try await obstacles(at: .current) == [])
  }

  @Test("a manager that a stale status lacks among its nodes is found in the operator's directory")
  func staleStatus() async {
    var status = ViewReader(await Self.scene().view()).status
    status.nodes.removeLast()
    let known = [NodeEndpoint(name: "c", zone: "zone-c", address: "10.0.0.c", port: 1)]
    #expect(status.machines(known: known).map(\.address) == ["10.0.0.a", "10.0.0.b", "10.0.0.c"])
  }

  // MARK: The command

  /// An operator whose `ssh` runs nothing. It answers for the nodes a, b and c, and records each script's function.
  private struct Workstation: Sendable {
    let home: String

    /// - Parameters:
    ///   - upgraded: the node that has the new package already.
    ///   - failing: a function and the node on which it fails, such as `unpack b`.
    init(_ ana: Operator, upgraded: String = "", failing: String = "") throws {
      home = ana.home
      let ssh = """
        #!/bin/sh
        [ "$1" = -T ] || exit 0
        shift $(($# - 2))
        node=${1##*.}
        function=$(printf '%s\\n' "$2" | tail -n 1 | cut -d ' ' -f 1)
        echo "$function $node" >>'\(home)/steps'
        [ "$function $node" != '\(failing)' ] || { echo 'no space left' >&2; exit 1; }
        case $function in
          identify) printf 'user=root\\nroot=yes\\n' ;;
          receive) cat >/dev/null ;;
          survey)
            printf 'cluster=lab-1f2e3d4c\\nnode=%s\\narchitecture=amd64\\nversion=' "$node"
            if [ "$node" = '\(upgraded)' ]; then echo '\(version)'; else echo 0.5.0; fi ;;
        esac
        """
      for (name, text) in [
        "ssh": ssh, "tercet_\(version)_amd64.deb": "client", "tercetd_\(version)_amd64.deb": "daemon",
      ] {
        try text.write(toFile: "\(home)/\(name)", atomically: false, encoding: .utf8)
      }
      try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: "\(home)/ssh")
    }

    func upgrade(_ options: String...) async throws -> CommandLineTool {
      try await CommandLineTool.run(
        ["machine", "upgrade", "--packages", home] + options,
        environment: ["TERCET_HOME": home, "PATH": "\(home):/usr/bin:/bin"])
    }

    /// Such as `survey a`, in the order of their beginning.
    var steps: [String] {
      let text = try? String(contentsOfFile: "\(home)/steps", encoding: .utf8)
      return (text ?? "").split(separator: "\n").map(String.init)
    }

    func nodes(of function: String) -> [String] {
      steps.filter { $0.hasPrefix(function + " ") }.map { String($0.suffix(1)) }.sorted()
    }
  }

  @Test("without the flag an old cluster is refused before any login; it excludes --stop-before-last-manager")
  func refusal() async throws {
    try await Operator.withManager(await Self.scene()) { ana async throws in
      let workstation = try Workstation(ana)
      let tool = try await workstation.upgrade()
      #expect(
        tool.code == 1 && tool.errors.contains("0.6.0") && tool.errors.contains("--all-at-once"), "\(tool)")
      #expect(try await workstation.upgrade("--all-at-once", "--stop-before-last-manager").code == 64)
      #expect(workstation.steps == [])
    }
  }

  @Test("each step ends on all nodes before the next, also when it resumes", arguments: [false, true])
  func flow(resumes: Bool) async throws {
    let manager = await Self.scene()
    if resumes { manager.decide(.health(node: "b", .lost)) }
    try await Operator.withManager(manager) { ana async throws in
      let workstation = try Workstation(ana, upgraded: resumes ? "c" : "")
      async let run = workstation.upgrade("--all-at-once", "--json")
      try await eventually(within: .seconds(60)) { workstation.nodes(of: "upgrade") == ["a", "b", "c"] }
      manager.decide(.raise(.current))
      manager.decide(.health(node: "b", .ready))
      await Self.start(Release.version, on: ["a", "b", "c"], manager)
      let tool = try await run
      #expect(tool.code == 0 && tool.errors.contains("nothing fails over"), "\(tool)")
      let outdated = resumes ? ["a", "b"] : ["a", "b", "c"]
      #expect(tool.output.contains(#""upgraded":\#(JSON.text(outdated))"#), "\(tool.output)")
      #expect(workstation.nodes(of: "unpack") == outdated)
      #expect(workstation.nodes(of: "stop_and_install") == ["a", "b", "c"])
      let order = [
        "survey", "receive", "check_packages", "install_missing", "unpack", "stop_and_install", "upgrade",
      ]
      let ranks = workstation.steps.compactMap { step in order.firstIndex { step.hasPrefix($0 + " ") } }
      #expect(ranks == ranks.sorted(), "\(workstation.steps)")
    }
  }

  @Test(
    "a failure before the stop stops no daemon, and a later one leaves none stopped",
    arguments: [("check_packages", false), ("unpack", false), ("stop_and_install", true)])
  func failure(function: String, restarts: Bool) async throws {
    try await Operator.withManager(await Self.scene()) { ana async throws in
      let workstation = try Workstation(ana, failing: "\(function) b")
      let tool = try await workstation.upgrade("--all-at-once")
      #expect(tool.code == 1 && tool.errors.contains("no space left"), "\(tool)")
      #expect(tool.errors.contains("Run it again"))
      for step in ["stop_and_install", "upgrade"] {
        #expect(workstation.nodes(of: step) == (restarts ? ["a", "b", "c"] : []))
      }
    }
  }

  @Test("an unhealthy cluster on which nothing has begun gets no package")
  func unhealthy() async throws {
    let manager = await Self.scene()
    manager.decide(.health(node: "b", .lost))
    try await Operator.withManager(manager) { ana async throws in
      let workstation = try Workstation(ana)
      let tool = try await workstation.upgrade("--all-at-once", "--timeout", "1s")
      #expect(tool.code == 4 && workstation.nodes(of: "receive") == [], "\(tool)")
    }
  }
}
