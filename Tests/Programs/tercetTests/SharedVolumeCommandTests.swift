import APIClient
import APIDocuments
import Cluster
import Eventually
import FakeManager
import Foundation
import Manager
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("Commands and shared volumes", .timed(.clients))
struct SharedVolumeCommandTests {
  private static let source = FakeManager.sharedSource

  private static func file(in ana: Operator) throws -> String {
    let path = "\(ana.home)/stack.yml"
    try """
    name: shop
    services:
      web: {image: "web:1", ports: ["8080:80"], volumes: ["uploads:/uploads"], deploy: {replicas: 2}}
    volumes:
      uploads: {x-shared: site}
    x-databases:
      site: {zones: [zone-a, zone-b], password: p, service: db}
    """.write(toFile: path, atomically: false, encoding: .utf8)
    return path
  }

  private static func rows(_ text: String) -> [String] {
    text.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
  }

  // MARK: Plan and deploy

  @Test("plan announces the copy, no loss with a zone, and the database's missing backup")
  func plan() async throws {
    try await Operator.withManager(await FakeManager.withLocalUploads()) { ana async throws in
      let plan = try await ana.tercet("plan", Self.file(in: ana))
      for words in [
        "+ volume uploads", "its files on node a are copied into database site, with a short stop",
        "If zone zone-a is lost: nothing stops", "Give database site, which stores shop_uploads, a `backup`",
      ] {
        #expect(plan.output.contains(words), "\(plan)")
      }
    }
  }

  @Test("x-shared replaces x-backup in one change that ends no backup, and its removal keeps the files")
  func replacingBackup() async throws {
    let backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    var local = FakeManager.sharingStack(isShared: false)
    local.volumes = [VolumeSpecification(name: "uploads", source: Self.source, backup: backup)]
    var shared = FakeManager.sharingStack()
    shared.databases[0].backup = backup
    var plan = Plan(from: local, to: shared)
    plan.add(ViewReader(await FakeManager.withLocalUploads().view()).forecast(for: shared))
    #expect(plan.endingBackups == nil && plan.withoutBackup == nil)
    #expect(plan.changes.filter { $0.kind == .volume }.map(\.action) == [.change])
    var bare = shared
    bare.sharedVolumes = nil
    #expect(
      Plan(from: shared, to: bare).changes.map(\.effect) == [
        "its files stay in database site until `tercet volume remove shop_uploads`"
      ])
    shared.sharedVolumes?[0].source = "other"
    #expect(Plan(from: local, to: shared).endingBackups == ["shop/uploads"])
  }

  @Test("a deploy waits for the copy and then for its services, and only a new failure ends it")
  func waiting() async throws {
    let manager = await FakeManager.withLocalUploads()
    let index = manager.decide(.deploy(FakeManager.sharingStack(replicas: 1))).index
    await manager.startSite()
    var goal = DeployGoal(services: ServicesGoal(index: index, names: ["shop/web"]), databases: [])
    func report() async -> ProgressReport { ViewReader(await manager.view()).progress(ofStack: "shop") }
    #expect(await report().services[0].converged)
    #expect(goal.progress(in: await report()) == .moving)
    await manager.beginFill(progress: "copying files: 40%")
    #expect(goal.items(in: await report()).last?.text.hasSuffix("copying files: 40%") ?? false)
    await manager.endFill(failure: "the disk is full")
    guard case .failed(let reason) = goal.progress(in: await report()) else {
      Issue.record("the deploy has not failed")
      return
    }
    #expect(reason.contains("the disk is full"))
    goal.sharingFailures = [Self.source: 1]
    #expect(goal.progress(in: await report()) == .moving)
    await manager.beginFill()
    await manager.endFill()
    #expect(goal.progress(in: await report()) == .moving)
    await manager.serveSharedUploads()
    #expect(goal.progress(in: await report()) == .done)
  }

  @Test("ps says why a service has no task yet")
  func waitingService() async throws {
    let manager = FakeManager.withNetwork()
    manager.decide(.deploy(FakeManager.sharingStack()))
    let table = Ps.table(ViewReader(await manager.view()).serviceList(ofStack: nil), now: 0)
    #expect(table.text.contains("shared volume shop_uploads is not ready yet: looking for its local files"))
  }

  @Test(
    "a deploy is refused if the node with the files cannot mount, or all nodes of a service",
    arguments: [([], nil, 0), (["b"], "a", 0), (["a"], nil, 0), (["a"], "a", 1), (["a", "b"], nil, 1)]
      as [([String], String?, Int)])
  func missingProgram(lacking: [String], origin: String?, refusals: Int) {
    var volume = PlacementForecast.Sharing(name: "shop/uploads", source: Self.source, database: "site")
    volume.hosts = ["shop/web": ["a", "b"]]
    volume.copiedFrom = origin
    let nodes = ["a", "b", "w"].map { name in
      var node = NodeInspection(node: name, version: "1", boot: "")
      if lacking.contains(name) || name == "w" { node.mountObstacle = "juicefs is missing; install it" }
      return node
    }
    let check = MountCheck(of: [volume], inStack: "shop", nodes: nodes)
    #expect(check.refusals.count == refusals)
    #expect(
      check.warnings
        == lacking.map { "\($0) cannot mount the shared volume shop/uploads: juicefs is missing; install it" }
    )
  }

  @Test("only the node with the files needs rsync")
  func missingRsync() {
    var volume = PlacementForecast.Sharing(name: "shop/uploads", source: Self.source, database: "site")
    volume.hosts = ["shop/web": ["a"]]
    var node = NodeInspection(node: "a", version: "1", boot: "")
    node.helpers = [.init(.rsync, isInstalled: false)]
    #expect(MountCheck(of: [volume], inStack: "shop", nodes: [node]).warnings == [])
    volume.copiedFrom = "a"
    #expect(
      MountCheck(of: [volume], inStack: "shop", nodes: [node]).refusals == [
        "node a has the files of volume shop/uploads, and cannot copy them"
      ])
  }

  @Test("the doctor names a missing JuiceFS only where a volume needs it, and a database without a backup")
  func doctor() async {
    var inspection = NodeInspection(node: "a", version: "1", boot: "")
    inspection.mountObstacle = "juicefs is missing; install it"
    func messages() async -> [String] {
      let status = ViewReader(await FakeManager.withSharedUploads().view()).status
      var checkup = Checkup(status: status, clientVersion: "1", now: 0)
      checkup.samples = [Checkup.Sample(inspection: inspection, clockOffset: 0, uncertainty: 1)]
      return checkup.findings.map(\.message)
    }
    #expect(await !messages().contains { $0.contains("juicefs") })
    #expect(await messages().contains("shop_uploads has no backup, because database site has none"))
    inspection.needs = [.sharedVolume("shop/uploads")]
    #expect(await messages().contains("a cannot mount the shared volume shop/uploads: juicefs is missing"))
  }

  // MARK: Volumes

  /// The list as `tercet volume ls` has it when node a has answered.
  private static func survey(_ manager: FakeManager) async -> VolumeList {
    var list = ViewReader(await manager.view()).volumeList
    list.add([EngineVolume(source: source, node: "a")])
    list.add([VolumeCopy(source: source, node: "a", kind: .volume, path: "/v")], unreachable: [:])
    return list
  }

  @Test("volume ls has the shared volume, and its local copy as a kept one")
  func list() async {
    let rows = Self.rows(await Self.survey(FakeManager.withSharedUploads()).text(now: 0))
    #expect(
      rows == [
        "SHARED VOLUME DATABASE SIZE STATE MOUNTED ON LAST BACKUP USERS",
        "shop/uploads site 3 MiB ready a, b - shop/web",
        "COPY OF NODE SIZE STATE PATH", "shop/uploads a ? kept local copy /v",
      ])
  }

  @Test("only the local copy of a volume in use can be deleted, once a mount has shown the database's files")
  func localCopy() async throws {
    let manager = await FakeManager.withSharedUploads()
    var list = await Self.survey(manager)
    #expect(VolumeRemoval(of: list).obstacles["shop/uploads"]?.hasSuffix("add --local-copy") ?? false)
    list.volumes = list.volumes.map(\.localCopy)
    #expect(VolumeRemoval(of: list).lines == ["shop/uploads on a (?)"])
    for node in ["a", "b"] { await manager.reportMount(.unfilled, on: node) }
    #expect(await Self.survey(manager).volumes[0].localCopy.obstacle != nil)
    let local = await FakeManager.withLocalUploads()
    #expect(await Self.survey(local).volumes[0].localCopy.obstacle != nil)
    local.decide(.deploy(FakeManager.sharingStack()))
    #expect(await Self.survey(local).volumes[0].localCopy.obstacle != nil)
  }

  @Test("volume remove refuses a used or declared volume, and waits until an unused one is dropped")
  func remove() async throws {
    let manager = await FakeManager.withSharedUploads()
    // No node of this scene lists its copies.
    manager.decide(.volume(.forget(source: Self.source)))
    try await Operator.withManager(manager) { ana async throws in
      var stack = FakeManager.sharingStack()
      stack.services = []
      for words in ["it is used by service shop/web", "stack shop declares it"] {
        let refused = try await ana.tercet("volume", "remove", "shop/uploads", "--yes")
        #expect(refused.code == 1 && refused.errors.contains(words), "\(refused)")
        manager.decide(.deploy(stack))
      }
      stack.sharedVolumes = nil
      manager.decide(.deploy(stack))
      #expect(try await ana.tercet("volume", "ls").output.contains("unused (stack shop)"))
      async let removal = ana.tercet("volume", "remove", "shop/uploads", "--yes")
      try await eventually("it is being deleted", within: .seconds(60)) {
        await manager.view().state.sharedVolumes[Self.source]?.isDeleted ?? false
      }
      manager.decide(.volume(.shared(source: Self.source, .deleted)))
      let removed = try await removal
      #expect(removed.output.contains("shop/uploads in database site\ndeleted 1 volume"), "\(removed)")
    }
  }

  @Test("the commands for local volumes point to the database")
  func pointers() async throws {
    try await Operator.withManager(await FakeManager.withSharedUploads()) { ana async throws in
      for arguments in [
        ["backup", "create", "shop/uploads"], ["backup", "ls", "shop/uploads"], ["move", "shop/web"],
        ["backup", "restore", "shop/uploads"], ["volume", "accept", "shop/uploads", "--yes"],
      ] {
        let tool = try await CommandLineTool.run(arguments, environment: ["TERCET_HOME": ana.home])
        #expect(tool.code == 1 && tool.errors.contains("in database site"), "\(arguments) \(tool)")
      }
      #expect(Self.rows(try await ana.tercet("status").output).contains("shop/uploads site 3 MiB ready a, b"))
    }
  }

  // MARK: Imports

  /// `blog` mounts the volume of `shop`. In a cycle, `shop` also mounts one of `blog`.
  private static func export(hasCycle: Bool) -> ClusterExport {
    var shop = FakeManager.sharingStack()
    var blog = Stack(name: "blog", services: shop.services)
    blog.services[0].template.ports = []
    if hasCycle {
      blog.databases = shop.databases
      blog.databases[0].name = "posts"
      blog.databases[0].port = 5_433
      blog.sharedVolumes = [SharedVolumeSpecification(name: "media", source: "blog_media", database: "posts")]
      shop.services[0].template.mounts.append(
        Mount(kind: .volume(driverOptions: []), source: "blog_media", target: "/media"))
    }
    return ClusterExport(
      appliedIndex: 1, network: nil, stacks: [blog, shop], secrets: [], earlierSecrets: [])
  }

  @Test("an import declares a shared volume before any service mounts it", arguments: [false, true])
  func importing(hasCycle: Bool) async throws {
    let manager = FakeManager.withNetwork()
    let export = Self.export(hasCycle: hasCycle)
    try await TestCluster().run(manager) { client, _ async throws in
      let borrower = try ClusterImport(export, only: ["blog"], replaces: false, client: client)
      let failure = await #expect(throws: CommandFailure.self) { try await borrower.check() }
      #expect(failure?.message?.hasSuffix("add --stack shop") ?? false)
      let importer = try ClusterImport(export, only: [], replaces: false, client: client)
      try await importer.check()
      try await importer.deploy { _ in }
      try await borrower.check()
    }
    let view = await manager.view()
    let deploys = ViewReader(view).history(after: 0).records.map(\.summary).filter { $0.hasPrefix("deploy") }
    #expect(deploys.map { $0.contains("shop") } == (hasCycle ? [true, false, true] : [true, false]))
    #expect(view.state.services.keys.map(\.description) == ["blog/web", "shop/web"])
    #expect(view.state.sharedVolumes.values.allSatisfy { !$0.store.password.isEmpty })
  }
}
