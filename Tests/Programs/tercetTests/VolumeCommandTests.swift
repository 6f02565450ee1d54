import APIDocuments
import Cluster
import FakeManager
import Foundation
import Manager
import TestTraits
import Testing

@Suite("Commands on services with local volumes", .timed(.clients))
struct VolumeCommandTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  /// `shop/web` serves on node a.
  private static func scene() async -> FakeManager {
    let manager = FakeManager()
    manager.registerNodes()
    var stack = FakeManager.webStack(replicas: 1)
    stack.services[0].template.mounts = [Mount(kind: .bind, source: "/srv/files", target: "/data")]
    manager.decide(.deploy(stack))
    await manager.place(web)
    await manager.reportTasks(.serving)
    return manager
  }

  @Test("drain, status and ps say which node a service waits for")
  func waiting() async throws {
    try await Operator.withManager(await Self.scene()) { ana async throws in
      let drain = try await ana.tercet("drain", "a")
      #expect(drain.code == 4 && drain.errors.contains("a holds the data of shop/web"), "\(drain.errors)")
      #expect(drain.errors.contains("You may reboot a if you accept this downtime"))
      let json = try await ana.tercet("drain", "a", "--json")
      #expect(json.code == 4 && json.output.contains(#""mayReboot":true"#), "\(json.output)")
      #expect(json.output.contains(#""result":"unfinished""#))
      let detached = try await ana.tercet("drain", "a", "--detach", "--json")
      #expect(detached.code == 0 && detached.output.contains(#""mayReboot":false"#), "\(detached.output)")
      for command in ["status", "ps"] {
        let output = try await ana.tercet(command).output
        #expect(output.contains("waits for node a, which holds its data (/srv/files) and is drained"))
      }
    }
  }

  @Test("a drained node may not be rebooted while the quorum needs it")
  func rebootWithoutQuorum() async throws {
    let manager = await Self.scene()
    manager.see { view in
      for place in view.managers.indices where view.managers[place].name == "c" {
        view.managers[place].isReachable = false
      }
    }
    try await Operator.withManager(manager) { ana async throws in
      let drain = try await ana.tercet("drain", "a")
      #expect(drain.code == 4 && drain.errors.contains("Do not reboot a yet: the cluster would lose"))
      let empty = try await ana.tercet("drain", "b", "--json")
      #expect(empty.code == 0 && empty.output.contains(#""mayReboot":false"#), "\(empty.output)")
      let away = try await ana.tercet("drain", "c", "--json")
      #expect(away.code == 0 && away.output.contains(#""mayReboot":true"#), "\(away.output)")
    }
  }

  @Test("release needs a pinned service and a confirmation")
  func release() async throws {
    let manager = await Self.scene()
    try await Operator.withManager(manager) { ana async throws in
      #expect(try await ana.tercet("release", "web").code == 64)
      #expect(try await ana.tercet("release", "shop/none", "-y").errors.contains("no service shop/none"))
      let unconfirmed = try await ana.tercet("release", "shop/web")
      #expect(unconfirmed.code == 1 && unconfirmed.errors.contains("leave the data in /srv/files behind?"))
      #expect(await manager.view().state.pins.pinnedNode(of: Self.web) == "a")
      let released = try await ana.tercet("release", "shop/web", "-y", "--detach", "--json")
      #expect(released.code == 0 && released.output.contains(#""outcome":"accepted""#))
      #expect(try await ana.tercet("release", "shop/web", "-y").errors.contains("is not pinned"))
    }
  }

  @Test("a move is refused with its reason, shown while it runs, and cancelled")
  func move() async throws {
    let manager = await Self.scene()
    try await Operator.withManager(manager) { ana async throws in
      let refused = try await ana.tercet("move", "shop/web", "c")
      #expect(refused.code == 1 && refused.errors.contains("runs no containers"), "\(refused.errors)")
      #expect(try await ana.tercet("move", "shop/web", "b", "--cancel").code == 64)
      #expect(try await ana.tercet("move", "shop/web", "--detach").code == 0)
      #expect(try await ana.tercet("status", "--json").output.contains("preparing node b"))
      #expect(
        try await ana.tercet("move", "shop/web", "b").errors.contains("the move of shop/web is under way"))
      #expect(try await ana.tercet("move", "shop/web", "--cancel").code == 0)
      #expect(try await !ana.tercet("status", "--json").output.contains("preparing node b"))
      #expect(await manager.view().state.pins.pinnedNode(of: Self.web) == "a")
    }
  }

  @Test("release --restore changes nothing without a backup")
  func releaseWithoutBackup() async throws {
    let manager = await Self.scene()
    try await Operator.withManager(manager) { ana async throws in
      let refused = try await ana.tercet("release", "shop/web", "--restore", "-y")
      #expect(refused.code == 1 && refused.errors.contains("no volume of shop/web has `x-backup`"))
      #expect(await manager.view().state.pins.pinnedNode(of: Self.web) == "a")
    }
  }

  @Test(
    "release --restore of a split service takes only the lost node's volumes",
    arguments: [("a", "b"), ("b", "a")])
  func releaseOfSplit(lost: String, healthy: String) async throws {
    let manager = FakeManager()
    manager.registerNodes()
    func service(_ name: String, _ volumes: String...) -> Service {
      var service = Service(name: name, template: TaskTemplate(image: "web:1"))
      service.template.mounts = volumes.map {
        Mount(kind: .volume(driverOptions: []), source: "shop_\($0)", target: "/\($0)")
      }
      return service
    }
    var stack = Stack(name: "shop", services: [service("a", "on-a", "tmp-a"), service("b", "on-b", "tmp-b")])
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    stack.volumes = ["on-a", "on-b"].map {
      VolumeSpecification(name: $0, source: "shop_\($0)", backup: settings)
    }
    manager.decide(.deploy(stack))
    for (name, service) in await manager.view().state.services {
      let task = Assignment(service: name, slot: 1, node: name.service, revision: service.revision)
      manager.decide(.assign(remove: [], add: [task]))
    }
    stack.services.append(service("web", "on-a", "on-b"))
    manager.decide(.deploy(stack))
    manager.decide(.health(node: lost, .lost))
    try await Operator.withManager(manager) { ana async throws in
      let question = try await ana.tercet("release", "shop/web", "--restore").errors
      #expect(question.contains("shop/on-\(lost) was") && !question.contains("on-\(healthy)"), "\(question)")
      let errors = try await ana.tercet("release", "shop/web", "--restore", "-y", "--timeout", "1s").errors
      #expect(errors.contains("warning: shop_tmp-\(lost) has no backup and starts empty"), "\(errors)")
      let run = await manager.view().state.volumes["shop/on-\(lost)"]?.backups.run
      #expect(run?.node == healthy && run?.request.abandonsData == true, "\(errors)")
    }
  }

  @Test("a stack that a restore has left stopped is a problem, until it is resumed")
  func resume() async throws {
    let manager = await Self.scene()
    manager.decide(.volume(.hold(stack: "shop", true)))
    try await Operator.withManager(manager) { ana async throws in
      #expect(try await ana.tercet("status").output.contains("[restore_awaited]"))
      #expect(try await ana.tercet("cluster", "resume", "shop", "-d").output.contains("stack shop starts"))
      #expect(try await !ana.tercet("status").output.contains("[restore_awaited]"))
    }
  }

  @Test("plan names what no node can take and what each zone's loss would stop")
  func plan() async throws {
    try await Operator.withManager(await Self.scene()) { ana async throws in
      let file = "\(ana.home)/stack.yml"
      try """
      name: shop
      services:
        web: {image: "web:1", volumes: ["/srv/files:/data"]}
        worker: {image: "web:1"}
        render: {image: "web:1", deploy: {placement: {constraints: [node.zone == d]}}}
      x-databases:
        orders: {zones: [zone-b], password: secret}
      """.write(toFile: file, atomically: false, encoding: .utf8)
      let plan = try await ana.tercet("plan", file)
      let forecast = """
        ! No node can take service render: a does not fit node.zone == d, b does not fit node.zone == d

        If zone zone-a is lost:
          service web stops: its data (/srv/files) is on node a
        If zone zone-b is lost:
          database orders stops: it has no copy in another available zone
          service worker restarts in another zone
        If zone zone-c is lost: nothing stops

        """
      #expect(plan.code == 2 && plan.output.hasSuffix(forecast), "\(plan.output)\(plan.errors)")
      #expect(plan.output.contains("Without a backup: /srv/files\n"))
      #expect(try await ana.tercet("plan", file, "--json").output.contains(#""restarts":["worker"]"#))
    }
  }
}
