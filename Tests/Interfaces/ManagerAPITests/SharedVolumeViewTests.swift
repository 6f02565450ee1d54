import APIClient
import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing

@Suite("Shared volumes in the operator API", .timed(.clients))
struct SharedVolumeViewTests {
  private static let source = FakeManager.sharedSource

  private static func backedUpStack() throws -> Stack {
    var stack = FakeManager.sharingStack()
    stack.databases[0].backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    return stack
  }

  /// The stack `blog`, which mounts the volume of `shop`.
  private static var borrower: Stack {
    var stack = Stack(name: "blog", services: FakeManager.sharingStack().services)
    stack.services[0].template.ports = []
    return stack
  }

  @Test("the API draws a volume's secret, takes none from a client, keeps the first, and shows none")
  func secret() async throws {
    let manager = FakeManager.withNetwork()
    func request() -> String {
      JSON.text(IntentRequest(requestID: .random(), intent: .deploy(FakeManager.sharingStack())))
        .replacing(#""database":"site""#, with: #""database":"site","secret":"chosen""#)
    }
    let requests = [request(), request()]
    #expect(requests[0].contains("chosen"))
    try await OperatorServerTests.withOperator(manager) { client async throws in
      #expect(try await client.ask("/v1/intents", post: requests[0]).status == 200)
      let password = try #require(await manager.view().state.sharedVolumes[Self.source]).store.password
      let secret = String(password.prefix { $0 != "-" })
      #expect(secret.count == 64 && secret.allSatisfy(\.isHexDigit))
      #expect(try await client.ask("/v1/intents", post: requests[1]).text.contains("unchanged"))
      #expect(await manager.view().state.sharedVolumes[Self.source]?.store.password == password)
      for path in ["status", "stacks/shop", "export", "volumes", "history"] {
        let answer = try await client.ask("/v1/" + path)
        #expect(answer.status == 200 && !answer.text.contains(secret), "\(path)")
      }
    }
  }

  @Test("the deployed stack, as a client reads it, is no change")
  func readBack() async throws {
    let manager = await FakeManager.withSharedUploads()
    try await TestCluster().run(manager) { client, _ async throws in
      let deployed = try #require(try await client.stack(named: "shop"))
      #expect(deployed == FakeManager.sharingStack())
      #expect(try await client.submit(.deploy(deployed)).outcome == .unchanged)
      #expect(try await client.export().stacks.first?.sharedVolumes == deployed.sharedVolumes)
    }
  }

  @Test("the client sends no x-shared to a cluster that may have a manager of the previous release")
  func level() async throws {
    let manager = FakeManager.withNetwork(level: .minimum)
    try await TestCluster().run(manager) { client, _ async throws in
      let error = await #expect(throws: ClientError.self) {
        try await client.submit(.deploy(FakeManager.sharingStack()))
      }
      #expect(error.map { "\($0)".contains("finish the upgrade first") } ?? false)
    }
    #expect(await manager.view().state.stacks.isEmpty)
  }

  @Test("a forecast names the remedy for a pin, and with it shows the copy and no pin")
  func forecast() async throws {
    let reader = ViewReader(await FakeManager.withLocalUploads().view())
    let local = reader.forecast(for: FakeManager.sharingStack(replicas: 1, isShared: false))
    #expect(local.shareableVolumes == [Self.source] && local.zoneLoss[0].stops.map(\.name) == ["web"])
    let shared = reader.forecast(for: FakeManager.sharingStack())
    #expect(shared.refusal == nil && shared.shareableVolumes == nil && shared.volumeWarnings == nil)
    #expect(shared.zoneLoss.allSatisfy { $0.stops.isEmpty && $0.restarts.isEmpty })
    let volume = try #require(shared.sharedVolumes?.first)
    #expect(volume.isNew && volume.copiedFrom == "a" && volume.stopsServices)
    #expect(volume.hosts == ["shop/web": ["a", "b"]])
  }

  @Test("a volume that is shared already is neither searched for nor copied, also for another stack")
  func forecastInForce() async throws {
    let reader = ViewReader(await FakeManager.withSharedUploads().view())
    for stack in [FakeManager.sharingStack(replicas: 3), Self.borrower] {
      let forecast = reader.forecast(for: stack)
      #expect(forecast.refusal == nil && forecast.volumeSearches == nil && forecast.volumeWarnings == nil)
      let volume = try #require(forecast.sharedVolumes?.first)
      #expect(!volume.isNew && volume.copiedFrom == nil)
    }
  }

  @Test("a new volume's data is looked for, and its services stop with its database")
  func forecastOfNewStack() async throws {
    var stack = FakeManager.sharingStack()
    stack.databases[0].zones = ["zone-a"]
    let reader = ViewReader(await FakeManager.withNetwork().view())
    #expect(reader.forecast(for: stack).volumeSearches?.map(\.source) == [Self.source])
    let forecast = reader.forecast(for: stack, located: [Self.source: "b"])
    let volume = try #require(forecast.sharedVolumes?.first)
    #expect(volume.copiedFrom == "b" && !volume.stopsServices)
    #expect(forecast.zoneLoss.map { $0.stops.map(\.name) } == [["web", "site"], [], []])
  }

  @Test("the list has the size and the mounts, and the kept local copy is in nobody's use")
  func list() async throws {
    let manager = await FakeManager.withSharedUploads()
    let reader = ViewReader(await manager.view())
    let volume = try #require(reader.volumeList.volumes.first)
    let shared = try #require(volume.shared)
    #expect(volume.name == "shop/uploads" && volume.nodes == ["a"])
    #expect(volume.obstacle == "it is used by service shop/web")
    #expect(shared.state == .ready && shared.bytes == 3 << 20 && shared.mounts.map(\.node) == ["a", "b"])
    #expect(VolumeUses(in: await manager.view().state).obstacle(toDeleting: Self.source) == nil)
    #expect(reader.status.volumes == [] && reader.status.sharedVolumes == [shared])
    #expect(reader.status.services[0].pin == nil)
  }

  @Test("until the copy has ended, the local volume is in use")
  func copying() async throws {
    let manager = await FakeManager.withLocalUploads()
    manager.decide(.deploy(try Self.backedUpStack()))
    await manager.beginFill(progress: "copying files: 40%")
    let view = await manager.view()
    let status = ViewReader(view).status
    #expect(
      status.sharedVolumes?[0].progress == "node a copies its files into database site: copying files: 40%")
    #expect(status.operations?.contains { $0.kind == "volume-sharing" } ?? false)
    #expect(VolumeUses(in: view.state).obstacle(toDeleting: Self.source) != nil)
    #expect(
      ViewReader(view).export.omissions?.contains("volume shop_uploads is not in database site yet") ?? false)
  }

  @Test("an export omits a shared volume only if its database has no backup")
  func omissions() async throws {
    func omitted(_ stack: Stack) async -> [String] {
      let export = ViewReader(await FakeManager.withSharedUploads(stack).view()).export
      return (export.omissions ?? []).filter { $0.contains(Self.source) }
    }
    #expect(
      await omitted(FakeManager.sharingStack()) == [
        "volume shop_uploads has no backup, because database site has none"
      ])
    #expect(await omitted(try Self.backedUpStack()) == [])
  }

  @Test("a task says which mount it waits for, and a failed mount is the cause of its service's problem")
  func failedMount() async throws {
    let manager = await FakeManager.withSharedUploads()
    await manager.reportMount(.starting, on: "b", message: "no route")
    manager.updateReport(of: "b") {
      $0.tasks = []
      $0.problems = [Problem(.mountFailed, "it cannot be mounted", subject: Self.source)]
    }
    let reader = ViewReader(await manager.view())
    #expect(
      reader.services()[0].tasks.map(\.message) == [
        nil, "waiting for the mount of volume shop_uploads: no route",
      ])
    let problems = try #require(reader.status.problemDetails)
    let cause = try #require(problems.first { $0.code == .serviceDegraded }?.cause)
    #expect(problems[cause].code == .mountFailed)
  }

  @Test("a restarted mount is shown without a fault or an alert, and a waiting one puts visitors in doubt")
  func restartedMount() async throws {
    let manager = await FakeManager.withSharedUploads()
    let before = ViewReader(await manager.view()).status
    manager.updateReport(of: "b") {
      $0.problems = [Problem(.mountRestarted, "restarted", subject: Self.source)]
    }
    let after = ViewReader(await manager.view()).status
    #expect(after.problems == before.problems && ProblemCode.mountRestarted.alertDelaySeconds == nil)
    #expect(after.problemDetails?.contains { $0.code == .mountRestarted } ?? false)
    await manager.reportMount(.waiting, on: "b")
    let visitors = try #require(ViewReader(await manager.view()).status.visitors)
    #expect(visitors.summary.contains("volume shop_uploads does not answer on b"))
  }

  @Test("only a node that may run a task of a shared volume needs JuiceFS")
  func needs() async throws {
    var stack = FakeManager.sharingStack()
    stack.services[0].placement.constraints = [Constraint(attribute: .hostname, isEqual: true, value: "a")]
    func needing(_ manager: FakeManager) async -> [String] {
      let state = await manager.view().state
      return state.nodes.values.filter { node in
        ProgramNeed.all(in: state, on: node.description).contains { $0.program == "juicefs" }
      }.map(\.name)
    }
    #expect(await needing(FakeManager.withLocalUploads()) == [])
    #expect(await needing(FakeManager.withSharedUploads()) == ["a", "b"])
    #expect(await needing(FakeManager.withSharedUploads(stack)) == ["a"])
  }

  @Test(
    "a stack mounts another's shared volume only if it could mount the local one, and never shares it",
    arguments: [false, true])
  func access(isPrivileged: Bool) async throws {
    var reader = Self.borrower
    reader.services[0].mode = .replicated(1)
    reader.services[0].template.mounts[0].isReadOnly = true
    var writer = reader
    writer.services[0].template.mounts[0].isReadOnly = false
    var thief = Stack(name: "blog", databases: FakeManager.sharingStack().databases)
    thief.databases[0].name = "theirs"
    thief.databases[0].port = 0
    thief.sharedVolumes = [SharedVolumeSpecification(name: "loot", source: Self.source, database: "theirs")]
    let grant = Grant(.deployer, stacks: ["blog"], isPrivileged: isPrivileged)
    func isAccepted(_ stack: Stack, by manager: FakeManager) async -> Bool {
      manager.decide(.access(.grant(operator: "ana", grant, key: nil)))
      return !manager.decide(.deploy(stack), origin: "operator/ana").outcome.isRefused
    }
    for stack in [reader, writer] {
      #expect(await isAccepted(stack, by: FakeManager.withLocalUploads()) == isPrivileged)
      #expect(await isAccepted(stack, by: FakeManager.withSharedUploads()) == isPrivileged)
    }
    #expect(await !isAccepted(thief, by: FakeManager.withSharedUploads()))
    if !isPrivileged { #expect(await !isAccepted(thief, by: FakeManager.withLocalUploads())) }
    thief.sharedVolumes?[0].source = "blog_loot"
    #expect(await isAccepted(thief, by: FakeManager.withLocalUploads()))
  }
}
